using DEngine.Core.DiskSpace;
using DEngine.Protocol.Client;
using DEngine.Protocol.Log;

namespace DEngine.Core.Persistence;

/// <summary>
/// Decides whether the disk has enough free space for a log write, and queries the device as rarely as possible. Each kind of write has a floor,
/// which is the number of bytes that it must leave free (<see cref="DiskFloors"/>), and the latest batch supplies the current floors. A command that
/// would go below its floor has to wait (D7). Votes, terms and the leader's own entries never wait for a floor.
/// </summary>
internal sealed class LogFreeSpace(ILogStorage storage, LogWorkOptions options)
{
    private long _leavesFree;
    private long _fullBelow;
    private long? _deletionsLeaveFree;
    private long _written;
    private bool _isDuringSnapshot;
    private bool _isStale;

    /// <summary>The device's free space at the last measurement, in bytes.</summary>
    public long FreeBytes { get; private set; } = long.MaxValue;

    /// <summary>
    /// Whether the free space is below <see cref="DiskFloors.NewData"/>. The writes in progress still fit, but the node should admit no more data.
    /// </summary>
    public bool IsFull
    {
        get
        {
            if (WouldLeaveFree(_fullBelow, options.RoomMarginBytes)) return false;
            storage.GiveBack();
            Measure();
            return !WouldLeaveFree(_fullBelow, options.RoomMarginBytes);
        }
    }

    /// <summary>Takes the floors from a new batch, which reflect the space that the next snapshot now needs.</summary>
    public void OnAdded(PersistBatch batch)
    {
        _isStale |= _isDuringSnapshot && !batch.IsBesideSnapshot;
        (_fullBelow, _leavesFree, _deletionsLeaveFree, _isDuringSnapshot) =
            (batch.FullBelow, batch.LeavesFree, batch.DeletionsLeaveFree, batch.IsBesideSnapshot);
    }

    /// <summary>Returns true if a write may be attempted.</summary>
    /// <param name="part">The batch or part to write.</param>
    /// <param name="bytes">The size of the write.</param>
    /// <param name="addsNoData">The <see cref="PersistBatch.AddsNoData"/> flag of the whole batch.</param>
    public bool Admits(PersistBatch part, long bytes, bool addsNoData = false)
    {
        if (!part.HasCommands || WouldLeaveFree(_leavesFree, bytes + (options.RoomMarginBytes / 2))) return true;
        return _deletionsLeaveFree is { } floor && WouldLeaveFree(Math.Max(floor, 1), bytes) && (addsNoData || !AddsData(part));
    }

    public void OnWritten(long bytes) => _written += bytes + Entry.HeaderSize;

    /// <summary>Measures the free space, but only occasionally, because that needs a system call.</summary>
    public void MeasureIfNeeded()
    {
        if (FreeBytes == long.MaxValue || (_written >= options.RoomLookBytes && !_isDuringSnapshot)) Measure();
    }

    /// <summary>
    /// Measures the free space periodically. A save in progress uses the space that is reserved for it, so that space is not subtracted a second time.
    /// </summary>
    public void MeasurePeriodically()
    {
        long free = storage.FreeBytes;
        if (!_isDuringSnapshot || free > FreeBytes - _written) RecordFreeBytes(free);
    }

    public void Measure() => RecordFreeBytes(storage.FreeBytes);

    private static bool AddsData(PersistBatch part)
    {
        foreach (ref readonly Entry entry in part.Entries)
        {
            if (DiskGrowth.IsCausedBy(new UnwrappedCommand(entry))) return true;
        }

        return false;
    }

    private void RecordFreeBytes(long free)
    {
        FreeBytes = free;
        _written = 0;
        _isStale = false;
    }

    /// <summary>Returns true if <paramref name="left"/> bytes remain free after a write. If that is 0, the device is not queried.</summary>
    private bool WouldLeaveFree(long left, long bytes)
    {
        if (left == 0) return true;

        // A snapshot that is being written uses the space that is reserved for it. Until it ends, only the log's own writes are subtracted.
        bool isNear = FreeBytes - _written - bytes < 2 * left;
        if (_isStale || FreeBytes == long.MaxValue || (isNear && _written > 0 && !_isDuringSnapshot)) Measure();
        return FreeBytes - _written - bytes >= left;
    }
}
