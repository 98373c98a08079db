using DEngine.Core.Persistence;
using DEngine.Core.Scrub;
using DEngine.Protocol.Log;
using DEngine.Protocol.Primitives;
using DEngine.Storage.Disk;
using DEngine.Storage.Wal.Recovery;

namespace DEngine.Storage.Snapshots;

/// <content>
/// Handles corruption that is found while the node runs. Unlike at startup, no bit flips are repaired here. The node has its complete state, so a new snapshot
/// is certain to be correct, whereas about one in a few thousand cases of other corruption looks like a single flipped bit to the checksum.
/// </content>
internal sealed partial class SnapshotFiles
{
    /// <summary>
    /// A scrub pass checks at most this many more snapshots than existed when it began. A busy node may write snapshots faster than they are checked, so
    /// without a limit the pass would never reach the pages.
    /// </summary>
    private const int FurtherScrubsMax = 3;

    private readonly HashSet<LogPosition> _corrupted = [];
    private ScrubbedSnapshot? _scrubbed;
    private long _scrubbedThrough;
    private int _scrubsLeft;

    /// <inheritdoc/>
    public ScrubStep Scrub(int bytesMax)
    {
        try
        {
            return ScrubNext(bytesMax);
        }
        catch (StorageDamagedException failure) when (failure.IsReadFailure)
        {
            EndScrub();
            return new ScrubStep(0, EndsPass: false) { ReadFailure = failure.Message };
        }
    }

    private ScrubStep ScrubNext(int bytesMax)
    {
        if (_scrubbed is null && !TryBeginScrub()) return ScrubStep.Nothing;
        ScrubbedSnapshot snapshot = _scrubbed!;
        bool isSound = snapshot.TryRead(bytesMax, out long bytes);
        if (isSound && !snapshot.IsComplete) return new ScrubStep(bytes, EndsPass: false);
        EndScrub();
        if (isSound) return new ScrubStep(bytes, EndsPass: false);
        SnapshotId id = Identify(snapshot.Last);
        bool isNewest = IsNewest(snapshot.Last);
        StorageDamagedException found = Isolate(snapshot.Last, snapshot.VerifiedBytes);
        return new ScrubStep(bytes, EndsPass: false, Damage: found.Message, DamagedSnapshot: isNewest ? id : default);
    }

    /// <summary>Opens the next snapshot in index order. Returns false if this pass has no more snapshots to check.</summary>
    private bool TryBeginScrub()
    {
        List<LogPosition> kept = List();
        if (_scrubbedThrough == 0) _scrubsLeft = kept.Count + FurtherScrubsMax;
        foreach (LogPosition last in kept)
        {
            if (last.Index <= _scrubbedThrough || _corrupted.Contains(last)) continue;
            if (_scrubsLeft-- == 0) break;
            _scrubbedThrough = last.Index;
            try
            {
                IDiskFile file = _disk.Open(SnapshotName.Of(last));
                _scrubbed = new ScrubbedSnapshot(file, last);
                file.DropCache();
                return true;
            }
            catch (Exception error) when (ReadFailure.Is(error))
            {
                throw ReadFailure.Of(SnapshotName.Of(last), error);
            }
        }

        _scrubbedThrough = 0;
        return false;
    }

    private void EndScrub()
    {
        _scrubbed?.Dispose();
        _scrubbed = null;
    }

    /// <summary>
    /// Marks a snapshot as corrupted, and returns the exception that describes it. The log depends on the newest snapshot, so that file keeps its name until
    /// another replaces it: startup must find it and detect the corruption, instead of finding nothing (Y4). Nothing depends on an older snapshot, so it is set
    /// aside.
    /// </summary>
    private StorageDamagedException Isolate(LogPosition last, long offset)
    {
        string name = SnapshotName.Of(last);
        _corrupted.Add(last);
        DropSent(last);
        if (_scrubbed?.Last == last) EndScrub();
        if (IsNewest(last)) return LogErrors.NewestSnapshot(name, offset, last.Index);
        TrySetAside(last);
        return LogErrors.OlderSnapshot(name, offset, last.Index);
    }

    /// <summary>Returns true if there is no newer snapshot. A received snapshot counts as newer only after the node has decided to keep it.</summary>
    private bool IsNewest(LogPosition last) => !List().Exists(other => other.Index > last.Index && !_undecided.Contains(other));

    /// <summary>Sets aside the corrupted snapshots before a position. They are no longer needed once the log depends on a newer, durable snapshot.</summary>
    private void SetAsideCorruptedBefore(LogPosition last)
    {
        foreach (LogPosition other in List())
        {
            if (other.Index < last.Index && _corrupted.Contains(other)) TrySetAside(other);
        }
    }

    private void TrySetAside(LogPosition last)
    {
        try
        {
            SetAside(new SnapshotId(last, 1, 0));
        }
        catch (DiskFullException)
        {
            // There is no disk space for the rename. The file keeps its name and stays marked as corrupted until the next snapshot.
            _corrupted.Add(last);
        }
    }

    /// <summary>Returns true if the file at this position is intact, although it is not the snapshot that was requested.</summary>
    private bool IsIntactButDifferent(LogPosition last)
    {
        using var snapshot = new ScrubbedSnapshot(_disk.Open(SnapshotName.Of(last)), last);
        return snapshot.TryRead(long.MaxValue, out _);
    }
}
