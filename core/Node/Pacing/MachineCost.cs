using DEngine.Core.Nodes;

namespace DEngine.Core.Pacing;

/// <summary>How long the last commands of one state machine took to apply on this node. A batch adds one sample: its time per command.</summary>
/// <param name="name">Empty: the state machine that gets the commands without a name.</param>
/// <param name="prefix">What its commands begin with.</param>
/// <param name="options">The node's timeouts.</param>
internal sealed class MachineCost(string name, byte[] prefix, NodeOptions options)
{
    private const int SamplesMax = 16;

    /// <summary>With fewer, the median may be the call that compiled the code.</summary>
    private const int SamplesMin = 3;

    private static readonly TimeSpan LifetimeMin = TimeSpan.FromSeconds(10), LifetimeMax = TimeSpan.FromMinutes(10);

    private readonly long[] _ticks = new long[SamplesMax];
    private long _count;
    private long _sum;
    private TimeSpan? _median;
    private TimeSpan _measuredAt;

    /// <summary>How long the samples stay valid without a new one. It doubles whenever a batch that is accepted after that time takes too long again.</summary>
    private TimeSpan _lifetime = LifetimeMin;

    public string Name => name;

    public ReadOnlySpan<byte> Prefix => prefix;

    /// <summary>
    /// A window grows only to what the cluster has completed in two of these periods. That is less than the half of the timeout after which the leader rejects
    /// commands, even if the time goes into <c>CanApply</c>, which a follower cannot measure.
    /// </summary>
    public RecentUse Use { get; } = new(period: options.ForwardTimeout / 5);

    /// <summary>The longest time that a batch should take, because the leader sends no heartbeat while it applies one.</summary>
    public TimeSpan BatchTimeMax { get; } = options.Raft.ElectionTimeoutMin / 2;

    public bool IsKnown => _count >= SamplesMin;

    /// <summary>Rises with a single slow command, so it decides what has to wait.</summary>
    public TimeSpan Mean => new(_sum / Math.Max(1, Samples));

    /// <summary>Ignores a garbage collection or a first call, so it decides what is refused. Zero until <see cref="IsKnown"/>.</summary>
    public TimeSpan Median => _median ??= ComputeMedian();

    private int Samples => (int)Math.Min(_count, SamplesMax);

    /// <summary>A rejected batch is never measured. So the samples expire, or a temporary slowdown would get batches rejected forever.</summary>
    public bool HasExpired(TimeSpan now) => now - _measuredAt > _lifetime;

    /// <summary>Records the time that an entry with the given number of commands has taken.</summary>
    public void Add(TimeSpan took, int commands, TimeSpan now)
    {
        long ticksEach = took.Ticks / commands;
        if (commands > 1 && HasExpired(now)) Renew(ticksEach, wasTooLong: took > BatchTimeMax);
        ref long oldest = ref _ticks[_count++ % SamplesMax];
        _sum += ticksEach - oldest;
        oldest = ticksEach;
        (_measuredAt, _median) = (now, null);
    }

    /// <summary>The first batch after the samples have expired replaces those that are slower.</summary>
    private void Renew(long ticksEach, bool wasTooLong)
    {
        foreach (ref long sample in _ticks.AsSpan()) sample = Math.Min(sample, ticksEach);
        _sum = _ticks.Sum();
        _lifetime = wasTooLong ? new TimeSpan(Math.Min(2 * _lifetime.Ticks, LifetimeMax.Ticks)) : LifetimeMin;
    }

    private TimeSpan ComputeMedian()
    {
        if (!IsKnown) return TimeSpan.Zero;
        Span<long> sorted = stackalloc long[Samples];
        _ticks.AsSpan(0, Samples).CopyTo(sorted);
        sorted.Sort();
        return new TimeSpan(sorted[(Samples - 1) / 2]);
    }
}
