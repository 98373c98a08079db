using DEngine.Core.Members;
using DEngine.Core.Replication;
using DEngine.Protocol.Identity;
using DEngine.Protocol.Log;

namespace DEngine.Simulation.Invariants.Responses;

/// <summary>
/// Checks that a lineage which follows a restore or an accepted data loss begins with a higher fencing token than any committed entry has had (Y8). Only the
/// date orders it after a lineage that it knows nothing of. Once the dates of two lineages are out of order, it is therefore compared only with its own log
/// and with the lineages that have no offset.
/// </summary>
internal sealed class FencingChecker
{
    /// <summary>Lineages that begin closer together than this count as out of order, because offsets are rounded.</summary>
    private const long DateDistanceMsMin = 100;

    private long _lastStartMs;
    private bool _areDatesInOrder = true;

    /// <param name="entry">An entry that is about to be added to <paramref name="log"/>.</param>
    /// <param name="log">The committed entries before it.</param>
    /// <param name="all">All logs that were ever committed.</param>
    public void Check(in Entry entry, CommittedStates log, IEnumerable<CommittedStates> all)
    {
        if (entry.Stamp.Level < FeatureLevel.Seventh || BranchIn(entry) is not { } branch || BranchOf(log) is not { } previous || branch == previous) return;
        long dateMs = RecordedDate.FromEntry(entry)?.DateMsAt(entry.Stamp.Time) ?? 0;
        _areDatesInOrder &= dateMs >= _lastStartMs + DateDistanceMsMin;
        _lastStartMs = dateMs;
        long first = FencingTokens.Of(branch, entry.Index);
        foreach (CommittedStates earlier in all)
        {
            long last = FencingTokens.Of(BranchOf(earlier) ?? 0, earlier.LastIndex);
            if (first <= last && (_areDatesInOrder || earlier == log || last == earlier.LastIndex))
                throw new ViolationException($"LOCK the lineage that begins at {entry.Position} has the fencing token {first} after {last}");
        }
    }

    private static ulong? BranchIn(in Entry entry) => entry.Kind == EntryKind.Membership ? MembershipFormat.TryRead(entry.Payload.Span)?.History.Branch : null;

    private static ulong? BranchOf(CommittedStates log)
    {
        for (long index = log.LastIndex; index > 0; index--)
        {
            if (BranchIn(log.EntryAt(index)) is { } branch) return branch;
        }

        return null;
    }
}
