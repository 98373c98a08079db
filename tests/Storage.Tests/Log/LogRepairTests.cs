using DEngine.Core.Log;
using DEngine.Core.Persistence;
using DEngine.Protocol.Log;
using DEngine.Protocol.Messages;
using DEngine.Protocol.Primitives;
using DEngine.Storage.Disk;
using DEngine.Storage.Wal;
using DEngine.Storage.Wal.Format;
using DEngine.Testing;
using DEngine.Testing.Disk;
using Xunit.Abstractions;
using static DEngine.Storage.Tests.GappedLog;

namespace DEngine.Storage.Tests.Wal;

/// <summary>Repairing the entries that corruption has destroyed restores the original log, despite any crash in between (Y5).</summary>
public sealed class LogRepairTests(ITestOutputHelper output)
{
    private const int Entries = 120;

    /// <summary>
    /// Wherever the gap is, the repaired entries and those after the gap form the original log. If the log's end is uncertain, no entries are
    /// reported after the gap.
    /// </summary>
    [Fact]
    public void Repairing_a_gap_restores_the_original_log()
    {
        var random = new DeterministicRandom(21);
        int filled = 0, doubtful = 0;
        for (int i = 0; i < 250; i++)
        {
            SimulatedDisk disk = Corrupted(ref random);
            LogRecovery recovery = Open(disk, out WriteAheadLog log, out List<Entry> sound);
            if (recovery.EntriesAfterGap is not { } behind)
            {
                log.Dispose();
                doubtful++;
                continue;
            }

            // Neither a reopening nor a change of term makes the log forget the entries after the gap.
            log.Write(new PersistBatch { Ticket = 1, HardState = new HardState(7, new NodeId(1)) });
            log.Sync();
            log.Dispose();
            recovery = Open(disk, out log, out sound);
            Assert.NotNull(recovery.EntriesAfterGap);
            Assert.Equal(behind.Select(entry => entry.Position), recovery.EntriesAfterGap.Select(entry => entry.Position));
            log.Write(CreateRepairBatch(sound, behind));
            log.Sync();
            LogHarness.Append(log, term: 9, firstIndex: Entries + 1, count: 3);
            log.Dispose();
            LogState found = LogHarness.Recover(disk, out LogRecovery healed);
            Assert.Equal((RecoveryReason.None, ""), (healed.Recovery, healed.Damage));
            Assert.Equal(Entries + 3, found.Entries.Count);
            for (int at = 0; at < Entries; at++) Assert.True(StorageUnderTest.Same(Original(at + 1), found.Entries[at]));
            filled++;
        }

        output.WriteLine($"{filled} filled, {doubtful} in doubt");
        Assert.True(filled > 150);
    }

    /// <summary>
    /// The segment with the gap is dropped, and the one with its repair stays. The log opens, and has all entries after the snapshot (seed 2671).
    /// </summary>
    [Fact]
    public void A_log_whose_gap_was_repaired_loses_nothing_in_a_drop_at_any_index()
    {
        var random = new DeterministicRandom(24);
        int filled = 0;
        for (int i = 0; i < 1000; i++)
        {
            SimulatedDisk disk = Corrupted(ref random);
            LogRecovery recovery = Open(disk, out WriteAheadLog log, out List<Entry> sound);
            long kept = random.Between(1, Entries + 4);
            if (recovery.EntriesAfterGap is { } behind)
            {
                foreach (PersistBatch part in InParts(CreateRepairBatch(sound, behind), (int)random.Between(1, 40))) log.Write(part);
                log.Sync();
                LogHarness.Append(log, term: 9, firstIndex: Entries + 1, count: 3);
                log.DropBefore(kept);
                filled++;
            }

            log.Dispose();
            if (recovery.EntriesAfterGap is null) continue;
            LogState found = LogHarness.Recover(disk, out LogRecovery healed);
            Assert.Equal((RecoveryReason.None, ""), (healed.Recovery, healed.Damage));
            Assert.Equal(Entries + 4 - kept, found.Entries.Count);
            for (long index = kept; index <= Entries; index++) Assert.True(StorageUnderTest.Same(Original(index), found.Entries[(int)(index - kept)]));
        }

        output.WriteLine($"{filled} filled");
        Assert.True(filled > 600);
    }

    /// <summary>
    /// The log is corrupted and repaired twice before a drop. The repair of the first gap, whose segment is dropped, must not hide later entries.
    /// </summary>
    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    [Trait("Size", "Long")]
    public void A_log_that_was_repaired_twice_loses_nothing_in_a_drop_at_any_index(bool isRepairedByLeader)
    {
        var random = new DeterministicRandom(25);
        int healedTwice = 0;
        for (int i = 0; i < 1000; i++)
        {
            SimulatedDisk disk = Corrupted(ref random);
            if (!TryHeal(disk, isRepairedByLeader: false)) continue;
            Corrupt(disk, ref random);
            if (!TryHeal(disk, isRepairedByLeader)) continue;
            healedTwice++;
            long kept = random.Between(1, Entries + 4);
            using (WriteAheadLog log = LogHarness.Open(disk, LogHarness.Tiny))
            {
                LogHarness.Append(log, term: 9, firstIndex: Entries + 1, count: 3);
                log.DropBefore(kept);
            }

            LogState found = LogHarness.Recover(disk, out LogRecovery healed);
            Assert.Equal((RecoveryReason.None, ""), (healed.Recovery, healed.Damage));
            Assert.Equal(Entries + 4 - kept, found.Entries.Count);
            for (long index = kept; index <= Entries; index++) Assert.True(StorageUnderTest.Same(Original(index), found.Entries[(int)(index - kept)]));
        }

        output.WriteLine($"{healedTwice} healed twice");
        Assert.True(healedTwice > 300);
    }

    /// <summary>
    /// There are three leaders. The entries with which the second replaced those of the first are lost, and the third leader's entries follow the
    /// lost ones. They are not joined to the first leader's entries, although the indexes would fit.
    /// </summary>
    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void Entries_that_replaced_the_end_of_the_log_after_a_gap_do_not_hide_the_gap(bool isCutFirst)
    {
        var disk = new SimulatedDisk();
        var options = new WriteAheadLogOptions();
        using (WriteAheadLog log = LogHarness.Open(disk, options))
        {
            LogHarness.Append(log, term: 1, firstIndex: 1, count: 20);
            PersistBatch second = LogHarness.Batch(StorageUnderTest.MakeEntry(2, 15));
            second.TruncateFrom = 15;
            log.Write(second);
            LogHarness.Append(log, term: 2, firstIndex: 16, count: 19);
            if (isCutFirst) log.Write(new PersistBatch { Ticket = 1, TruncateFrom = 21 });
            PersistBatch third = LogHarness.Batch(StorageUnderTest.MakeEntry(3, 21));
            if (!isCutFirst) third.TruncateFrom = 21;
            log.Write(third);
            log.Sync();
            LogHarness.Append(log, term: 3, firstIndex: 22, count: 3);
        }

        var offsets = new Dictionary<LogPosition, long>();
        LogInspection.Read(disk, (in LoggedRecord record) => offsets[record.Position] = record.Offset);
        long from = offsets[new LogPosition(2, 15)];
        byte[] garbage = new byte[offsets[new LogPosition(2, 30)] - from];
        garbage.AsSpan().Fill(0xA5);
        disk.Poke(SegmentName.Of(1), from, garbage);

        LogState found = LogHarness.Recover(disk, out LogRecovery recovery);
        Assert.Equal(RecoveryReason.Damaged, recovery.Recovery);
        Assert.All(found.Entries, entry => Assert.Equal(1, entry.Term));
        Assert.Equal(new LogPosition(3, 21), recovery.EntriesAfterGap?[0].Position);
    }

    /// <summary>
    /// Once a leader's entry replaces the entries after the gap, the gap can no longer be repaired, and the log ends with that entry.
    /// </summary>
    [Fact]
    public void Entries_from_a_leader_replace_the_entries_after_the_gap()
    {
        var random = new DeterministicRandom(22);
        for (int i = 0; i < 60; i++)
        {
            SimulatedDisk disk = Corrupted(ref random);
            LogRecovery recovery = Open(disk, out WriteAheadLog log, out List<Entry> sound);
            if (recovery.EntriesAfterGap is null) continue;
            log.Write(LogHarness.Batch(StorageUnderTest.MakeEntry(8, sound.Count + 1)));
            log.Sync();
            log.Dispose();
            recovery = Open(disk, out log, out List<Entry> again);
            log.Dispose();
            Assert.Null(recovery.EntriesAfterGap);
            Assert.Equal(RecoveryReason.Damaged, recovery.Recovery);
            Assert.Equal(new LogPosition(8, sound.Count + 1), again[^1].Position);
        }
    }

    [Fact]
    public void A_log_that_was_already_recovering_when_it_was_corrupted_cannot_be_repaired_by_peers()
    {
        var random = new DeterministicRandom(23);
        SimulatedDisk disk = Intact();
        using (WriteAheadLog log = LogHarness.Open(disk, LogHarness.Tiny))
        {
            log.Write(new PersistBatch { Ticket = 1, Recovery = RecoveryReason.Damaged });
            log.Sync();
            LogHarness.Append(log, term: 5, firstIndex: Entries + 1, count: 3);
        }

        Corrupt(disk, ref random);
        LogRecovery recovery = Open(disk, out WriteAheadLog corrupted, out _);
        corrupted.Dispose();
        Assert.Equal(RecoveryReason.Damaged, recovery.Recovery);
        Assert.Null(recovery.EntriesAfterGap);
    }

    /// <summary>After a crash while opening, repairing or appending, the next startup has all entries or can be repaired again.</summary>
    [Theory]
    [InlineData(31)]
    [InlineData(32)]
    [InlineData(33)]
    public void A_crash_while_a_gap_is_repaired_never_loses_the_entries_after_it(ulong seed)
    {
        CrashReport report = CrashAtEveryOperation.Run(() => new FillScenario(seed), new CrashOptions { Threads = 2, CrashesDuringRecovery = false });
        output.WriteLine(report.ToString());
    }

    private static SimulatedDisk Intact()
    {
        var disk = new SimulatedDisk();
        Fill(disk);
        return disk;
    }

    private static void Fill(IDisk disk)
    {
        using WriteAheadLog log = LogHarness.Open(disk, LogHarness.Tiny);
        for (int index = 1; index <= Entries; index++)
        {
            var batch = new PersistBatch { Ticket = index };
            if (index % 40 == 1) batch.HardState = new HardState(1 + (index / 40), new NodeId(2));
            batch.Add(Original(index));
            log.Write(batch);
            if (index % 5 == 0) log.Sync();
        }

        log.Sync();
    }

    private static SimulatedDisk Corrupted(ref DeterministicRandom random)
    {
        SimulatedDisk disk = Intact();
        Corrupt(disk, ref random);
        return disk;
    }

    private static LogRecovery Open(IDisk disk, out WriteAheadLog log, out List<Entry> sound)
    {
        log = new WriteAheadLog(disk, LogHarness.Tiny);
        sound = [];
        return log.Open(sound.Add);
    }

    /// <returns>False if there is no gap that can be repaired.</returns>
    private static bool TryHeal(SimulatedDisk disk, bool isRepairedByLeader)
    {
        LogRecovery recovery = Open(disk, out WriteAheadLog log, out List<Entry> sound);
        using (log)
        {
            if (recovery.EntriesAfterGap is not { } behind) return false;
            PersistBatch whole = CreateRepairBatch(sound, behind);
            if (isRepairedByLeader)
            {
                whole = new PersistBatch { Ticket = 2, Recovery = RecoveryReason.None };
                for (long index = sound.Count + 1; index <= Entries; index++) whole.Add(Original(index));
            }

            log.Write(whole);
            log.Sync();
            return true;
        }
    }

    private sealed class FillScenario(ulong seed) : CrashScenario
    {
        private bool _isCorrupted;
        private bool _isCopyTorn;

        public override void Play(IDisk disk)
        {
            Fill(disk);
            _isCorrupted = true;
            var random = new DeterministicRandom(seed);
            Corrupt((SimulatedDisk)disk, ref random);
            LogRecovery recovery = Open(disk, out WriteAheadLog log, out List<Entry> sound);
            using (log)
            {
                Assert.NotNull(recovery.EntriesAfterGap);
                log.Write(CreateRepairBatch(sound, recovery.EntriesAfterGap));
                log.Sync();
                LogHarness.Append(log, term: 9, firstIndex: Entries + 1, count: 2);
            }
        }

        public override string Recover(SimulatedDisk disk)
        {
            // After a torn sector, which real disks do not produce, nothing shows that the log was complete before, so a leader has to repair it.
            _isCopyTorn |= _isCorrupted && new HardStateFile(disk).Read() is null;
            LogRecovery recovery = Open(disk, out WriteAheadLog log, out List<Entry> sound);
            log.Dispose();
            if (!_isCorrupted) return "";
            Assert.Equal(new NodeId(2), recovery.HardState.VotedFor);
            for (int at = 0; at < Math.Min(Entries, sound.Count); at++) Assert.True(StorageUnderTest.Same(Original(at + 1), sound[at]));
            if (recovery.Recovery == RecoveryReason.None)
            {
                Assert.True(sound.Count >= Entries, $"{sound.Count} entries are left of {Entries}, and nothing says so");
                return "whole";
            }

            Assert.Equal(RecoveryReason.Damaged, recovery.Recovery);
            if (recovery.EntriesAfterGap is null && _isCopyTorn) return "to be repaired by a leader";
            Assert.NotNull(recovery.EntriesAfterGap);
            Assert.Equal(Entries, recovery.EntriesAfterGap[^1].Index);
            return "to be filled";
        }
    }
}
