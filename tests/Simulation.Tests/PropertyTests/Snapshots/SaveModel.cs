using DEngine.Core.Snapshots;

namespace DEngine.Simulation.Tests.PropertyTests.Snapshots;

/// <summary>The node's own snapshots: one at a time, a chunk in each step, and not into the log's reserve unless that is allowed (D7).</summary>
internal sealed class SaveModel(TroubledDisk disk, DirectoryModel directory, long portionBytes, long reserveBytes)
{
    private GrowingFile? _file;
    private int _chunks;

    /// <summary>Each with the number of pieces after which its capture fails.</summary>
    public Queue<(Offer Offer, bool MayUseReserve, int FailsAt)> Waiting { get; } = [];

    public string? FileName => _file is null ? null : "snapshot-new";

    public SnapshotResult? Step()
    {
        (Offer offer, bool mayUseReserve, int failsAt) = Waiting.Peek();
        if (_file is null) return Begin(mayUseReserve);
        if (_chunks == failsAt) return End(new SnapshotResult.NotSaved(PieceMachine.Failure));
        if (!_file.TryAppend(offer.Image.Ends[++_chunks] - _file.Length, mayUseReserve ? 0 : reserveBytes + portionBytes)) return EndForRoom();
        if (_file.Length < offer.Bytes.Length) return null;
        disk.Syncs--;
        if (disk.Trouble == Trouble.NoRoomForNames) return EndForRoom();
        directory.Put(offer, isUndecided: false);
        directory.LastSaved = offer.Index;
        directory.Retain();
        return End(new SnapshotResult.Saved(offer.Id));
    }

    private SnapshotResult? Begin(bool mayUseReserve)
    {
        if (mayUseReserve) directory.MakeRoom();
        else directory.Retain();
        bool fits = mayUseReserve || disk.FreeBytes >= reserveBytes + (directory.Newest?.Offer.Bytes.Length ?? 0);
        if (!fits || disk.Trouble is Trouble.NoRoomForNames or Trouble.NoRoomForBytes) return EndForRoom();
        _file = new GrowingFile(disk, portionBytes, SnapshotImage.HeaderBytes);
        return null;
    }

    private SnapshotResult EndForRoom()
    {
        directory.MakeRoom();
        return End(new SnapshotResult.NotSaved());
    }

    private SnapshotResult End(SnapshotResult result)
    {
        Waiting.Dequeue();
        (_file, _chunks) = (null, 0);
        return result;
    }
}
