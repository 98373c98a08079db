using DEngine.Core.Persistence;
using DEngine.Protocol.Log;

namespace DEngine.Core.Tests.Persistence;

/// <summary>
/// Covers when the log measures the free space on its disk, and whether it admits a write. In these tests the safety margin is 200 bytes, the
/// next snapshot needs 1000 bytes, and the log is considered full when fewer than 2000 bytes are free.
/// </summary>
public sealed class LogFreeSpaceTests : IDisposable
{
    private static readonly PersistBatch Command = Batches.Only("Command");

    private readonly FreeSpaceLog _log = new();
    private readonly LogFreeSpace _freeSpace;

    public LogFreeSpaceTests() => _freeSpace = new LogFreeSpace(_log, new LogWorkOptions { RoomMarginBytes = 200, RoomLookBytes = 500 });

    [Theory]
    [InlineData("Command", 1400, true)]
    [InlineData("Command", 1399, false)]
    [InlineData("Noop", 0, true)]
    public void A_command_must_leave_the_space_for_the_snapshot_and_half_of_the_margin_free(string part, long free, bool isAdmitted)
    {
        _log.FreeSpace = free;
        Add();
        Assert.Equal(isAdmitted, _freeSpace.Admits(Batches.Only(part), 300));
    }

    [Theory]
    [InlineData(2200, 50, false, 50)]
    [InlineData(2199, 0, true, 0)]
    [InlineData(2199, 1, false, 0)]
    public void The_log_is_full_within_the_margin_unless_it_can_release_some_space(long free, long heldBack, bool isShort, long heldBackAfter)
    {
        (_log.FreeSpace, _log.ReservedSpace) = (free, heldBack);
        Add();
        Assert.Equal((isShort, heldBackAfter), (_freeSpace.IsFull, _log.ReservedSpace));
    }

    [Fact]
    public void Free_space_is_not_measured_if_no_snapshot_needs_any()
    {
        _log.FreeSpace = 0;
        Assert.Equal((true, false, 0), (_freeSpace.Admits(Command, 300), _freeSpace.IsFull, _log.FreeSpaceChecks));
    }

    /// <summary>The command takes 300 bytes and 100 of the margin.</summary>
    [Theory]
    [InlineData(2500, 100, false, 0)]
    [InlineData(2499, 100, false, 1)]
    [InlineData(2499, 100, true, 0)]
    [InlineData(1500, 0, false, 0)]
    public void Free_space_is_measured_after_each_write_when_it_is_below_twice_the_reserved_amount(
        long free, long written, bool isDuringSnapshot, int measurements)
    {
        MeasureFreeSpace(free, isDuringSnapshot);
        if (written > 0) Write(written);
        Assert.True(_freeSpace.Admits(Command, 300));
        Assert.Equal(1 + measurements, _log.FreeSpaceChecks);
    }

    [Theory]
    [InlineData(100, true)]
    [InlineData(101, false)]
    public void During_a_snapshot_only_the_logs_own_writes_count(long written, bool isAdmitted)
    {
        MeasureFreeSpace(1500, isDuringSnapshot: true);
        _log.FreeSpace = 0;
        Write(written);
        Assert.Equal(isAdmitted, _freeSpace.Admits(Command, 300));
    }

    [Theory]
    [InlineData(true, false, 1)]
    [InlineData(true, true, 0)]
    [InlineData(false, false, 0)]
    [InlineData(false, true, 0)]
    public void Free_space_is_measured_once_when_a_snapshot_has_ended(bool wasDuringSnapshot, bool isDuringSnapshot, int measurements)
    {
        MeasureFreeSpace(9000, wasDuringSnapshot);
        Add(isDuringSnapshot);
        Add(isDuringSnapshot);
        Assert.True(_freeSpace.Admits(Command, 300));
        Assert.True(_freeSpace.Admits(Command, 300));
        Assert.Equal(1 + measurements, _log.FreeSpaceChecks);
    }

    [Theory]
    [InlineData(499, false, 0)]
    [InlineData(500, false, 1)]
    [InlineData(500, true, 0)]
    public void Free_space_is_measured_once_after_the_configured_number_of_bytes(long written, bool isDuringSnapshot, int measurements)
    {
        Add(isDuringSnapshot);
        _freeSpace.MeasureIfNeeded();
        Write(written);
        _freeSpace.MeasureIfNeeded();
        _freeSpace.MeasureIfNeeded();
        Assert.Equal(1 + measurements, _log.FreeSpaceChecks);
    }

    [Theory]
    [InlineData(false, 100, 100)]
    [InlineData(true, 100, 5000)]
    [InlineData(true, 4900, 5000)]
    [InlineData(true, 4901, 4901)]
    public void During_a_snapshot_a_later_measurement_counts_only_if_it_finds_more_than_expected(bool isDuringSnapshot, long found, long counted)
    {
        MeasureFreeSpace(5000, isDuringSnapshot);
        Write(100);
        _log.FreeSpace = found;
        _freeSpace.MeasurePeriodically();
        Assert.Equal(counted, _freeSpace.FreeBytes);
    }

    public void Dispose() => _log.Dispose();

    private void Add(bool isDuringSnapshot = false) =>
        _freeSpace.OnAdded(new PersistBatch { LeavesFree = 1000, FullBelow = 2000, IsBesideSnapshot = isDuringSnapshot });

    private void MeasureFreeSpace(long free, bool isDuringSnapshot)
    {
        _log.FreeSpace = free;
        Add(isDuringSnapshot);
        _freeSpace.Measure();
    }

    private void Write(long bytes) => _freeSpace.OnWritten(bytes - Entry.HeaderSize);
}
