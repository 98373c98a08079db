using DEngine.Core.Persistence;
using DEngine.Core.Scrub;
using DEngine.Protocol.Log;
using DEngine.Protocol.Primitives;
using DEngine.Storage.Disk;
using DEngine.Storage.Wal.Recovery;

namespace DEngine.Storage.Snapshots;

/// <content>
/// Damage that is found while the node runs. Nothing is patched here, as a start does it: the node has the whole state, so another snapshot is right for
/// certain, where a checksum that fits one changed bit is so but for one in some thousand cases of other damage.
/// </content>
public sealed partial class SnapshotFiles
{
    /// <summary>A busy node may write snapshots faster than they are read. A pass takes only so many more than it began with, or it would never get to the pages.</summary>
    private const int FurtherScrubsMax = 3;

    private readonly HashSet<LogPosition> _damaged = [];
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
        if (isSound && !snapshot.IsWhole) return new ScrubStep(bytes, EndsPass: false);
        EndScrub();
        if (isSound) return new ScrubStep(bytes, EndsPass: false);
        SnapshotId id = Identify(snapshot.Last);
        bool isNewest = IsNewest(snapshot.Last);
        StorageDamagedException found = Isolate(snapshot.Last, snapshot.Sound);
        return new ScrubStep(bytes, EndsPass: false, Damage: found.Message, DamagedSnapshot: isNewest ? id : default);
    }

    /// <summary>Opens the next snapshot, in order of index; false when there is none any more.</summary>
    private bool TryBeginScrub()
    {
        List<LogPosition> kept = List();
        if (_scrubbedThrough == 0) _scrubsLeft = kept.Count + FurtherScrubsMax;
        foreach (LogPosition last in kept)
        {
            if (last.Index <= _scrubbedThrough || _damaged.Contains(last)) continue;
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
    /// A snapshot is damaged. The log rests on the newest one, so that one keeps its name until another takes its place: a start must find it, and the damage,
    /// rather than nothing (Y4). On any other rests nothing.
    /// </summary>
    private StorageDamagedException Isolate(LogPosition last, long offset)
    {
        string name = SnapshotName.Of(last);
        _damaged.Add(last);
        DropSent(last);
        if (_scrubbed?.Last == last) EndScrub();
        if (IsNewest(last)) return LogDamage.NewestSnapshot(name, offset, last.Index);
        TrySetAside(last);
        return LogDamage.OlderSnapshot(name, offset, last.Index);
    }

    /// <summary>One that has been received counts as newer only when the node has taken it over.</summary>
    private bool IsNewest(LogPosition last) => !List().Exists(other => other.Index > last.Index && !_undecided.Contains(other));

    /// <summary>The log rests on a durable snapshot from now on: older ones that are damaged are of no use any more.</summary>
    private void SetAsideDamagedBefore(LogPosition last)
    {
        foreach (LogPosition other in List())
        {
            if (other.Index < last.Index && _damaged.Contains(other)) TrySetAside(other);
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
            // No room for another name: it keeps its own, and is known to be damaged, until the next snapshot.
            _damaged.Add(last);
        }
    }

    /// <summary>Whether what is there is whole, though not what was asked for.</summary>
    private bool IsOther(LogPosition last)
    {
        using var snapshot = new ScrubbedSnapshot(_disk.Open(SnapshotName.Of(last)), last);
        return snapshot.TryRead(long.MaxValue, out _);
    }
}
