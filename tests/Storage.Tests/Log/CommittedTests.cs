using DEngine.Core.Persistence;
using DEngine.Protocol.Log;
using DEngine.Protocol.Messages;
using DEngine.Storage.Disk;
using DEngine.Storage.Wal;
using DEngine.Storage.Wal.Format;
using DEngine.Testing;
using DEngine.Testing.Disk;

namespace DEngine.Storage.Tests.Wal;

/// <summary>
/// The stored commit index never exceeds what is durable, and is unknown if part of the log may have been replaced by another log (D11).
/// </summary>
public sealed class CommittedTests
{
    private const int HalfBytes = HardStateFile.SlotBytes / 2;

    [Fact]
    public void The_commit_index_of_a_synced_batch_is_known_after_a_restart()
    {
        var disk = new SimulatedDisk();
        using (WriteAheadLog log = Filled(disk, entries: 5))
        {
            log.Write(Batch(committed: 5, Entry(1, 6)));
            log.Sync();
        }

        Assert.Equal(5, Committed(disk));
        Assert.Equal(5, Committed(disk));
        using (WriteAheadLog log = LogHarness.Open(disk))
        {
            // A batch without a commit index does not reset the stored one, and the commit index of an unsynced batch is not stored.
            log.Write(Batch(committed: 0, Entry(1, 7)));
            log.Sync();
            log.Write(Batch(committed: 7, Entry(1, 8)));
        }

        Assert.Equal(5, Committed(disk));
    }

    [Fact]
    public void A_graceful_shutdown_stores_the_commit_index_durably()
    {
        var disk = new SimulatedDisk();
        using (WriteAheadLog log = Filled(disk, entries: 5))
        {
            log.Write(Batch(committed: 5, Entry(1, 6)));
            log.Finish();
        }

        LogHarness.LoseEverythingUnsynced(disk);
        Assert.Equal(5, Committed(disk));
    }

    /// <summary>Uncommitted entries are truncated and others are committed in their place, with a crash at each disk operation.</summary>
    [Fact]
    public void Truncated_entries_are_never_reported_as_committed()
    {
        var known = new HashSet<long>();
        CrashReport report = CrashAtEveryOperation.Run(() => new Replaced(known), new CrashOptions { Shuffles = 30 });
        Assert.True(report.CrashPoints > 10);
        Assert.Equal([0, 2, 6], known.Order());
    }

    [Fact]
    public void A_corrupted_log_has_no_known_commit_index()
    {
        var disk = new SimulatedDisk();
        using (WriteAheadLog log = Filled(disk, entries: 20))
        {
            log.Write(Batch(committed: 20, Entry(1, 21)));
            log.Finish();
        }

        disk.Poke(SegmentName.Of(1), SegmentHeader.Bytes + (5 * RecordHeader.TotalBytes(40)) + 20, [1, 2, 3, 4, 5, 6, 7, 8]);
        LogHarness.Recover(disk, out LogRecovery found);
        Assert.Equal((RecoveryReason.Damaged, 0), (found.Recovery, found.Committed));
        Assert.Equal(0, Committed(disk));
    }

    /// <summary>If the snapshot that the log depends on is missing, the node recovers, and the entries that follow may be from another log.</summary>
    [Fact]
    public void Starting_a_recovery_resets_the_commit_index()
    {
        var disk = new SimulatedDisk();
        using (WriteAheadLog log = Filled(disk, entries: 5))
        {
            log.Write(Batch(committed: 5, Entry(1, 6)));
            log.Sync();
            log.Write(new PersistBatch { Recovery = RecoveryReason.Damaged });
            log.Write(new PersistBatch { Recovery = RecoveryReason.None });
            log.Sync();
        }

        LogHarness.Recover(disk, out LogRecovery found);
        Assert.Equal((RecoveryReason.None, 0), (found.Recovery, found.Committed));
    }

    [Fact]
    public void A_stale_copy_has_no_known_commit_index()
    {
        var disk = new SimulatedDisk();
        var options = new WriteAheadLogOptions { Incarnation = 1 };
        using (var log = new WriteAheadLog(disk, options))
        {
            log.Open(_ => { });
            LogHarness.Append(log, term: 1, firstIndex: 1, count: 5);
            log.Write(Batch(committed: 5, Entry(1, 6)));
            log.Sync();
        }

        using var again = new WriteAheadLog(disk, options with { Incarnation = 3, LifeKnown = 2 });
        LogRecovery found = again.Open(_ => { });
        Assert.Equal((RecoveryReason.Superseded, 0), (found.Recovery, found.Committed));
    }

    /// <summary>An earlier version reads the first half of each copy, and writes zeros where this version stores the commit index.</summary>
    [Fact]
    public void The_hard_state_file_is_compatible_with_earlier_versions_in_both_directions()
    {
        var disk = new SimulatedDisk();
        using (WriteAheadLog log = Filled(disk, entries: 5))
        {
            log.Write(Batch(committed: 5, Entry(1, 6)));
            log.Finish();
        }

        byte[] copy = disk.Peek(HardStateFile.Name);
        for (int place = 0; place < copy.Length; place += HardStateFile.SlotBytes)
        {
            ReadOnlySpan<byte> first = copy.AsSpan(place, HalfBytes);
            Assert.False(first[56..].ContainsAnyExcept((byte)0));
            disk.Poke(HardStateFile.Name, place + HalfBytes, first.ToArray());
        }

        LogHarness.Recover(disk, out LogRecovery found);
        Assert.Equal((RecoveryReason.None, 0, 0), (found.Recovery, found.Repairs, found.Committed));
    }

    private static WriteAheadLog Filled(SimulatedDisk disk, int entries)
    {
        WriteAheadLog log = LogHarness.Open(disk);
        LogHarness.Append(log, term: 1, firstIndex: 1, entries);
        return log;
    }

    private static long Committed(IDisk disk)
    {
        LogHarness.Recover(disk, out LogRecovery found);
        return found.Committed;
    }

    private static Entry Entry(long term, long index) => StorageUnderTest.MakeEntry(term, index, 40);

    private static PersistBatch Batch(long committed, params Entry[] entries)
    {
        PersistBatch batch = LogHarness.Batch(entries);
        batch.Committed = committed;
        return batch;
    }

    private sealed class Replaced(HashSet<long> known) : CrashScenario
    {
        public override void Play(IDisk disk)
        {
            using WriteAheadLog log = LogHarness.Open(disk);
            LogHarness.Append(log, term: 1, firstIndex: 1, count: 5);
            log.Write(Batch(committed: 2, Entry(1, 6)));
            log.Sync();
            PersistBatch batch = Batch(committed: 6, Entry(2, 3), Entry(2, 4), Entry(2, 5), Entry(2, 6));
            batch.TruncateFrom = 3;
            log.Write(batch);
            log.Sync();
        }

        public override string Recover(SimulatedDisk disk)
        {
            LogState found = LogHarness.Recover(disk, out LogRecovery recovery);
            known.Add(recovery.Committed);
            Assert.True(recovery.Committed <= found.Entries.Count);
            if (recovery.Committed > 2) Assert.All(found.Entries.Skip(2), entry => Assert.Equal(2, entry.Term));
            return $"{found}, committed up to {recovery.Committed}";
        }

        public override void GoOn(SimulatedDisk disk)
        {
        }
    }
}
