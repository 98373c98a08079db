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
using Xunit.Abstractions;

namespace DEngine.Storage.Tests.Wal;

/// <summary>
/// Corruption of data that was durable is never mistaken for a torn tail or for an entry (DESIGN §5 rules 1 and 2, BUGS D8 and D14).
/// </summary>
public sealed class CorruptionTests(ITestOutputHelper output)
{
    private static readonly WriteAheadLogOptions OneSegment = new() { SegmentBytes = 1 << 20, ZeroAheadBytes = 4096 };

    /// <summary>
    /// The checksums identify the flipped bit, so it is repaired, on disk too, without a peer. One exception is the last group in a recycled
    /// file: a torn write of several sectors can look the same, so that group is discarded and reported (flipped bits, seed 1711). The other
    /// exception is a record that is too long to repair.
    /// </summary>
    [Theory]
    [InlineData(1)]
    [InlineData(2)]
    [InlineData(3)]
    public void A_flipped_bit_is_repaired(ulong seed)
    {
        SimulatedDisk disk = CreateScriptedLog(seed, out _, out LogState after);
        List<(string File, long Offset)> used = UsedBytes(disk, out long lastGroup);
        Assert.True(SegmentHeader.TryRead(disk.Peek(used[^1].File), out SegmentHeader last));
        var random = new DeterministicRandom(seed);
        int repaired = 0, isolated = 0, ambiguous = 0;
        for (int i = 0; i < 1000; i++)
        {
            (string file, long offset) = i < 200 ? used[^(1 + (i % 40))] : used[(int)random.Next(used.Count)];
            SimulatedDisk copy = disk.Copy();
            copy.FlipBit(file, offset, (int)random.Next(8));
            LogState found = LogHarness.Recover(copy, out LogRecovery recovery);
            if (recovery.Recovery == RecoveryReason.Damaged)
            {
                bool isDoubtful = last.IsRecycled && file == used[^1].File && offset >= lastGroup;
                bool isLong = IsInLongRecord(disk, file, offset);
                Assert.True(isDoubtful || isLong, $"bit at {file}:{offset}: {recovery.Damage}");
                Assert.Contains(file, recovery.Damage, StringComparison.Ordinal);
                Assert.Equal(RecoveryReason.Damaged, Reopen(copy).Recovery);
                WriteMissingEntries(copy, found, after);
                Assert.True(LogHarness.Recover(copy, out LogRecovery healed).IsSameAs(after), $"bit at {file}:{offset}");
                Assert.Equal(RecoveryReason.None, healed.Recovery);
                if (isLong) isolated++;
                else ambiguous++;
                continue;
            }

            Assert.True(found.IsSameAs(after), $"bit at {file}:{offset}");
            Assert.Equal(1, recovery.Repairs);
            Assert.True(LogHarness.Recover(copy, out LogRecovery again).IsSameAs(after));
            Assert.Equal(0, again.Repairs);
            repaired++;
        }

        output.WriteLine($"{repaired} put right, {isolated} isolated in long records, {ambiguous} in doubt");
        Assert.True(repaired > 500);
        Assert.True(repaired + isolated > 700);
    }

    /// <summary>
    /// If more than one bit is corrupted, the preceding entries, the term and the vote are still recovered. The log reports that it is incomplete
    /// until a peer has sent the rest.
    /// </summary>
    [Theory]
    [InlineData(1)]
    [InlineData(2)]
    [InlineData(3)]
    public void A_corrupted_region_is_isolated_and_can_be_repaired_with_entries_from_a_leader(ulong seed)
    {
        SimulatedDisk disk = CreateScriptedLog(seed, out _, out LogState after);
        List<(string File, long Offset)> used = UsedBytes(disk, out long lastGroup);
        var random = new DeterministicRandom(seed);
        int isolated = 0, harmless = 0;
        for (int i = 0; i < 300; i++)
        {
            (string file, long offset) = used[(int)random.Next(used.Count)];
            if (file == used[^1].File && offset + 600 >= lastGroup) continue;
            SimulatedDisk copy = disk.Copy();
            byte[] garbage = new byte[random.Between(8, 600)];
            for (int at = 0; at < garbage.Length; at++) garbage[at] = (byte)random.Next(256);
            copy.Poke(file, offset, garbage);
            LogState found = LogHarness.Recover(copy, out LogRecovery recovery);
            Assert.Equal(after.HardState, found.HardState);
            if (recovery.Recovery == RecoveryReason.None)
            {
                // The garbage landed after the last record of its segment.
                Assert.True(found.IsSameAs(after));
                harmless++;
                continue;
            }

            isolated++;
            Assert.Equal(RecoveryReason.Damaged, recovery.Recovery);
            Assert.Contains(file, recovery.Damage, StringComparison.Ordinal);
            Assert.Equal(RecoveryReason.Damaged, Reopen(copy).Recovery);
            WriteMissingEntries(copy, found, after);
            LogState intact = LogHarness.Recover(copy, out LogRecovery healed);
            Assert.Equal((RecoveryReason.None, ""), (healed.Recovery, healed.Damage));
            Assert.True(intact.IsSameAs(after), $"{garbage.Length} bytes at {file}:{offset}");
        }

        output.WriteLine($"{isolated} isolated, {harmless} without harm");
        Assert.True(isolated > 150);
    }

    /// <summary>Wherever Open is interrupted, the next Open also reports an incomplete log, and returns the entries before the corruption.</summary>
    [Fact]
    public void A_crash_while_corruption_is_being_marked_does_not_hide_it()
    {
        SimulatedDisk disk = CreateScriptedLog(seed: 5, out _, out LogState after);
        List<(string File, long Offset)> used = UsedBytes(disk, out _);
        (string file, long offset) = used[used.Count / 2];
        byte[] garbage = [.. Enumerable.Range(0, 200).Select(i => (byte)((i * 37) + 11))];
        disk.Poke(file, offset, garbage);
        CrashWhileOpening(disk, after.HardState);
    }

    /// <summary>Here only the hard-state file can supply the term and vote, and no crash may lose them from both that file and the log.</summary>
    [Fact]
    public void A_crash_while_corruption_is_being_marked_preserves_the_term_and_vote()
    {
        var disk = new SimulatedDisk();
        var voted = new HardState(3, new NodeId(2));
        using (WriteAheadLog log = LogHarness.Open(disk, OneSegment))
        {
            log.Write(new PersistBatch { Ticket = 1, HardState = voted });
            for (int i = 0; i < 5; i++) LogHarness.Append(log, term: 3, firstIndex: 1 + (10 * i), count: 10);
        }

        disk.Poke(SegmentName.Of(1), SegmentHeader.Bytes + (12 * RecordHeader.TotalBytes(40)), [1, 2, 3, 4, 5]);
        CrashWhileOpening(disk, voted);
    }

    [Fact]
    public void If_the_term_and_vote_may_be_lost_the_disk_is_unchanged_and_the_error_names_the_position_and_the_entries()
    {
        var disk = new SimulatedDisk();
        using (WriteAheadLog log = LogHarness.Open(disk, OneSegment))
        {
            for (int i = 0; i < 5; i++) LogHarness.Append(log, term: 1, firstIndex: 1 + (10 * i), count: 10);
        }
        long offset = SegmentHeader.Bytes + (12 * RecordHeader.TotalBytes(40));
        disk.Poke(SegmentName.Of(1), offset + 60, [1, 2, 3, 4, 5]);
        var random = new DeterministicRandom(1);
        disk.PowerLoss(ref random, PowerLossPolicy.KeepEverything);
        disk.Poke(HardStateFile.Name, 0, new byte[HardStateFile.SlotBytes]);
        byte[] bytes = disk.Peek(SegmentName.Of(1));
        disk.Faults = new FaultFrom(
            0,
            new DiskFault(DiskFaultKind.CrashBefore),
            DiskOperationKind.Write,
            DiskOperationKind.Create,
            DiskOperationKind.Delete,
            DiskOperationKind.Rename,
            DiskOperationKind.SetLength);
        var error = Assert.Throws<StorageDamagedException>(() => LogHarness.Recover(disk));
        Assert.Contains(SegmentName.Of(1), error.Message, StringComparison.Ordinal);
        Assert.Contains($"offset {offset}", error.Message, StringComparison.Ordinal);
        Assert.Contains("entries 13 to 50", error.Message, StringComparison.Ordinal);
        Assert.Contains(HardStateFile.Name, error.Message, StringComparison.Ordinal);
        Assert.Equal(bytes, disk.Peek(SegmentName.Of(1)));
    }

    [Fact]
    public void A_missing_log_is_detected()
    {
        var disk = new SimulatedDisk();
        using (WriteAheadLog log = LogHarness.Open(disk))
        {
            log.Write(new PersistBatch { Ticket = 1, HardState = new HardState(3, new NodeId(2)) });
            log.Sync();
        }

        disk.Delete(SegmentName.Of(1));
        Assert.Contains(
            "shows that this node had a log", Assert.Throws<StorageDamagedException>(() => LogHarness.Recover(disk)).Message, StringComparison.Ordinal);
    }

    [Fact]
    public void A_misdirected_write_is_never_accepted()
    {
        int corrupted = 0, dropped = 0;
        for (int record = 3; record < 40; record++)
        {
            foreach (int lands in (ReadOnlySpan<int>)[1, record - 1, record + 1, record + 3])
            {
                var disk = new SimulatedDisk();
                using (WriteAheadLog log = LogHarness.Open(disk, OneSegment))
                {
                    for (int i = 1; i <= 40; i++)
                    {
                        if (i == record) disk.Faults = new Misdirection(At(lands));
                        log.Write(LogHarness.Batch(StorageUnderTest.MakeEntry(1, i)));
                        log.Sync();
                        disk.Faults = null;
                    }
                }
                LogState found = LogHarness.Recover(disk, out LogRecovery recovery);
                foreach (Entry entry in found.Entries) Assert.True(StorageUnderTest.Same(StorageUnderTest.MakeEntry(1, entry.Index), entry));
                if (recovery.Recovery == RecoveryReason.Damaged) corrupted++;
                else dropped++;
            }
        }
        output.WriteLine($"{corrupted} reported, {dropped} healed by the writes that followed");
        Assert.True(corrupted > 100 && dropped == 0);

        static long At(int record) => SegmentHeader.Bytes + ((record - 1) * RecordHeader.TotalBytes(20));
    }

    [Fact]
    public void A_record_copied_to_another_position_is_not_accepted_there()
    {
        var disk = new SimulatedDisk();
        using (WriteAheadLog log = LogHarness.Open(disk, OneSegment)) LogHarness.Append(log, term: 1, firstIndex: 1, count: 6);
        byte[] bytes = disk.Peek(SegmentName.Of(1));
        int total = (int)RecordHeader.TotalBytes(40);
        // Copies a valid record and the record that it is chained to after the end of the log, two positions further on.
        disk.Poke(SegmentName.Of(1), SegmentHeader.Bytes + (6 * total), bytes.AsSpan(SegmentHeader.Bytes + (4 * total), 2 * total));
        Assert.Equal(6, LogHarness.Recover(disk).Entries.Count);
    }

    /// <summary>A client may store a copy of a log in a value. Those records are valid, but not at this position.</summary>
    [Fact]
    public void A_payload_that_contains_log_records_does_not_make_a_torn_tail_look_like_corruption()
    {
        var other = new SimulatedDisk();
        using (WriteAheadLog log = LogHarness.Open(other, OneSegment))
        {
            for (int i = 1; i <= 100; i++) LogHarness.Append(log, term: 1, firstIndex: i, count: 1);
        }
        int total = (int)RecordHeader.TotalBytes(40);
        byte[] record = other.Peek(SegmentName.Of(1)).AsSpan(SegmentHeader.Bytes + (99 * total), total).ToArray();

        var disk = new SimulatedDisk();
        using (WriteAheadLog log = LogHarness.Open(disk, OneSegment))
        {
            LogHarness.Append(log, term: 1, firstIndex: 1, count: 3);
            log.Write(LogHarness.Batch(StorageUnderTest.MakeEntry(1, 4, 40), new Entry(new LogPosition(1, 5), EntryKind.Command, record)));
        }

        var random = new DeterministicRandom(1);
        disk.PowerLoss(ref random, PowerLossPolicy.KeepEverything);

        // Erases the group's first record and the beginning of the second, so that the second one's payload is searched for records.
        disk.Poke(SegmentName.Of(1), SegmentHeader.Bytes + (3 * total), new byte[total + 16]);
        LogState found = LogHarness.Recover(disk, out LogRecovery recovery);
        Assert.Equal(3, found.Entries.Count);
        Assert.True(recovery.TornBytes > total);
    }

    [Fact]
    public void A_record_of_an_abandoned_branch_is_not_accepted_even_at_its_original_position()
    {
        var disk = new SimulatedDisk();
        var abandoned = new SimulatedDisk();
        foreach ((SimulatedDisk target, long term) in (ReadOnlySpan<(SimulatedDisk, long)>)[(disk, 2), (abandoned, 1)])
        {
            using WriteAheadLog log = LogHarness.Open(target, OneSegment);
            LogHarness.Append(log, term: 1, firstIndex: 1, count: 3);
            // One group, so that the second record does not claim that the first was synced.
            log.Write(LogHarness.Batch(StorageUnderTest.MakeEntry(term, 4, 40), StorageUnderTest.MakeEntry(term, 5, 40)));
            log.Sync();
        }
        int total = (int)RecordHeader.TotalBytes(40);
        int second = SegmentHeader.Bytes + (4 * total);
        disk.Poke(SegmentName.Of(1), second, abandoned.Peek(SegmentName.Of(1)).AsSpan(second, total));
        LogState found = LogHarness.Recover(disk);
        Assert.Equal(4, found.Entries.Count);
        Assert.Equal(new LogPosition(2, 4), found.Entries[^1].Position);
    }

    [Fact]
    public void A_missing_first_or_middle_segment_is_corruption()
    {
        SimulatedDisk disk = SeveralSegments();
        for (long sequence = 1; sequence <= 3; sequence++)
        {
            SimulatedDisk copy = disk.Copy();
            copy.Delete(SegmentName.Of(sequence));
            var error = Assert.Throws<StorageDamagedException>(() => LogHarness.Recover(copy));
            Assert.Contains("missing", error.Message, StringComparison.Ordinal);
        }
    }

    [Fact]
    public void A_segment_of_another_log_or_another_sequence_number_is_corruption()
    {
        SimulatedDisk disk = SeveralSegments();
        SimulatedDisk other = SeveralSegments(term: 2);
        disk.Poke(SegmentName.Of(2), 0, other.Peek(SegmentName.Of(2)));
        Assert.Throws<StorageDamagedException>(() => LogHarness.Recover(disk));

        SimulatedDisk swapped = SeveralSegments();
        swapped.Poke(SegmentName.Of(3), 0, swapped.Peek(SegmentName.Of(2)));
        var error = Assert.Throws<StorageDamagedException>(() => LogHarness.Recover(swapped));
        Assert.Contains("does not match its header", error.Message, StringComparison.Ordinal);
    }

    /// <summary>No later record can reveal that the segment is foreign, so its header has to.</summary>
    [Fact]
    public void A_last_segment_of_another_log_is_corruption_even_if_it_holds_only_one_group()
    {
        SimulatedDisk disk = OneGroupInTheLastSegment(term: 1), other = OneGroupInTheLastSegment(term: 2);
        disk.Poke(SegmentName.Of(2), 0, other.Peek(SegmentName.Of(2)));
        Assert.Throws<StorageDamagedException>(() => LogHarness.Recover(disk));

        static SimulatedDisk OneGroupInTheLastSegment(long term)
        {
            var disk = new SimulatedDisk();
            using WriteAheadLog log = LogHarness.Open(disk);
            for (int i = 1; log.SegmentCount < 2; i++) LogHarness.Append(log, term, firstIndex: i, count: 1);
            return disk;
        }
    }

    [Fact]
    public void A_segment_truncated_in_its_durable_part_is_corruption()
    {
        SimulatedDisk disk = SeveralSegments();
        using (IDiskFile file = disk.Open(SegmentName.Of(2))) file.SetLength(1000);
        LogHarness.Recover(disk, out LogRecovery recovery);
        Assert.Equal(RecoveryReason.Damaged, recovery.Recovery);
    }

    [Fact]
    public void A_log_in_a_newer_format_is_rejected_but_not_reported_as_corrupted()
    {
        var disk = new SimulatedDisk();
        LogHarness.Open(disk).Dispose();
        byte[] header = disk.Peek(SegmentName.Of(1))[..SegmentHeader.Bytes];
        header[12] = 9;
        uint checksum = Crc32C.Compute(header.AsSpan(12));
        BitConverter.TryWriteBytes(header.AsSpan(8), checksum);
        disk.Poke(SegmentName.Of(1), 0, header);
        var error = Assert.Throws<IOException>(() => LogHarness.Recover(disk));
        Assert.Contains("format version 9", error.Message, StringComparison.Ordinal);
    }

    private static SimulatedDisk SeveralSegments(long term = 1)
    {
        var disk = new SimulatedDisk();
        using WriteAheadLog log = LogHarness.Open(disk);
        LogHarness.Append(log, term, firstIndex: 1, count: 180);
        Assert.True(log.SegmentCount >= 4);
        return disk;
    }

    /// <summary>
    /// Crashes at each operation of Open, and checks that the next Open reports the corruption and finds the same entries and vote.
    /// </summary>
    private void CrashWhileOpening(SimulatedDisk disk, HardState voted)
    {
        LogState expected = LogHarness.Recover(disk.Copy());
        var recorder = new OperationRecorder();
        SimulatedDisk watched = disk.Copy();
        watched.Faults = recorder;
        LogHarness.Recover(watched);
        int crashes = 0;
        long before = recorder.Operations[0].Ordinal;
        foreach ((DiskOperation operation, DiskFault fault) in recorder.CrashPoints())
        {
            foreach (PowerLossPolicy policy in (PowerLossPolicy[])[PowerLossPolicy.LoseEverything, PowerLossPolicy.KeepEverything, PowerLossPolicy.Shuffle])
            {
                SimulatedDisk copy = disk.Copy();
                copy.Faults = new FaultAt(operation.Ordinal - before + copy.OperationCount, fault);
                Assert.Throws<SimulatedCrashException>(() => LogHarness.Recover(copy));
                copy.Faults = null;
                var random = new DeterministicRandom((ulong)operation.Ordinal);
                copy.PowerLoss(ref random, policy);
                LogState found = LogHarness.Recover(copy, out LogRecovery recovery);
                Assert.Equal(RecoveryReason.Damaged, recovery.Recovery);
                Assert.Equal(voted, found.HardState);
                Assert.True(found.IsSameAs(expected));
                crashes++;
            }
        }

        output.WriteLine($"{crashes} crashes");
        Assert.True(crashes > 20);
    }

    private static SimulatedDisk CreateScriptedLog(ulong seed, out LogState before, out LogState after)
    {
        var disk = new SimulatedDisk();
        using (WriteAheadLog log = LogHarness.Open(disk))
        {
            var model = new LogModel(LogState.Empty);
            new LogScript(seed, entries: 300).Play(log, model);
            log.Sync();
            before = model.Current;
            Entry last = StorageUnderTest.MakeEntry(99, before.Entries[^1].Index + 1, payloadBytes: 700);
            log.Write(LogHarness.Batch(last));
            log.Sync();
            after = new LogPart(Entry: last).After(before);
        }

        LogHarness.LoseEverythingUnsynced(disk);
        Assert.True(after.IsSameAs(LogHarness.Recover(disk.Copy())));
        return disk;
    }

    private static LogRecovery Reopen(SimulatedDisk disk)
    {
        LogHarness.Recover(disk, out LogRecovery recovery);
        return recovery;
    }

    /// <summary>Writes the missing entries and ends the recovery, as happens when a leader sends them.</summary>
    private static void WriteMissingEntries(SimulatedDisk disk, LogState found, LogState intact)
    {
        using WriteAheadLog log = LogHarness.Open(disk);
        var batch = new PersistBatch { Ticket = 1 };
        long last = found.Entries.Count == 0 ? 0 : found.Entries[^1].Index;
        if (found.Entries.Count == 0 || found.Entries[0].Index != intact.Entries[0].Index)
        {
            batch.TruncateFrom = 1;
            last = 0;
        }

        Entry[] missing = [.. intact.Entries.SkipWhile(entry => entry.Index <= last && found.Entries.Any(known => known.Position == entry.Position))];
        if (batch.TruncateFrom is null && missing.Length > 0 && missing[0].Index <= last) batch.TruncateFrom = missing[0].Index;
        foreach (Entry entry in missing) batch.Add(entry);

        batch.Recovery = RecoveryReason.None;
        log.Write(batch);
        log.Sync();
    }

    /// <summary>Returns whether the offset is in a record that is too long for a bit flip to be repaired.</summary>
    private static bool IsInLongRecord(SimulatedDisk disk, string file, long offset)
    {
        bool isFound = false;
        LogInspection.Read(disk, (in LoggedRecord record) =>
        {
            bool isLong = record.Length > WriteAheadLogOptions.MendBytesMaxDefault;
            isFound |= isLong && record.File == file && offset >= record.Offset && offset < record.Offset + record.Length;
        });
        return isFound;
    }

    private static List<(string File, long Offset)> UsedBytes(SimulatedDisk disk, out long lastGroup)
    {
        var replay = new LogReplay(disk, default, new WriteAheadLogOptions());
        replay.Run(new SegmentFiles(disk, LogHarness.Tiny).List());
        lastGroup = replay.SyncedThrough.Offset;
        var used = new List<(string File, long Offset)>();
        for (int i = 0; i < replay.Segments.Count; i++)
        {
            string name = SegmentName.Of(replay.Segments[i].Sequence);
            long end = replay.End.Offset;
            if (i < replay.Segments.Count - 1)
            {
                Assert.True(SegmentHeader.TryRead(disk.Peek(SegmentName.Of(replay.Segments[i + 1].Sequence)), out SegmentHeader next));
                end = next.PreviousEnd;
            }
            for (long offset = 0; offset < end; offset++) used.Add((name, offset));
        }
        return used;
    }

    private sealed class Misdirection(long offset) : IDiskFaults
    {
        public DiskFault Before(in DiskOperation operation) =>
            operation.Kind == DiskOperationKind.Write && operation.Length < 4000 && operation.File != HardStateFile.Name
                ? new DiskFault(DiskFaultKind.Misdirected, Offset: offset)
                : default;
    }
}
