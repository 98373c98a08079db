using DEngine.Core.Log;
using DEngine.Core.Persistence;
using DEngine.Core.Recovery;
using DEngine.Core.StateMachine.KeyValue;
using DEngine.Core.StateMachine.Sessions;
using DEngine.Protocol.Log;
using DEngine.Protocol.Messages;
using DEngine.Protocol.Primitives;
using DEngine.Storage.Disk;
using DEngine.Storage.Wal;
using DEngine.Storage.Wal.Format;
using DEngine.Testing;
using DEngine.Testing.Disk;

namespace DEngine.Storage.Tests.Wal.Incarnations;

/// <summary>Tests a log with several corrupted regions, or with one over several startups.</summary>
public sealed class MultipleCorruptionTests
{
    private static readonly WriteAheadLogOptions Long = LogHarness.Tiny with { SegmentBytes = 1 << 16 };

    /// <summary>
    /// The header of the first remaining segment is unreadable. The first startup rebuilds it, and later ones recognize it as rebuilt.
    /// </summary>
    [Fact]
    public void A_corrupted_header_loses_no_entry_at_any_startup()
    {
        using var disk = new SimulatedDisk();
        var snapshot = new LogPosition(1, 32);
        using (WriteAheadLog log = LogHarness.Open(disk, LogHarness.Tiny))
        {
            LogHarness.Append(log, 1, 1, 40);
            log.Finish();
        }

        using (WriteAheadLog log = LogHarness.Open(disk, LogHarness.Tiny))
        {
            log.DropBefore(snapshot.Index + 1);
            log.Finish();
        }

        disk.Poke(SegmentName.Of(new SegmentFiles(disk, LogHarness.Tiny).List()[0]), 8, Garbage);
        for (long last = 40; last < 44; last++)
        {
            using WriteAheadLog log = Open(disk, LogHarness.Tiny, snapshot, out NodeRecovery found);
            Assert.Equal((RecoveryReason.None, last), (found.Storage.Recovery, found.Log.LastIndex));
            LogHarness.Append(log, 1, last + 1, 1);
        }
    }

    [Fact]
    public void A_log_opens_although_a_header_and_the_record_before_it_are_corrupted()
    {
        using var disk = new SimulatedDisk();
        using (WriteAheadLog log = LogHarness.Open(disk, LogHarness.Tiny))
        {
            LogHarness.Append(log, 1, 1, 60);
            log.Finish();
        }

        long last = 0;
        LogInspection.Read(disk, (in LoggedRecord record) => last = record.File == SegmentName.Of(1) && record.IsEntry ? record.Position.Index : last);
        Garble(disk, 1, new LogPosition(1, last));
        disk.Poke(SegmentName.Of(2), 8, Garbage);
        using WriteAheadLog again = Open(disk, LogHarness.Tiny, default, out NodeRecovery found);
        Assert.Equal((RecoveryReason.Damaged, last - 1), (found.Storage.Recovery, found.Log.LastIndex));
    }

    /// <summary>Other nodes may have lost the entries that are readable here, and may start later.</summary>
    [Fact]
    public void Readable_entries_between_corrupted_regions_are_available_at_every_startup()
    {
        using var disk = new SimulatedDisk();
        using (WriteAheadLog log = LogHarness.Open(disk, Long))
        {
            LogHarness.Append(log, 1, 1, 30);
            log.Sync();
        }

        Garble(disk, 1, new LogPosition(1, 10));
        Garble(disk, 1, new LogPosition(1, 30));
        for (int start = 1; start <= 3; start++)
        {
            using WriteAheadLog log = Open(disk, Long, default, out NodeRecovery found);
            IReadOnlyList<Entry> piece = Assert.Single(found.Storage.Pieces!);
            Assert.Equal((start, 11L, 29L), (start, piece[0].Index, piece[^1].Index));
        }
    }

    /// <summary>
    /// Entry 3:31 replaced 2:31 and all later entries. Its record is corrupted, and the segment with the replaced entries is about to be removed,
    /// because a snapshot covers the rest of it.
    /// </summary>
    [Fact]
    public void A_startup_does_not_rely_on_a_segment_that_it_removes()
    {
        using var disk = new SimulatedDisk();
        byte[] first;
        using (WriteAheadLog log = LogHarness.Open(disk, LogHarness.Tiny))
        {
            log.Write(new PersistBatch { Ticket = 1, HardState = new HardState(3, new NodeId(1)) });
            LogHarness.Append(log, 2, 1, 50);
            var replaced = new PersistBatch { Ticket = 1 };
            replaced.Truncate(31);
            replaced.Add(StorageUnderTest.MakeEntry(3, 31, 40));
            log.Write(replaced);
            log.Sync();
            first = disk.Peek(SegmentName.Of(1));
            log.DropBefore(31);
        }

        // The power fails before the removal is durable.
        foreach (string old in disk.List().Where(name => name.EndsWith(".old", StringComparison.Ordinal)).ToList()) disk.Delete(old);
        using (IDiskFile file = disk.Create(SegmentName.Of(1)))
        {
            file.Write(0, first);
            file.Sync();
        }

        disk.SyncDirectory();
        Garble(disk, 2, new LogPosition(3, 31));
        for (int start = 1; start <= 2; start++)
        {
            using WriteAheadLog log = Open(disk, LogHarness.Tiny, new LogPosition(2, 30), out NodeRecovery found);
            Assert.Equal((start, RecoveryReason.Damaged, 30L), (start, found.Storage.Recovery, found.Log.LastIndex));
        }
    }

    /// <summary>
    /// A power loss may have removed the end of the log, and nothing else is missing, so the cluster can continue without an operator.
    /// </summary>
    [Fact]
    public void Corruption_of_entries_that_a_snapshot_covers_does_not_turn_a_power_loss_into_corruption()
    {
        using var disk = new SimulatedDisk();
        WriteAheadLogOptions memoryFirst = Long with { AcknowledgesUnsynced = true, BootId = 1 };
        using (WriteAheadLog log = LogHarness.Open(disk, memoryFirst)) LogHarness.Append(log, 1, 1, 30);
        LogHarness.LoseEverythingUnsynced(disk);
        Garble(disk, 1, new LogPosition(1, 10));
        using WriteAheadLog again = Open(disk, memoryFirst with { BootId = 2 }, new LogPosition(1, 20), out NodeRecovery found);
        Assert.Equal(RecoveryReason.UnsyncedLost, found.Storage.Recovery);
    }

    [Fact]
    public void A_log_whose_votes_are_lost_can_still_be_read()
    {
        using var disk = new SimulatedDisk();
        using (WriteAheadLog log = LogHarness.Open(disk, Long))
        {
            LogHarness.Append(log, 1, 1, 30);
            log.Finish();
        }

        disk.Delete(HardStateFile.Name);
        using (var log = new WriteAheadLog(disk, Long)) Assert.Throws<StorageDamagedException>(() => log.Open(_ => { }));
        using WriteAheadLog read = Open(disk, Long with { IsForReading = true }, default, out NodeRecovery found);
        Assert.Equal(30, found.Log.LastIndex);
    }

    private static byte[] Garbage => [.. Enumerable.Repeat((byte)0xA7, 60)];

    private static WriteAheadLog Open(SimulatedDisk disk, WriteAheadLogOptions options, LogPosition snapshot, out NodeRecovery found)
    {
        var log = new WriteAheadLog(disk, options);
        List<SnapshotId> snapshots = snapshot == default ? [] : [new SnapshotId(snapshot, 1, 1)];
        found = NodeRecovery.Read(log, new NamedSnapshots(snapshots, []), new KeyValueStore(), new SessionOptions());
        found.Restore?.Dispose();
        return log;
    }

    private static void Garble(SimulatedDisk disk, long segment, LogPosition entry)
    {
        string file = SegmentName.Of(segment);
        using SimulatedDisk copy = disk.Copy();
        copy.ProcessCrash();
        long offset = 0;
        LogInspection.Read(copy, (in LoggedRecord record) =>
            offset = record.File == file && record.IsEntry && record.Position == entry ? record.Offset : offset);
        Assert.NotEqual(0, offset);
        disk.Poke(file, offset + 4, Garbage);
    }
}
