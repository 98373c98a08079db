using DEngine.Core.DiskSpace;
using DEngine.Protocol.Client;
using DEngine.Protocol.Log;

namespace DEngine.Core.Persistence;

/// <summary>
/// Keeps the log above the floors that its latest batch has brought (<see cref="DiskFloors"/>), and asks the device for its free space as seldom as that allows.
/// A command that would go below its floor has to wait (D7). Votes, terms and the leader's own entries never wait for a floor.
/// </summary>
internal sealed class LogRoom(ILogStorage storage, LogWorkOptions options)
{
    private long _leavesFree;
    private long _fullBelow;
    private long? _deletionsLeaveFree;
    private long _written;
    private bool _isBesideSnapshot;
    private bool _isStale;

    /// <summary>Bytes that the device had free when it was looked at last.</summary>
    public long FreeBytes { get; private set; } = long.MaxValue;

    /// <summary>The free space is below <see cref="DiskFloors.NewData"/>: the writes under way still fit, and the node should admit no more data.</summary>
    public bool IsFull
    {
        get
        {
            if (Leaves(_fullBelow, options.RoomMarginBytes)) return false;
            storage.GiveBack();
            Look();
            return !Leaves(_fullBelow, options.RoomMarginBytes);
        }
    }

    /// <summary>A batch has come: it knows what the next snapshot needs now.</summary>
    public void OnAdded(PersistBatch batch)
    {
        _isStale |= _isBesideSnapshot && !batch.IsBesideSnapshot;
        (_fullBelow, _leavesFree, _deletionsLeaveFree, _isBesideSnapshot) = (batch.FullBelow, batch.LeavesFree, batch.DeletionsLeaveFree, batch.IsBesideSnapshot);
    }

    /// <summary>Whether a write may be tried.</summary>
    /// <param name="part">What is written at once.</param>
    /// <param name="bytes">Its size.</param>
    /// <param name="addsNoData">See <see cref="PersistBatch.AddsNoData"/> of the whole batch.</param>
    public bool Admits(PersistBatch part, long bytes, bool addsNoData = false)
    {
        if (!part.HasCommands || Leaves(_leavesFree, bytes + (options.RoomMarginBytes / 2))) return true;
        return _deletionsLeaveFree is { } floor && Leaves(Math.Max(floor, 1), bytes) && (addsNoData || !AddsData(part));
    }

    public void OnWritten(long bytes) => _written += bytes + Entry.HeaderSize;

    /// <summary>Measures the free space only now and then, because that asks the operating system.</summary>
    public void LookIfDue()
    {
        if (FreeBytes == long.MaxValue || (_written >= options.RoomLookBytes && !_isBesideSnapshot)) Look();
    }

    /// <summary>
    /// Measures the free space after some time. A running save uses the space that is kept for it, so what it has taken is not subtracted again.
    /// </summary>
    public void LookAgain()
    {
        long free = storage.FreeBytes;
        if (!_isBesideSnapshot || free > FreeBytes - _written) See(free);
    }

    public void Look() => See(storage.FreeBytes);

    private static bool AddsData(PersistBatch part)
    {
        foreach (ref readonly Entry entry in part.Entries)
        {
            if (DiskGrowth.IsCausedBy(new UnwrappedCommand(entry))) return true;
        }

        return false;
    }

    private void See(long free)
    {
        FreeBytes = free;
        _written = 0;
        _isStale = false;
    }

    /// <summary>Whether so many bytes are left after a write. If none have to be, the device is not asked.</summary>
    private bool Leaves(long left, long bytes)
    {
        if (left == 0) return true;

        // A snapshot that is being written takes of the room that is kept for it. Until it ends, only what the log takes counts.
        bool isNear = FreeBytes - _written - bytes < 2 * left;
        if (_isStale || FreeBytes == long.MaxValue || (isNear && _written > 0 && !_isBesideSnapshot)) Look();
        return FreeBytes - _written - bytes >= left;
    }
}
