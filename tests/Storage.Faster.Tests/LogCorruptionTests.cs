using DEngine.Core.Persistence;
using DEngine.Protocol.Messages;
using DEngine.Protocol.Primitives;
using DEngine.Storage.Disk;
using DEngine.Storage.Faster.Log;
using DEngine.Storage.Tests;
using DEngine.Storage.Wal;
using DEngine.Testing;
using DEngine.Testing.Disk;
using Xunit.Abstractions;

namespace DEngine.Storage.Faster.Tests;

/// <summary>Durable data is either recovered unchanged, or the log reports corruption. There is no other outcome (D5).</summary>
public sealed class LogCorruptionTests(ITestOutputHelper output)
{
    private const string CommitFileName = "faster-log.commit";

    [Theory]
    [InlineData(2, RecoveryReason.Superseded)]
    [InlineData(1, RecoveryReason.None)]
    public void A_log_that_lacks_the_newest_incarnation_is_reported_as_a_stale_copy(uint known, RecoveryReason expected)
    {
        using var disk = new SimulatedDisk();
        FasterLogHarness.Open(disk, FasterLogHarness.Tiny with { Incarnation = 1 }).Dispose();
        using SimulatedDisk older = disk.Copy();
        FasterLogHarness.Open(disk, FasterLogHarness.Tiny with { Incarnation = 2, LifeKnown = 1 }).Dispose();
        using var log = new FasterLogStorage(older, FasterLogHarness.Tiny with { Incarnation = 3, LifeKnown = known });
        Assert.Equal(expected, log.Open(_ => { }).Recovery);
    }

    [Fact]
    public void A_stale_copy_is_still_detected_after_a_crash_at_any_point_while_opening_it()
    {
        using var image = new SimulatedDisk();
        FasterLogHarness.Open(image, FasterLogHarness.Tiny with { Incarnation = 1 }).Dispose();
        var random = new DeterministicRandom(1);
        int crashes = 0;
        for (; ; crashes++)
        {
            using SimulatedDisk disk = image.Copy();
            disk.Faults = new FaultAt(disk.OperationCount + (crashes / 8), new DiskFault(DiskFaultKind.CrashBefore));
            using (var first = new FasterLogStorage(disk, FasterLogHarness.Tiny with { Incarnation = 3, LifeKnown = 2 }))
            {
                if (Record.Exception(() => first.Open(_ => { })) is null) break;
            }

            disk.Faults = null;
            if (crashes % 8 == 0) disk.ProcessCrash();
            else disk.PowerLoss(ref random, PowerLossPolicy.Shuffle);
            using var next = new FasterLogStorage(disk, FasterLogHarness.Tiny with { Incarnation = 4, LifeKnown = 2 });
            Assert.Equal((crashes, RecoveryReason.Superseded), (crashes, next.Open(_ => { }).Recovery));
        }

        Assert.True(crashes >= 3 * 8, $"only {crashes} crashes");
    }

    [Fact]
    public void A_flipped_bit_anywhere_is_detected_or_harmless()
    {
        SimulatedDisk disk = FasterLogHarness.MakeDisk(out LogState expected);
        int reported = 0, harmless = 0;
        foreach (string file in disk.List())
        {
            long length = disk.Peek(file).Length;
            for (long offset = 0; offset < length; offset += 13)
            {
                SimulatedDisk corrupted = disk.Copy();
                corrupted.FlipBit(file, offset, (int)(offset % 8));
                bool isReported = IsReported(corrupted, expected);
                Assert.False(isReported && file == CommitFileName, "each commit is there twice");
                if (isReported) reported++;
                else harmless++;
            }
        }
        output.WriteLine($"{reported} flips were told, {harmless} did not matter: fill, records that were dropped, the other copy of a commit");
        Assert.True(reported > 100 && harmless > 100);
    }

    [Fact]
    public void Zeroed_pages_of_durable_data_are_detected_or_harmless()
    {
        SimulatedDisk disk = FasterLogHarness.MakeDisk(out LogState expected);
        int reported = 0;
        foreach (string file in disk.List())
        {
            byte[] bytes = disk.Peek(file);
            for (int offset = 0; offset < bytes.Length; offset += 4096)
            {
                SimulatedDisk corrupted = disk.Copy();
                corrupted.Poke(file, offset, new byte[Math.Min(4096, bytes.Length - offset)]);
                if (IsReported(corrupted, expected)) reported++;
            }
        }
        Assert.True(reported > 0);
    }

    [Fact]
    public void A_missing_file_is_detected_and_a_truncated_file_is_detected_or_harmless()
    {
        SimulatedDisk disk = FasterLogHarness.MakeDisk(out LogState expected);
        foreach (string file in disk.List())
        {
            SimulatedDisk without = disk.Copy();
            without.Delete(file);
            Assert.True(IsReported(without, expected), file);
            int length = disk.Peek(file).Length;
            for (int cut = 0; cut < length; cut += 1000)
            {
                SimulatedDisk corrupted = disk.Copy();
                using (IDiskFile opened = corrupted.Open(file)) opened.SetLength(cut);
                IsReported(corrupted, expected);
            }
        }
    }

    /// <summary>As with the write-ahead log (D10), a directory that lacks some of its files is never accepted as complete.</summary>
    [Fact]
    public void Any_set_of_missing_files_is_detected_unless_all_files_are_missing()
    {
        SimulatedDisk disk = FasterLogHarness.MakeDisk(out LogState expected);
        string[] files = [.. disk.List()];
        var random = new DeterministicRandom(3);
        Assert.InRange(files.Length, 3, 60);
        for (int sample = 0; sample < 300; sample++)
        {
            long kept = random.Next((1L << files.Length) - 1);
            if (kept == 0) continue;
            SimulatedDisk without = disk.Copy();
            for (int file = 0; file < files.Length; file++)
            {
                if ((kept >> file & 1) == 0) without.Delete(files[file]);
            }

            Assert.True(IsReported(without, expected), $"{kept:x}");
        }
    }

    [Fact]
    public void A_log_that_is_rejected_as_corrupted_is_not_changed_on_disk()
    {
        SimulatedDisk disk = FasterLogHarness.MakeDisk(out _);
        string segment = disk.List().Last(name => name != CommitFileName);
        disk.FlipBit(segment, 100, 1);
        byte[][] before = [.. disk.List().Select(disk.Peek)];
        string message = Assert.Throws<StorageDamagedException>(() => FasterLogHarness.Recover(disk)).Message;
        Assert.Contains("Its log has not been changed", message, StringComparison.Ordinal);
        Assert.Equal(before, disk.List().Select(disk.Peek));
    }

    /// <summary>Simulates a power loss by copying a real directory while the log is open, and zeroing or truncating the unsynced tail.</summary>
    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void Synced_entries_are_recovered_when_the_unsynced_pages_of_a_real_directory_are_lost(bool isCut)
    {
        using var directory = new TemporaryDirectory();
        using var copy = new TemporaryDirectory();
        using (var disk = new RealDisk(directory.Path))
        using (FasterLogStorage log = FasterLogHarness.Open(disk))
        {
            log.Write(FasterLogHarness.Batch(term: 1, first: 1, count: 30, payloadBytes: 200));
            log.Sync();
            var synced = disk.List().ToDictionary(name => name, name => new FileInfo(Path.Combine(directory.Path, name)).Length);
            // This is more than fits in memory, so FASTER has to write pages that no commit covers.
            log.Write(FasterLogHarness.Batch(term: 1, first: 31, count: 200, payloadBytes: 200));
            foreach (string name in disk.List())
            {
                string target = Path.Combine(copy.Path, name);
                File.Copy(Path.Combine(directory.Path, name), target);
                using FileStream file = File.OpenWrite(target);
                long kept = synced.GetValueOrDefault(name);
                long length = file.Length;
                file.SetLength(kept);
                if (!isCut) file.SetLength(length);
            }
        }
        using var left = new RealDisk(copy.Path);
        Assert.Equal(30, FasterLogHarness.Recover(left).Entries.Count);
    }

    [Fact]
    public void A_directory_with_a_write_ahead_log_is_rejected()
    {
        var disk = new SimulatedDisk();
        using (var wal = new WriteAheadLog(disk)) wal.Open(_ => { });
        IReadOnlyList<string> before = disk.List();
        string message = Assert.Throws<IOException>(() => FasterLogHarness.Recover(disk)).Message;
        Assert.Contains("write-ahead log", message, StringComparison.Ordinal);
        Assert.Equal(before, disk.List());
        Assert.False(FasterLogStorage.IsIn(disk));
        Assert.True(WriteAheadLog.IsIn(disk));
    }

    /// <summary>Returns true if recovery reports corruption, and false if it finds all durable data. Any other outcome fails the test.</summary>
    private static bool IsReported(SimulatedDisk disk, LogState expected)
    {
        try
        {
            LogState found = FasterLogHarness.Recover(disk);
            Assert.True(expected.IsSameAs(found), $"expected {expected}, found {found}");
            return false;
        }
        catch (StorageDamagedException)
        {
            return true;
        }
    }
}
