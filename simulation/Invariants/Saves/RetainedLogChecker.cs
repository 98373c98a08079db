using DEngine.Core.Persistence;
using DEngine.Core.Raft;
using DEngine.Simulation.Invariants.Responses;

namespace DEngine.Simulation.Invariants.Saves;

/// <summary>
/// Checks that a node with free space keeps the configured number of entries before its snapshot. Slow followers need them, and so does a startup that falls
/// back on an older snapshot.
/// </summary>
/// <param name="raft">The Raft node of one process that has started.</param>
/// <param name="retainedEntries">The configured number of entries to retain.</param>
/// <param name="mayDropAll">Returns whether the node stores no data, or has encountered corruption or a full disk.</param>
internal sealed class RetainedLogChecker(RaftNode raft, long retainedEntries, Func<bool> mayDropAll)
{
    private long _baseIndex = raft.Log.Base.Index;

    public void OnSubmitted(PersistBatch batch, Func<CommittedStates> branch)
    {
        (long before, _baseIndex) = (_baseIndex, raft.Log.Base.Index);
        long kept = raft.Snapshot.Last.Index - _baseIndex;

        // A log that restarts after a leader's snapshot has no entries to keep.
        if (_baseIndex <= before || kept >= retainedEntries || batch.TruncateFrom is not null || mayDropAll()) return;
        long bytes = raft.Log.Bytes;
        for (long index = before + 1; index <= _baseIndex; index++) bytes += branch().EntryAt(index).Size;

        // The limit changes with the size of the snapshot, so a log that is near its limit is not checked.
        if (bytes < raft.LogBytesMax / 8)
        {
            throw new ViolationException(
                $"SPARE {raft.Id} has free space, but keeps {kept} entries that are in {raft.Snapshot}; it should keep {retainedEntries}");
        }
    }
}
