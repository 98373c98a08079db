using DEngine.Protocol.Primitives;
using DEngine.Simulation.Invariants;
using DEngine.Testing.Disk;

namespace DEngine.Simulation.World.Disks;

/// <summary>
/// Follows what one process asks of its disk, and holds it against the rules of syncing. A missing sync does harm only if the power goes within a few
/// operations; here it shows in every run. It knows files by the names of docs/internals/wal-format.md and docs/internals/snapshot-format.md.
/// </summary>
/// <param name="node">For messages.</param>
/// <param name="portionBytes">Of a snapshot so much is written at most before it is synced, and one write more.</param>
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
    private bool _isCopyOwed;

    /// <summary>An operation for which no lack of room is injected: nothing rests on one that is refused.</summary>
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
                _isCopyOwed &= file != CopyOfVote;
                if (_writtenByScrub == file) _writtenByScrub = null;
                break;
            case DiskOperationKind.Rename:
                if (_unsynced.ContainsKey(file)) throw Broken($"renames {file} before it is synced");
                _unsyncedName = file;
                break;
            case DiskOperationKind.Delete:
                // The scrub may begin a segment that finds no room.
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

    /// <summary>The node begins to talk. Only the copy of the vote may wait for a sync, for it says no more than the log.</summary>
    public void OnStarted()
    {
        if (_unsynced.Keys.FirstOrDefault(file => file != CopyOfVote) is { } file) throw Broken($"has started, and {file} is not synced");
        OnStep();
    }

    /// <summary>A step of the log, of the snapshots or of the scrub is over, and the node hears of it.</summary>
    public void OnStep()
    {
        if (_unsyncedName is { } file) throw Broken($"has renamed {file}, and goes on without a sync of the directory");
    }

    /// <summary>The log has taken a new term or vote.</summary>
    public void OnVoteWritten() => _isCopyOwed = true;

    public void OnLogSynced()
    {
        if (_isCopyOwed) throw Broken("has synced a new term or vote in its log, and not in the copy (D4)");
    }

    /// <summary>The log's use has ended in order, and the disk has refused nothing.</summary>
    public void OnLogFinished()
    {
        if (_unsynced.Keys.FirstOrDefault(file => !IsSnapshot(file)) is { } file) throw Broken($"has stopped in order, and {file} is not synced (D10)");
    }

    public void BeginScrub() => _isScrubbing = true;

    public void EndScrub()
    {
        _isScrubbing = false;
        if (_writtenByScrub is { } file) throw Broken($"has repaired {file}, and has not synced it");
        OnStep();
    }

    private void OnWrite(in DiskOperation write)
    {
        string file = write.File;
        if (_isScrubbing) _writtenByScrub = file;
        long first = _unsynced.GetValueOrDefault(file, write.Offset);
        if (file is CopyOfVote or Identity && first != write.Offset) throw Broken($"writes one place of {file} while the other one is not synced");

        // By offsets: a write that a full disk has refused comes again.
        if (write.Length > 0 && write.Offset - first >= portionBytes + SnapshotHeaderBytes && IsGrowing(file))
            throw Broken($"writes on in {file} although {write.Offset - first} bytes of it are not synced; a portion has {portionBytes}");
        _unsynced[file] = Math.Min(first, write.Offset);
    }

    /// <summary>Into a whole snapshot only repairs are written, single bytes here and there.</summary>
    private static bool IsGrowing(string file) => IsSnapshot(file) && !file.EndsWith(".snap", StringComparison.Ordinal);

    private static bool IsSnapshot(string file) => file.StartsWith("snapshot", StringComparison.Ordinal);

    private ViolationException Broken(string what) => new($"SYNC {node} {what}");
}
