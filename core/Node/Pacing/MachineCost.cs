using DEngine.Core.Nodes;

namespace DEngine.Core.Pacing;

/// <summary>How long the last commands of one state machine took to apply on this node. A batch adds one sample: its time per command.</summary>
/// <param name="name">The state machine's name. It is empty for the state machine that receives the commands without a name.</param>
/// <param name="prefix">The prefix of its commands.</param>
/// <param name="options">The node's timeouts.</param>
internal sealed class MachineCost(string name, byte[] prefix, NodeOptions options)
{
    private const int SamplesMax = 16;

    /// <summary>With fewer samples, the median may be the call that JIT-compiled the code.</summary>
    private const int SamplesMin = 3;

    private readonly long[] _ticks = new long[SamplesMax];
    private long _count;
    private long _sum;
    private TimeSpan? _median;

    public string Name => name;

    public ReadOnlySpan<byte> Prefix => prefix;

    /// <summary>
    /// The count of this node's recently applied commands, which limits how many commands it may have in flight. That limit grows only to what the cluster has
    /// completed in two periods, or two fifths of the forward timeout. The backlog thus stays below half of that timeout, at which the leader rejects commands,
    /// even if the time goes into <c>CanApply</c>, which a follower cannot measure.
    /// </summary>
    public RecentUse Use { get; } = new(period: options.ForwardTimeout / 5);

    public bool IsKnown => _count >= SamplesMin;

    /// <summary>The mean time per command. A single slow command raises it, so it is used to decide which commands have to wait.</summary>
    public TimeSpan Mean => new(_sum / Math.Max(1, Samples));

    /// <summary>
    /// The median time per command, or zero until <see cref="IsKnown"/> is true. A garbage collection or a first call does not affect it, so it is used to
    /// decide which commands are rejected.
    /// </summary>
    public TimeSpan Median => _median ??= ComputeMedian();

    private int Samples => (int)Math.Min(_count, SamplesMax);

    /// <summary>Records the time that an entry with the given number of commands has taken.</summary>
    public void Add(TimeSpan took, int commands)
    {
        long ticksEach = took.Ticks / commands;
        ref long oldest = ref _ticks[_count++ % SamplesMax];
        _sum += ticksEach - oldest;
        oldest = ticksEach;
        _median = null;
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
