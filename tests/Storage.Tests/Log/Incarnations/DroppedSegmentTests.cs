using DEngine.Core.Persistence;
using DEngine.Protocol.Messages;
using DEngine.Storage.Wal;
using DEngine.Storage.Wal.Format;
using DEngine.Testing.Disk;

namespace DEngine.Storage.Tests.Wal.Incarnations;

/// <summary>The scrub has dropped a segment whose truncate record is corrupted, but the segment's file still exists.</summary>
public sealed class DroppedSegmentTests
{
    [Theory]
    [InlineData(0)]
    [InlineData(1)]
    [InlineData(60)]
    public void Truncated_entries_do_not_reappear(int later)
    {
        using var disk = new SimulatedDisk();
        using (WriteAheadLog log = LogHarness.Open(disk))
        {
            LogHarness.Append(log, 1, 1, 5);
            log.Write(new PersistBatch { Ticket = 1, TruncateFrom = 3 });
            log.DropBefore(3);
            long cut = SegmentHeader.Bytes + (5 * RecordHeader.TotalBytes(40));
            disk.FlipBit(SegmentName.Of(1), cut + 20, 0);
            disk.FlipBit(SegmentName.Of(1), cut + 30, 0);
            DiskJournal.Failing(disk, "rename 1.log", DiskFaultKind.Full);
            Assert.NotEmpty(log.Scrub(1 << 20).Damage);

            // Hard state records fill a segment without showing the last index of the log.
            for (int term = 1; later > 1 && log.SegmentCount < 2; term++) log.Write(new PersistBatch { Ticket = 1, HardState = new(term, default) });
            LogHarness.Append(log, 99, 3, later);
        }

        disk.Faults = null;
        Assert.Contains(SegmentName.Of(1), disk.Shown());
        LogState state = LogHarness.Recover(disk, out LogRecovery found);
        Assert.Equal((later, RecoveryReason.None), (state.Entries.Count, found.Recovery));
    }
}
