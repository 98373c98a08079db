using DEngine.Core.Persistence;
using DEngine.Storage.Wal;
using DEngine.Storage.Wal.Format;
using DEngine.Testing;
using DEngine.Testing.Disk;

namespace DEngine.Storage.Tests.Wal.Replay;

/// <summary>A reopened log has the same state as before, and writes only what has changed.</summary>
public sealed class ReopeningTests
{
    [Fact]
    public void A_commit_index_that_advances_without_new_entries_is_known_after_a_sync()
    {
        using var disk = new SimulatedDisk();
        using (WriteAheadLog log = LogHarness.Open(disk))
        {
            LogHarness.Append(log, 1, 1, 10);
            log.Write(new PersistBatch { Ticket = 1, Committed = 7 });
            log.Sync();
        }

        Assert.Equal(7, LogCorruptor.Reopen(disk, out _).Committed);
    }

    [Theory]
    [InlineData(false, false)]
    [InlineData(false, true)]
    [InlineData(true, false)]
    [InlineData(true, true)]
    public void Overwritten_entries_do_not_keep_a_segment_from_being_dropped(bool isCutFirst, bool isReopened)
    {
        using var disk = new SimulatedDisk();
        using WriteAheadLog first = LogHarness.Open(disk);
        LogHarness.Append(first, 1, 1, 150);
        if (isCutFirst) first.Write(new PersistBatch { Ticket = 1, TruncateFrom = 10 });
        PersistBatch batch = LogHarness.Batch(StorageUnderTest.MakeEntry(2, 10), StorageUnderTest.MakeEntry(2, 11));
        if (!isCutFirst) batch.TruncateFrom = 10;
        first.Write(batch);
        first.Sync();
        if (isReopened) first.Dispose();
        using WriteAheadLog log = isReopened ? LogHarness.Open(disk) : first;
        Assert.True(log.SegmentCount > 3);
        log.DropBefore(10);
        Assert.Equal(1, log.SegmentCount);
        log.Dispose();
        Assert.Equal([10L, 11L], LogHarness.Recover(disk).Entries.Select(entry => entry.Index));
    }

    [Fact]
    public void Open_writes_no_record_unless_the_incarnation_has_changed()
    {
        using var disk = new SimulatedDisk();
        using (WriteAheadLog log = LogHarness.Open(disk)) LogHarness.Append(log, 1, 1, 2);
        LogHarness.Open(disk).Dispose();
        LogHarness.Open(disk, LogHarness.Tiny with { AcknowledgesUnsynced = true, BootId = 1 }).Dispose();
        List<RecordKind> kinds = [];
        LogInspection.Read(disk, (in LoggedRecord record) => kinds.Add(record.Header.Kind));
        Assert.Equal([RecordKind.Entry, RecordKind.Entry, RecordKind.Life], kinds);
    }
}
