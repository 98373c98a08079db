using DEngine.Protocol.Identity;
using DEngine.Protocol.Primitives;

namespace DEngine.Protocol.Log;

/// <summary>
/// The 8 bytes of metadata that a leader adds to a log entry. The low 48 bits are the cluster's elapsed time in milliseconds (enough for 8,900 years), and the
/// high 16 bits are the feature level (set of formats and commands) that is required to read the entry.
/// </summary>
/// <param name="Value">The packed value, as it is stored on disk and sent on the wire.</param>
public readonly record struct EntryStamp(ulong Value)
{
    private const int TimeBits = 48;
    private const ulong TimeMask = (1UL << TimeBits) - 1;

    /// <summary>Gets the highest cluster time (the cluster's elapsed time, not a date) that an entry can have.</summary>
    public static TimeSpan TimeMax => new((long)TimeMask * TimeSpan.TicksPerMillisecond);

    /// <summary>Creates a stamp from a cluster time and a feature level.</summary>
    /// <param name="time">The cluster time, from 0 to <see cref="TimeMax"/>. It is truncated to whole milliseconds.</param>
    /// <param name="level">The feature level that is required to read the entry.</param>
    public EntryStamp(TimeSpan time, FeatureLevel level)
        : this(((ulong)level.Value << TimeBits) | (ulong)(time.Ticks / TimeSpan.TicksPerMillisecond))
    {
        Invariant.Holds(time.Ticks >= 0 && time.Ticks / TimeSpan.TicksPerMillisecond <= (long)TimeMask, "a cluster's time is from 0 to 2^48 ms");
    }

    /// <summary>
    /// Gets the cluster time (the cluster's elapsed time, not a date) at which the leader appended the entry. It is never earlier than the time of the previous
    /// entry.
    /// </summary>
    public TimeSpan Time => new((long)(Value & TimeMask) * TimeSpan.TicksPerMillisecond);

    /// <summary>Gets the feature level (set of formats and commands) that is required to read the entry.</summary>
    public FeatureLevel Level => FeatureLevel.From((ushort)(Value >> TimeBits));

    /// <inheritdoc/>
    public override string ToString() => $"{Time}, level {Level}";
}
