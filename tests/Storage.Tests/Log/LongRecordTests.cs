using DEngine.Core.Persistence;
using DEngine.Core.Scrub;
using DEngine.Protocol.Log;
using DEngine.Protocol.Messages;
using DEngine.Protocol.Primitives;
using DEngine.Storage.Disk;
using DEngine.Storage.Tests.Wal.Replay;
using DEngine.Storage.Wal;
using DEngine.Storage.Wal.Format;
using DEngine.Testing.Disk;

namespace DEngine.Storage.Tests.Wal;

/// <summary>
/// The longer a record is, the more likely its checksum makes garbage look like one flipped bit: for 1 MiB, in one of 512 cases. Long records are
/// therefore treated as lost, and never repaired (D5). These tests construct such garbage instead of trying 512 times.
/// </summary>
public sealed class LongRecordTests
{
    private const int EntryIndex = 2;

    [Theory]
    [InlineData(5000)]
    [InlineData(64 << 10)]
    [InlineData(1 << 20)]
    public void Garbage_in_a_long_record_is_never_repaired_as_one_flipped_bit(int payloadBytes)
    {
        for (int seed = 1; seed <= 10; seed++)
        {
            using var directory = new TemporaryDirectory();
            Corrupt(directory, payloadBytes, seed);
            using var disk = new RealDisk(directory.Path);
            using var log = new WriteAheadLog(disk);
            var entries = new List<Entry>();
            LogRecovery found = log.Open(entries.Add);
            Assert.Equal((RecoveryReason.Damaged, 0, 1), (found.Recovery, found.Repairs, entries.Count));
            Assert.Equal([3L, 4L, 5L], found.EntriesAfterGap!.Select(entry => entry.Index));
        }
    }

    [Fact]
    public void The_scrub_does_not_repair_a_long_record_either()
    {
        var disk = new SimulatedDisk();
        using WriteAheadLog log = LogHarness.Open(disk, new WriteAheadLogOptions { SegmentBytes = 64 << 10, ZeroAheadBytes = 4096 });
        LogHarness.Append(log, term: 1, firstIndex: 1, count: 1);
        LogHarness.Append(log, term: 1, firstIndex: EntryIndex, count: 1, payloadBytes: 6000);
        LogHarness.Append(log, term: 1, firstIndex: 3, count: 2);
        long offset = SegmentHeader.Bytes + RecordHeader.TotalBytes(40);
        byte[] before = disk.Peek(SegmentName.Of(1));
        byte[] after = Imitate(before, offset, RecordHeader.TotalBytes(6000), seed: 3);
        for (int at = 0; at < before.Length; at++)
        {
            for (int bit = 0; bit < 8; bit++)
            {
                if (((before[at] ^ after[at]) >> bit & 1) != 0) disk.FlipBit(SegmentName.Of(1), at, bit);
            }
        }

        ScrubStep found = default;
        for (int steps = 0; steps < 20 && found.Damage is null or ""; steps++) found = log.Scrub(1 << 20);
        Assert.Equal("", found.Repaired);
        Assert.Contains($"offset {offset}", found.Damage, StringComparison.Ordinal);
    }

    /// <summary>
    /// Two corruptions that each look like the same flipped bit leave the checksum correct, as any garbage does in one of 2^32 cases. That is a limit
    /// of checksums, and the simulator does not generate it. With any other bit, the record is lost.
    /// </summary>
    [Theory]
    [InlineData(0, RecoveryReason.None)]
    [InlineData(1, RecoveryReason.Damaged)]
    [InlineData(800, RecoveryReason.Damaged)]
    public void A_long_record_that_is_corrupted_twice_is_lost_unless_its_checksum_is_correct_again(int bitsApart, RecoveryReason recovery)
    {
        using var disk = new SimulatedDisk();
        using (WriteAheadLog log = LogHarness.Open(disk, LogCorruptor.OneSegment))
        {
            LogHarness.Append(log, term: 1, firstIndex: 1, count: 1, payloadBytes: 6000);
            LogHarness.Append(log, term: 1, firstIndex: 2, count: 1);
        }

        (string file, long offset, long length) = LogCorruptor.Find(disk, 1);
        byte[] covered = disk.Peek(file)[((int)offset + sizeof(uint))..(int)(offset + length)];
        var random = new DeterministicRandom(5);
        ImitatedFlip.Apply(covered, 100, 512, 8 * 5000, ref random);
        ImitatedFlip.Apply(covered, 1000, 512, (8 * 5000) + bitsApart, ref random);
        disk.Poke(file, offset + sizeof(uint), covered);
        LogRecovery found = LogCorruptor.Reopen(disk, out _);
        Assert.Equal((recovery, 0), (found.Recovery, found.Repairs));
    }

    /// <summary>Checks that the constructed garbage does look like a flipped bit, so that it would be "repaired" without the size limit.</summary>
    [Fact]
    public void The_garbage_looks_like_one_flipped_bit()
    {
        var random = new DeterministicRandom(5);
        byte[] sound = new byte[3000];
        for (int i = 0; i < sound.Length; i++) sound[i] = (byte)random.Next(256);
        byte[] corrupted = [.. sound];
        ImitatedFlip.Apply(corrupted, 1000, 512, 77, ref random);
        Assert.Equal(77, FlippedBit.Find(sound.Length, Crc32C.Compute(sound) ^ Crc32C.Compute(corrupted)));
        Assert.InRange(sound.Zip(corrupted).Count(pair => pair.First != pair.Second), 400, 512);
    }

    private static void Corrupt(TemporaryDirectory directory, int payloadBytes, int seed)
    {
        using (var disk = new RealDisk(directory.Path))
        {
            using WriteAheadLog log = LogHarness.Open(disk, new WriteAheadLogOptions());
            LogHarness.Append(log, term: 1, firstIndex: 1, count: 1);
            LogHarness.Append(log, term: 1, firstIndex: EntryIndex, count: 1, payloadBytes: payloadBytes);
            for (int index = 3; index <= 5; index++) LogHarness.Append(log, term: 1, firstIndex: index, count: 1);
            log.Finish();
        }

        string file = Path.Combine(directory.Path, SegmentName.Of(1));
        long offset = SegmentHeader.Bytes + RecordHeader.TotalBytes(40);
        File.WriteAllBytes(file, Imitate(File.ReadAllBytes(file), offset, RecordHeader.TotalBytes(payloadBytes), seed));
    }

    /// <summary>Replaces a sector of a record with garbage that looks like one flipped bit in its payload.</summary>
    private static byte[] Imitate(byte[] segment, long offset, long total, int seed)
    {
        byte[] corrupted = [.. segment];
        var random = new DeterministicRandom((ulong)seed);
        const int Checksum = sizeof(uint);
        int from = (int)random.Between(RecordHeader.Bytes, total - 600);
        ImitatedFlip.Apply(corrupted.AsSpan((int)offset + Checksum, (int)total - Checksum), from, 512, 8 * (total - 20), ref random);
        return corrupted;
    }
}
