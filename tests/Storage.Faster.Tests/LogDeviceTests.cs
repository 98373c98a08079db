using DEngine.Core.Persistence;
using DEngine.Protocol.Primitives;
using DEngine.Storage.Faster.Log;
using DEngine.Storage.Tests;
using DEngine.Testing;
using DEngine.Testing.Disk;

namespace DEngine.Storage.Faster.Tests;

/// <summary>Tests the FASTER log on disks that fail or are full.</summary>
public sealed class LogDeviceTests
{
    [Fact]
    public void After_a_device_error_at_any_operation_the_log_rejects_further_use_and_synced_data_is_recovered()
    {
        var script = new LogScript(seed: 7, entries: 120);
        var recorder = new OperationRecorder();
        using (FasterLogStorage log = FasterLogHarness.Open(new SimulatedDisk(recorder))) script.Play(log, new LogModel(LogState.Empty));
        var random = new DeterministicRandom(3);
        foreach (DiskOperation operation in recorder.Operations)
        {
            var disk = new SimulatedDisk(new FaultAt(operation.Ordinal, new DiskFault(DiskFaultKind.IoError)));
            var model = new LogModel(LogState.Empty);
            using var log = new FasterLogStorage(disk, FasterLogHarness.Tiny);
            bool isOpen = false;
            Assert.ThrowsAny<IOException>(() =>
            {
                log.Open(_ => { });
                isOpen = true;
                script.Play(log, model);
            });
            if (isOpen)
            {
                Assert.Throws<IOException>(log.Sync);
                Assert.Throws<IOException>(() => log.Write(FasterLogHarness.Batch(1, 1, 1, 10)));
            }
            disk.PowerLoss(ref random, PowerLossPolicy.Shuffle);
            model.Find(FasterLogHarness.Recover(disk));
        }
    }

    [Fact]
    public void A_full_disk_rejects_a_batch_before_writing_any_of_it_and_accepts_writes_after_space_is_freed()
    {
        var disk = new SimulatedDisk { CapacityBytes = 60_000 };
        using (FasterLogStorage log = FasterLogHarness.Open(disk))
        {
            long next = 1;
            Assert.Throws<DiskFullException>(() =>
            {
                for (; next < 1000; next++)
                {
                    log.Write(FasterLogHarness.Batch(1, next, 1, 500));
                    log.Sync();
                }
            });
            Assert.True(next > 20, $"{next}");
            log.Sync();
            Assert.Throws<DiskFullException>(() => log.Write(FasterLogHarness.Batch(1, next, 1, 500)));

            log.Write(new PersistBatch { Ticket = 1, DropBefore = next - 5 });
            log.Sync();
            log.Write(FasterLogHarness.Batch(1, next, 3, 500));
            log.Sync();
            Assert.Equal(next + 2, FasterLogHarness.Recover(disk.Copy()).Entries[^1].Index);
        }
    }

    [Theory]
    [InlineData(270_000)]
    [InlineData(1 << 20)]
    public void Large_entries_have_little_storage_overhead(int bytes)
    {
        var disk = new SimulatedDisk { CapacityBytes = 100 << 20 };
        using FasterLogStorage log = FasterLogHarness.Open(disk, new FasterLogOptions());
        log.Write(FasterLogHarness.Batch(1, 1, 30, bytes));
        log.Sync();
        Assert.InRange(disk.UsedBytes / (30.0 * bytes), 1, 1.07);
        Assert.Equal(disk.FreeBytes, ((ILogStorage)log).FreeBytes);
    }

    [Fact]
    public void A_batch_is_rejected_if_it_would_fit_only_without_page_padding()
    {
        var disk = new SimulatedDisk { CapacityBytes = 1_000_000 };
        using FasterLogStorage log = FasterLogHarness.Open(disk);
        Assert.Throws<DiskFullException>(() => log.Write(FasterLogHarness.Batch(1, 1, 1000, 800)));
    }

    [Fact]
    public void Dropping_a_log_prefix_frees_space_by_deleting_files()
    {
        var disk = new SimulatedDisk();
        using FasterLogStorage log = FasterLogHarness.Open(disk);
        for (long next = 1; next <= 300; next++)
        {
            log.Write(FasterLogHarness.Batch(1, next, 1, 500));
            if (next % 50 == 0) log.Write(new PersistBatch { Ticket = 1, DropBefore = next - 10 });
            log.Sync();
        }
        Assert.True(disk.List().Count <= 6, string.Join(", ", disk.List()));
    }
}
