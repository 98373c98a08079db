namespace DEngine.Core.Pacing;

/// <summary>How long the last commands of one state machine took to apply on this node. A batch adds one sample: its time per command.</summary>
/// <param name="name">Empty: the state machine that gets the commands without a name.</param>
/// <param name="prefix">What its commands begin with.</param>
/// <param name="usePeriod">See <see cref="RecentUse"/>.</param>
internal sealed class MachineCost(string name, byte[] prefix, TimeSpan usePeriod)
{
    private const int SamplesMax = 16;

    /// <summary>With fewer, the median may be the call that compiled the code.</summary>
    private const int SamplesMin = 3;

    private readonly long[] _ticks = new long[SamplesMax];
    private long _count;
    private long _sum;
    private TimeSpan? _median;

    public string Name => name;

    public ReadOnlySpan<byte> Prefix => prefix;

    public RecentUse Use { get; } = new(usePeriod);

    public bool IsKnown => _count >= SamplesMin;

    /// <summary>Rises with a single slow command, so it decides what has to wait.</summary>
    public TimeSpan Mean => new(_sum / Math.Max(1, Samples));

    /// <summary>Ignores a garbage collection or a first call, so it decides what is refused. Zero until <see cref="IsKnown"/>.</summary>
    public TimeSpan Median => _median ??= ComputeMedian();

    /// <summary>The newest sample.</summary>
    public TimeSpan Latest { get; private set; }

    /// <summary>When <see cref="Latest"/> was measured.</summary>
    public TimeSpan MeasuredAt { get; private set; }

    private int Samples => (int)Math.Min(_count, SamplesMax);

    public void Add(TimeSpan took, TimeSpan now)
    {
        ref long oldest = ref _ticks[_count++ % SamplesMax];
        _sum += took.Ticks - oldest;
        oldest = took.Ticks;
        (Latest, MeasuredAt, _median) = (took, now, null);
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
