using DEngine.Core.Log;
using DEngine.Core.Persistence;
using DEngine.Protocol.Log;
using DEngine.Protocol.Messages;
using DEngine.Protocol.Primitives;
using DEngine.Storage.Disk;
using DEngine.Storage.Wal;
using DEngine.Storage.Wal.Format;
using DEngine.Storage.Wal.Recovery;
using DEngine.Testing;
using DEngine.Testing.Disk;
using DEngine.Tests.Shared;
using static DEngine.Storage.Tests.GappedLog;

namespace DEngine.Storage.Tests.Wal;

/// <summary>A corrupted log that peers or a leader have repaired still opens after part of it is dropped for a snapshot, despite any crash.</summary>
public sealed class RepairedLogTests
{
    private const int Entries = 120;

    /// <summary>Many term changes fill the segment while the node recovers, so that there are closed segments after the gap.</summary>
    [Theory]
    [InlineData(false, 0)]
    [InlineData(true, 0)]
    [InlineData(false, 60)]
    [InlineData(true, 60)]
    public void A_log_that_a_leader_has_repaired_opens_after_a_drop_at_any_index(bool opensAgain, int terms)
    {
        var random = new DeterministicRandom(77);
        int repaired = 0, logs = TestSize.Of(100, 400);
        for (int i = 0; i < logs; i++)
        {
            var disk = new SimulatedDisk();
            int written = (int)random.Between(250, 350);
            using (WriteAheadLog log = LogHarness.Open(disk, LogHarness.Tiny)) LogHarness.Append(log, 1, 1, written);
            Corrupt(disk, ref random);
            var corrupted = new WriteAheadLog(disk, LogHarness.Tiny);
            List<Entry> sound = [];
            LogRecovery recovery = corrupted.Open(sound.Add);
            long end = written + random.Between(1, 100);
            long kept = random.Between(1, end);
            if (recovery.Recovery == RecoveryReason.Damaged)
            {
                Repair(corrupted, terms, sound.Count + 1, end);
                if (!opensAgain) corrupted.DropBefore(kept);
                repaired++;
            }

            corrupted.Dispose();
            if (recovery.Recovery != RecoveryReason.Damaged) continue;
            if (opensAgain)
            {
                using WriteAheadLog again = LogHarness.Open(disk, LogHarness.Tiny);
                again.DropBefore(kept);
            }

            LogState found = LogHarness.Recover(disk, out LogRecovery healed);
            Assert.Equal((RecoveryReason.None, ""), (healed.Recovery, healed.Damage));
            Assert.Equal(end + 1 - kept, found.Entries.Count);
        }

        Assert.True(repaired > logs * 3 / 4);
    }

    /// <summary>The segments of a repaired gap are removed one at a time.</summary>
    [Fact]
    [Trait("Size", "Long")]
    public void A_crash_while_a_repaired_gap_is_dropped_never_keeps_the_log_from_opening()
    {
        foreach (int seed in Enumerable.Range(1, TestSize.Of(2, 8)))
            CrashAtEveryOperation.Run(() => new DropScenario((ulong)seed), new CrashOptions { Threads = 2, CrashesDuringRecovery = false });
    }

    /// <summary>
    /// A node that is already recovering loses more, so peers repair nothing. The corrupted segment is dropped before a leader has sent the rest.
    /// The entries after the corruption remain on disk for now, but are ignored (seed 584).
    /// </summary>
    [Theory]
    [InlineData(0, 0)]
    [InlineData(0, 24)]
    [InlineData(60, 24)]
    [InlineData(60, 40)]
    public void A_log_opens_if_its_corrupted_segment_was_dropped_before_the_rest_was_repaired(int terms, int end)
    {
        for (int before = 5; before < 40; before++)
        {
            var disk = new SimulatedDisk();
            using (WriteAheadLog log = LogHarness.Open(disk, LogHarness.Tiny))
            {
                log.Write(new PersistBatch { Ticket = 1, Recovery = RecoveryReason.Damaged });
                LogHarness.Append(log, 1, 1, 20);
                ChangeTerms(log, before);
                LogHarness.Append(log, 99, 21, 5);
            }

            var replay = new LogReplay(disk, default, new WriteAheadLogOptions());
            replay.Run(new SegmentFiles(disk, LogHarness.Tiny).List());
            if (replay.Segments.Count == 1) continue;
            disk.Poke(SegmentName.Of(replay.Segments[0].Sequence), replay.Segments[0].End - 20, new byte[20]);
            List<Entry> sound = [];
            using (var corrupted = new WriteAheadLog(disk, LogHarness.Tiny))
            {
                Assert.Equal((RecoveryReason.Damaged, null), (corrupted.Open(sound.Add) is var found ? found.Recovery : default, found.EntriesAfterGap));
                corrupted.DropBefore(sound.Count + 1);
                if (end > sound.Count) Repair(corrupted, terms, sound.Count + 1, end);
            }

            LogState left = LogHarness.Recover(disk, out LogRecovery healed);
            Assert.Equal(Math.Max(0, end - sound.Count), left.Entries.Count);
            Assert.Equal(end > sound.Count ? RecoveryReason.None : RecoveryReason.Damaged, healed.Recovery);
        }
    }

    private static void Repair(WriteAheadLog log, int terms, long from, long through)
    {
        ChangeTerms(log, terms);
        for (long index = from; index <= through; index++)
        {
            PersistBatch batch = LogHarness.Batch(StorageUnderTest.MakeEntry(99, index, 40));
            if (index == through) batch.Recovery = RecoveryReason.None;
            log.Write(batch);
        }

        log.Sync();
    }

    private static void ChangeTerms(WriteAheadLog log, int count)
    {
        for (int i = 0; i < count; i++) log.Write(new PersistBatch { Ticket = 1, HardState = new HardState(7 + i, new NodeId(1)) });
        log.Sync();
    }

    private sealed class DropScenario(ulong seed) : CrashScenario
    {
        private const int More = 70;

        private bool _isHealed;
        private long _kept = 1;

        public override void Play(IDisk disk)
        {
            using (WriteAheadLog log = LogHarness.Open(disk, LogHarness.Tiny))
            {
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

            var random = new DeterministicRandom(seed);
            Corrupt((SimulatedDisk)disk, ref random);
            List<Entry> sound = [];
            using var corrupted = new WriteAheadLog(disk, LogHarness.Tiny);
            LogRecovery recovery = corrupted.Open(sound.Add);
            Assert.NotNull(recovery.EntriesAfterGap);
            int size = (int)random.Between(1, 40);
            ChangeTerms(corrupted, (int)random.Next(60));
            foreach (PersistBatch part in InParts(CreateRepairBatch(sound, recovery.EntriesAfterGap), size)) corrupted.Write(part);
            corrupted.Sync();
            _isHealed = true;
            LogHarness.Append(corrupted, term: 99, firstIndex: Entries + 1, count: More);
            _kept = random.Between(Entries, Entries + More);
            corrupted.DropBefore(_kept);
            LogHarness.Append(corrupted, term: 99, firstIndex: Entries + More + 1, count: 2);
        }

        public override string Recover(SimulatedDisk disk)
        {
            var log = new WriteAheadLog(disk, LogHarness.Tiny);
            List<Entry> found = [];
            LogRecovery recovery = log.Open(found.Add);
            log.Dispose();
            if (!_isHealed) return "";
            Assert.Equal(RecoveryReason.None, recovery.Recovery);
            Assert.True(found.Count > 0 && found[0].Index <= _kept);
            return "whole";
        }
    }
}
