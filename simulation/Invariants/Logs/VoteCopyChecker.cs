using DEngine.Core.Persistence;
using DEngine.Protocol.Messages;
using DEngine.Protocol.Primitives;
using DEngine.Simulation.Oracle;

namespace DEngine.Simulation.Invariants.Logs;

/// <summary>
/// Checks the vote copy: a file next to the log that holds a second copy of the term and vote, the address up to which the log is synced, the commit
/// index, and whether the log is intact. After each sync, it must reflect exactly what the log has been given (D4, D10, D11). A startup needs most of
/// that only after corruption or a power loss, which are rare, so this checker compares it after every sync instead.
/// </summary>
/// <param name="node">The node's ID, for error messages.</param>
/// <param name="started">The contents of the copy after the process started.</param>
/// <param name="isRecovering">Whether the startup reported that the node is recovering.</param>
/// <param name="isInMemory">Whether entries are acknowledged before they are synced.</param>
internal sealed class VoteCopyChecker(NodeId node, VoteCopy started, bool isRecovering, bool isInMemory)
{
    private VoteCopy _expected = started;
    private bool _isRecovering = isRecovering;
    private bool _isInMemory = isInMemory;
    private (long Reach, long Committed)? _covered;
    private int _segmentSyncs;

    public void OnWritten(PersistBatch write)
    {
        bool beginsRecovery = write.Recovery is not (null or RecoveryReason.None);
        if (write.Recovery is not null) _isRecovering = beginsRecovery;
        _expected = _expected with
        {
            Vote = write.HardState ?? _expected.Vote,
            Standing = beginsRecovery || ReplacesEnd(write) ? VoteCopy.Incomplete : _expected.Standing,
            Committed = Math.Max(beginsRecovery ? 0 : _expected.Committed, write.Committed),
        };
    }

    /// <summary>The log is marked as incomplete before its end is replaced, so the mark may remain from a write that found the disk full.</summary>
    public void OnRejected(PersistBatch write, VoteCopy? stored)
    {
        if (ReplacesEnd(write) && stored?.Standing == VoteCopy.Incomplete) _expected = _expected with { Standing = VoteCopy.Incomplete };
    }

    /// <param name="end">The address after the last record, or null if it is unknown.</param>
    public void OnSyncBegun(long? end) => (_covered, _segmentSyncs) = (end is { } reach ? (reach, _expected.Committed) : null, 0);

    public void OnSegmentSynced() => _segmentSyncs++;

    /// <summary>
    /// Checks that the address and commit index in the vote copy cover nothing that was written after the background sync began. The check is skipped if
    /// another sync has run in the meantime, because that one covers more.
    /// </summary>
    public void OnSyncEnded(VoteCopy stored)
    {
        if (_segmentSyncs > 1 || _covered is not { } covered || (stored.Reach, stored.Committed) == covered) return;
        throw new ViolationException($"COPY {node} has synced up to {covered} in the background, but the vote copy contains {stored}");
    }

    /// <summary>Records that the log was closed cleanly, so that nothing is only in memory.</summary>
    public void OnFinished() => _isInMemory = false;

    /// <param name="stored">The contents of the copy, as read from its file.</param>
    /// <param name="end">The address after the last record, or null if it is unknown.</param>
    public void OnSynced(VoteCopy stored, long? end)
    {
        byte intact = _isInMemory ? VoteCopy.IntactInMemory : VoteCopy.Intact;
        VoteCopy due = _expected with { Reach = end ?? stored.Reach, Standing = _isRecovering ? _expected.Standing : intact };
        if (stored != due) throw new ViolationException($"COPY {node} has synced its log, but the vote copy contains {stored}; it should contain {due}");
    }

    private static bool ReplacesEnd(PersistBatch write) => write.Fills.Count == 0 && (write.EntryCount > 0 || write.TruncateFrom is not null);
}
