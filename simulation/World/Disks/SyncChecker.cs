using DEngine.Protocol.Primitives;
using DEngine.Simulation.Invariants;
using DEngine.Testing.Disk;

namespace DEngine.Simulation.World.Disks;

/// <summary>
/// Checks one process's disk operations against the rules for syncing. A missing sync does harm only if the power fails within a few operations, but this
/// checker detects it in every run. It recognizes files by the names in docs/internals/wal-format.md and docs/internals/snapshot-format.md.
/// </summary>
/// <param name="node">The node to name in messages.</param>
/// <param name="portionBytes">The maximum number of snapshot bytes that may be written before a sync, apart from one further write.</param>
internal sealed class SyncChecker(NodeId node, long portionBytes)
{
    private const string CopyOfVote = "hard-state";
    private const string Identity = "identity";
    private const int SnapshotHeaderBytes = 36;

    /// <summary>Files that have been changed since their last sync, with the lowest offset of a change.</summary>
    private readonly SortedDictionary<string, long> _unsynced = new(StringComparer.Ordinal);

    /// <summary>The last file that was renamed since the directory was synced.</summary>
    private string? _unsyncedName;
    private string? _writtenByScrub;
    private bool _isScrubbing;
    private bool _voteCopyNeedsSync;

    /// <summary>
    /// Checks a disk operation. It is not called for an operation that gets an injected disk-full error, because nothing depends on a rejected operation.
    /// </summary>
    public void Before(in DiskOperation operation)
    {
        string file = operation.File;
        switch (operation.Kind)
        {
            case DiskOperationKind.Write or DiskOperationKind.SetLength:
                OnWrite(operation);
                break;
            case DiskOperationKind.Sync:
                _unsynced.Remove(file);
                _voteCopyNeedsSync &= file != CopyOfVote;
                if (_writtenByScrub == file) _writtenByScrub = null;
                break;
            case DiskOperationKind.Rename:
                if (_unsynced.ContainsKey(file)) throw Violation($"renames {file} before it is synced");
                _unsyncedName = file;
                break;
            case DiskOperationKind.Delete:
                // The scrubber may create a segment for which there is no space.
                _unsynced.Remove(file);
                if (_writtenByScrub == file) _writtenByScrub = null;
                break;
            case DiskOperationKind.SyncDirectory:
                _unsyncedName = null;
                break;
            default:
                break;
        }
    }

    /// <summary>
    /// Checks that everything is synced when the node begins to send messages. The exception is the vote copy (the hard-state file, which duplicates the
    /// log's term and vote). It may be unsynced, because it contains nothing that the log does not.
    /// </summary>
    public void OnStarted()
    {
        if (_unsynced.Keys.FirstOrDefault(file => file != CopyOfVote) is { } file) throw Violation($"has started, but {file} is not synced");
        OnStep();
    }

    /// <summary>Checks the state after a step of the log, the snapshots or the scrubber, when the node receives its result.</summary>
    public void OnStep()
    {
        if (_unsyncedName is { } file) throw Violation($"has renamed {file}, and continues without a sync of the directory");
    }

    /// <summary>Records that a new term or vote was written to the log.</summary>
    public void OnVoteWritten() => _voteCopyNeedsSync = true;

    public void OnLogSynced()
    {
        if (_voteCopyNeedsSync) throw Violation("has synced a new term or vote in its log, but not in the vote copy (D4)");
    }

    /// <summary>Checks the state after the log was shut down gracefully, and the disk rejected nothing.</summary>
    public void OnLogFinished()
    {
        if (_unsynced.Keys.FirstOrDefault(file => !IsSnapshot(file)) is { } file) throw Violation($"has shut down cleanly, but {file} is not synced (D10)");
    }

    public void BeginScrub() => _isScrubbing = true;

    public void EndScrub()
    {
        _isScrubbing = false;
        if (_writtenByScrub is { } file) throw Violation($"has repaired {file}, but has not synced it");
        OnStep();
    }

    private void OnWrite(in DiskOperation write)
    {
        string file = write.File;
        if (_isScrubbing) _writtenByScrub = file;
        long first = _unsynced.GetValueOrDefault(file, write.Offset);
        if (file is CopyOfVote or Identity && first != write.Offset) throw Violation($"writes one copy in {file} while the other one is not synced");

        // Compare offsets instead of counting bytes, because a write that a full disk rejected is retried.
        if (write.Length > 0 && write.Offset - first >= portionBytes + SnapshotHeaderBytes && IsGrowing(file))
            throw Violation($"continues to write {file} although {write.Offset - first} bytes of it are not synced; a portion has {portionBytes}");
        _unsynced[file] = Math.Min(first, write.Offset);
    }

    /// <summary>Returns whether the file is an incomplete snapshot. A complete snapshot receives only repairs, which are scattered single bytes.</summary>
    private static bool IsGrowing(string file) =>
        IsSnapshot(file) && !file.EndsWith(".snap", StringComparison.Ordinal) && !file.EndsWith(".damaged", StringComparison.Ordinal);

    private static bool IsSnapshot(string file) => file.StartsWith("snapshot", StringComparison.Ordinal);

    private ViolationException Violation(string what) => new($"SYNC {node} {what}");
}
