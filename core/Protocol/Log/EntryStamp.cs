using DEngine.Protocol.Identity;
using DEngine.Protocol.Primitives;

namespace DEngine.Protocol.Log;

/// <summary>
/// What a leader says of an entry beside its place and payload, in 8 bytes: the cluster's time in milliseconds (48 bits, 8,900 years), and above it the feature
/// level that a reader has to know.
/// </summary>
/// <param name="Value">As it is on disk and on the wire.</param>
public readonly record struct EntryStamp(ulong Value)
{
    private const int TimeBits = 48;
    private const ulong TimeMask = (1UL << TimeBits) - 1;

    /// <summary>The latest time that an entry can have.</summary>
    public static TimeSpan TimeMax => new((long)TimeMask * TimeSpan.TicksPerMillisecond);

    /// <param name="time">From 0 to <see cref="TimeMax"/>; cut to whole milliseconds.</param>
    /// <param name="level">A program can read the entry only if it knows this level.</param>
    public EntryStamp(TimeSpan time, FeatureLevel level)
        : this(((ulong)level.Value << TimeBits) | (ulong)(time.Ticks / TimeSpan.TicksPerMillisecond))
    {
        Invariant.Holds(time.Ticks >= 0 && time.Ticks / TimeSpan.TicksPerMillisecond <= (long)TimeMask, "a cluster's time is from 0 to 2^48 ms");
    }

    /// <summary>The cluster's time when the leader appended the entry: never less than of the entry before.</summary>
    public TimeSpan Time => new((long)(Value & TimeMask) * TimeSpan.TicksPerMillisecond);

    public FeatureLevel Level => FeatureLevel.From((ushort)(Value >> TimeBits));

    public override string ToString() => $"{Time}, level {Level}";
}
