using DEngine.Core.Persistence;
using DEngine.Protocol.Messages;
using DEngine.Protocol.Primitives;
using DEngine.Simulation.Oracle;

namespace DEngine.Simulation.Invariants.Logs;

/// <summary>
/// After each sync the copy of term and vote says what the log has been given, no more and no less (D4, D10, D11). A start needs most of that only after damage
/// or a loss of power; here it shows in every run.
/// </summary>
/// <param name="node">For messages.</param>
/// <param name="started">What it said when the process had started.</param>
/// <param name="isRecovering">The start has said so.</param>
/// <param name="isInMemory">Entries are acknowledged before they are synced.</param>
internal sealed class VoteCopyChecker(NodeId node, VoteCopy started, bool isRecovering, bool isInMemory)
{
    private VoteCopy _due = started;
    private bool _isRecovering = isRecovering;
    private bool _isInMemory = isInMemory;
    private (long Reach, long Committed)? _covered;
    private int _segmentSyncs;

    public void OnWritten(PersistBatch write)
    {
        bool beginsRecovery = write.Recovery is not (null or RecoveryReason.None);
        bool replacesEnd = write.Fills.Count == 0 && (write.EntryCount > 0 || write.TruncateFrom is not null);
        if (write.Recovery is not null) _isRecovering = beginsRecovery;
        _due = _due with
        {
            Vote = write.HardState ?? _due.Vote,
            Standing = beginsRecovery || replacesEnd ? VoteCopy.Incomplete : _due.Standing,
            Committed = Math.Max(beginsRecovery ? 0 : _due.Committed, write.Committed),
        };
    }

    /// <param name="end">The address behind the last record; null: not known.</param>
    public void OnSyncBegun(long? end) => (_covered, _segmentSyncs) = (end is { } reach ? (reach, _due.Committed) : null, 0);

    public void OnSegmentSynced() => _segmentSyncs++;

    /// <summary>A sync in the background vouches for nothing that was written after it began. Any further one has gone further.</summary>
    public void OnSyncEnded(VoteCopy said)
    {
        if (_segmentSyncs > 1 || _covered is not { } covered || (said.Reach, said.Committed) == covered) return;
        throw new ViolationException($"COPY {node} has synced up to {covered} in the background, and the copy says {said}");
    }

    /// <summary>The log's use has ended in order: nothing is in memory only.</summary>
    public void OnFinished() => _isInMemory = false;

    /// <param name="said">By the file.</param>
    /// <param name="end">The address behind the last record; null: not known.</param>
    public void OnSynced(VoteCopy said, long? end)
    {
        byte whole = _isInMemory ? VoteCopy.WholeInMemory : VoteCopy.Whole;
        VoteCopy due = _due with { Reach = end ?? said.Reach, Standing = _isRecovering ? _due.Standing : whole };
        if (said != due) throw new ViolationException($"COPY {node} has synced its log, and the copy says {said}; it is to say {due}");
    }
}
