using DEngine.Protocol.Primitives;
using DEngine.Protocol.Wire.Bodies;

namespace DEngine.Protocol.Identity;

/// <summary>
/// Keeps fencing tokens increasing when a restore or an accepted data loss makes a cluster reuse log indexes (Y8). A token is a log index plus the offset of
/// the log's lineage. A cluster's first lineage has no offset. Each later lineage begins with a token that is proportional to the date, because the date is
/// all that it has in common with lineages of which it knows nothing, such as an earlier restore of the same backup.
/// </summary>
/// <remarks>
/// The offset is part of <see cref="HistoryId.Branch"/>, which is already in the log, in snapshots and in backups, and is reported to clients. A branch ID
/// with an offset consists of the bits 10, then 25 random bits, and then the offset divided by 2^16. Any other is at most 2^63, or has all bits set.
/// </remarks>
internal static class FencingTokens
{
    /// <summary>Every offset is a multiple of this number, so each new lineage skips at least this many tokens.</summary>
    public const long Unit = 1L << UnitBits;

    /// <summary>Tokens stay behind the date while a lineage appends fewer than two million entries per second, on average.</summary>
    private const long TokensPerMs = 2000;

    /// <summary>The number of entries that are assumed to be lost if the date is wrong.</summary>
    private const long LostEntriesAssumed = 1_000_000_000;

    private const int UnitBits = 16, OffsetBits = 53 - UnitBits, MarkShift = 62;
    private const ulong Mark = 2, OffsetMask = (1UL << OffsetBits) - 1, RandomMask = ((1UL << MarkShift) - 1) & ~OffsetMask;

    /// <summary>With this offset, the highest index still has a token below 2^53, which JSON readers need. The date reaches it in the year 2108.</summary>
    private const long OffsetMax = (1L << 53) - BodyReader.NumberMax - Unit;

    /// <summary>Returns the fencing token of the entry at an index.</summary>
    public static long Of(ulong branch, long index) => OffsetOf(branch) + index;

    /// <summary>
    /// Returns the fencing token of a leader. Without an offset, it is the term, as on nodes of older releases. A restore also reuses terms, so a lineage with
    /// an offset uses the token of the leader's first entry.
    /// </summary>
    public static long OfLeader(ulong branch, long term, long termStartIndex) => OffsetOf(branch) == 0 ? term : Of(branch, termStartIndex);

#pragma warning disable RS0030 // The date comes from the branch ID, and no clock is read.
    /// <summary>Returns the approximate date at which a lineage began, given one of its early indexes, or null if the lineage has no offset.</summary>
    public static DateTimeOffset? StartOf(ulong branch, long index) =>
        OffsetOf(branch) == 0 ? null : DateTimeOffset.FromUnixTimeMilliseconds(Of(branch, index) / TokensPerMs);
#pragma warning restore RS0030

    /// <summary>Returns the branch ID of a lineage that continues an earlier one.</summary>
    /// <param name="previous">The branch ID of the earlier lineage.</param>
    /// <param name="lastIndex">The index of the last entry that is left of the earlier lineage.</param>
    /// <param name="lastDateMs">The date according to the entries that are left, or 0 if they have none.</param>
    /// <param name="dateMs">The date on which the voters agree, or 0 if there is none.</param>
    /// <param name="random">The bits that make the ID unique.</param>
    public static ulong NextBranch(ulong previous, long lastIndex, long lastDateMs, long dateMs, ulong random)
    {
        long last = Of(previous, lastIndex), first = dateMs * TokensPerMs;
        bool isFarAhead = first > OffsetMax;
        if (isFarAhead || first <= Math.Max(last, LostEntriesAssumed))
        {
            // Either this date is wrong, or the one at which the earlier lineage began. In the second case, the elapsed time still orders two restores.
            long elapsedMs = isFarAhead || lastDateMs == 0 ? 0 : Math.Max(0, dateMs - lastDateMs);
            first = last + LostEntriesAssumed + (elapsedMs * TokensPerMs);
        }

        long units = (Math.Min(first - lastIndex, OffsetMax) + Unit - 1) / Unit;
        ulong branch = (Mark << MarkShift) | (random & RandomMask) | (ulong)units;
        Invariant.Holds(OffsetOf(branch) >= Math.Min(OffsetOf(previous) + 1, OffsetMax), "a new lineage raises the fencing tokens (Y8)", branch, previous);
        return branch;
    }

    private static long OffsetOf(ulong branch) => branch >> MarkShift == Mark ? (long)(branch & OffsetMask) * Unit : 0;
}
