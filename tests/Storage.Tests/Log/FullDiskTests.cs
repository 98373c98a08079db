using DEngine.Core.Persistence;
using DEngine.Protocol.Primitives;
using DEngine.Storage.Wal;
using DEngine.Storage.Wal.Format;
using DEngine.Testing;
using DEngine.Testing.Disk;
using Xunit.Abstractions;

namespace DEngine.Storage.Tests.Wal;

/// <summary>A full disk rejects one batch and has no other effect (DESIGN §5 rule 5, BUGS D17).</summary>
public sealed class FullDiskTests(ITestOutputHelper output)
{
    private static readonly DiskOperationKind[] Extending = [DiskOperationKind.Create, DiskOperationKind.Write, DiskOperationKind.Rename];

    [Theory]
    [InlineData(1, 0)]
    [InlineData(1, 100)]
    [InlineData(2, 1_000_000)]
    public void A_rejected_batch_leaves_no_trace_and_succeeds_when_retried(ulong seed, int keptBytes)
    {
        var script = new LogScript(seed, entries: 150);
        int rejections = 0;
        foreach (DiskOperation operation in Operations(script))
        {
            if (!Extending.Contains(operation.Kind) || IsInPlace(operation)) continue;
            var disk = new SimulatedDisk(new FaultAt(operation.Ordinal, new DiskFault(DiskFaultKind.Full, KeptBytes: keptBytes)));
            var model = new LogModel(LogState.Empty);
            using WriteAheadLog? log = TryOpen(disk);
            if (log is null) continue;
            for (int i = 0; i < script.Steps.Count; i++) rejections += PlayThroughRejection(script.Steps[i], i, log, model, disk);
            LogHarness.LoseEverythingUnsynced(disk);
            model.Find(LogHarness.Recover(disk));
        }
        output.WriteLine($"{rejections} refused batches");
        Assert.True(rejections > 50);
    }

    [Fact]
    public void A_disk_that_stays_full_keeps_rejecting_writes_and_keeps_acknowledged_data()
    {
        var script = new LogScript(seed: 5, entries: 120);
        int rejections = 0;
        foreach (DiskOperation operation in Operations(script))
        {
            if (operation.Kind != DiskOperationKind.Write || IsInPlace(operation)) continue;
            var disk = new SimulatedDisk(new FaultFrom(operation.Ordinal, new DiskFault(DiskFaultKind.Full, KeptBytes: 300), Extending));
            var model = new LogModel(LogState.Empty);
            using WriteAheadLog? log = TryOpen(disk);
            if (log is null) continue;
            for (int i = 0; i < script.Steps.Count; i++)
            {
                int states = model.States.Count;
                try
                {
                    LogScript.Play(script.Steps[i], i, log, model);
                }
                catch (DiskFullException)
                {
                    rejections++;
                    model.TakeBack(states);
                    Assert.Throws<DiskFullException>(() => LogScript.Play(script.Steps[i], i, log, new LogModel(model.Current)));
                    log.Sync();
                    model.Synced();
                    disk.Faults = null;
                    LogScript.Play(script.Steps[i], i, log, model);
                }
            }
            LogHarness.LoseEverythingUnsynced(disk);
            model.Find(LogHarness.Recover(disk));
        }
        output.WriteLine($"{rejections} refused batches");
        Assert.True(rejections > 50);
    }

    [Fact]
    public void Writes_fail_when_the_disk_capacity_runs_out_and_succeed_when_it_is_raised()
    {
        var disk = new SimulatedDisk { CapacityBytes = 3 * 4096 };
        using WriteAheadLog log = LogHarness.Open(disk);
        long index = 0;
        Action fill = () =>
        {
            while (index < 1000) LogHarness.Append(log, term: 1, firstIndex: ++index, count: 1, payloadBytes: 200);
        };
        Assert.Throws<DiskFullException>(fill);
        Assert.True(index > 20);
        disk.CapacityBytes = long.MaxValue;
        LogHarness.Append(log, term: 1, firstIndex: index, count: 20, payloadBytes: 200);
        LogHarness.LoseEverythingUnsynced(disk);
        Assert.Equal(index + 19, LogHarness.Recover(disk).Entries.Count);
    }

    /// <summary>
    /// The caller of Finish has to know that the shutdown record is missing, because a torn part of it may be on the disk (seed 4649).
    /// </summary>
    [Fact]
    public void Finish_on_a_full_disk_throws_and_loses_no_entries()
    {
        var disk = new SimulatedDisk();
        using (WriteAheadLog log = LogHarness.Open(disk))
        {
            LogHarness.Append(log, term: 1, firstIndex: 1, count: 20);
            disk.Faults = new FaultFrom(0, new DiskFault(DiskFaultKind.Full, KeptBytes: 16), DiskOperationKind.Write);
            Assert.Throws<DiskFullException>(log.Finish);
            disk.Faults = null;
        }

        Assert.Equal(20, LogHarness.Recover(disk).Entries.Count);
    }

    [Fact]
    public void A_write_can_use_the_space_of_segments_that_wait_to_be_recycled()
    {
        using var disk = new SimulatedDisk();
        using (WriteAheadLog log = LogHarness.Open(disk, LogHarness.Tiny with { RecycledSegmentsMax = 4 }))
        {
            LogHarness.Append(log, term: 1, firstIndex: 1, count: 150);
            log.DropBefore(150);
            disk.CapacityBytes = disk.UsedBytes;
            LogHarness.Append(log, term: 1, firstIndex: 151, count: 1, payloadBytes: 6000);
        }

        Assert.Equal([150L, 151L], LogHarness.Recover(disk).Entries.Select(entry => entry.Index));
    }

    [Theory]
    [InlineData(0, DiskOperationKind.Write)]
    [InlineData(0, DiskOperationKind.Rename)]
    [InlineData(1, DiskOperationKind.Write)]
    [InlineData(1, DiskOperationKind.Rename)]
    public void A_segment_that_cannot_be_created_leaves_the_files_unchanged_and_is_created_later(int spares, DiskOperationKind rejected)
    {
        using var disk = new SimulatedDisk();
        var files = new SegmentFiles(disk, LogHarness.Tiny with { RecycledSegmentsMax = spares });
        var header = new SegmentHeader(1, 1, default, 0, 0, default, IsRecycled: false);
        files.Create(header).Dispose();
        files.Drop([1]);
        IReadOnlyList<string> before = disk.Shown();
        disk.Faults = new FaultFrom(0, new DiskFault(DiskFaultKind.Full), rejected);
        Assert.Throws<DiskFullException>(() => files.Create(header with { Sequence = 2 }));
        Assert.Equal(before, disk.Shown());
        disk.Faults = null;
        using OpenSegment made = files.Create(header with { Sequence = 2 });
        Assert.Equal(spares > 0, made.Header.IsRecycled);
    }

    [Fact]
    public void A_drop_with_nothing_to_drop_changes_nothing_on_the_disk()
    {
        using var disk = new SimulatedDisk();
        using WriteAheadLog log = LogHarness.Open(disk);
        LogHarness.Append(log, term: 1, firstIndex: 1, count: 150);
        log.DropBefore(100);
        log.Sync();
        var recorder = new OperationRecorder();
        disk.Faults = recorder;
        log.DropBefore(100);
        log.DropBefore(50);
        Assert.DoesNotContain(recorder.Operations, operation => operation.IsMutation);
    }

    [Theory]
    [InlineData(0, false)]
    [InlineData(4000, false)]
    [InlineData(20_000, true)]
    public void A_drop_needs_no_free_space_and_frees_the_open_segment_if_the_next_segment_fits(int free, bool isGivenBack)
    {
        using var disk = new SimulatedDisk();
        using (WriteAheadLog log = LogHarness.Open(disk, LogHarness.Tiny with { SegmentBytes = 1 << 16 }))
        {
            LogHarness.Append(log, term: 1, firstIndex: 1, count: 200);
            disk.CapacityBytes = disk.UsedBytes + free;
            log.DropBefore(201);
            Assert.Equal(isGivenBack, disk.FreeBytes > free);
        }

        LogHarness.LoseEverythingUnsynced(disk);
        Assert.Empty(LogHarness.Recover(disk).Entries);
    }

    private static WriteAheadLog? TryOpen(SimulatedDisk disk)
    {
        try
        {
            return LogHarness.Open(disk);
        }
        catch (DiskFullException)
        {
            Assert.False(disk.Exists(SegmentName.Of(1)));
            return null;
        }
    }

    /// <summary>Plays a step. If it is rejected, checks that a crash at that moment recovers none of the batch, and then retries the step.</summary>
    private static int PlayThroughRejection(LogStep step, int number, WriteAheadLog log, LogModel model, SimulatedDisk disk)
    {
        int states = model.States.Count;
        try
        {
            LogScript.Play(step, number, log, model);
            return 0;
        }
        catch (DiskFullException)
        {
            model.TakeBack(states);
            SimulatedDisk copy = disk.Copy();
            var random = new DeterministicRandom((ulong)number);
            copy.PowerLoss(ref random, PowerLossPolicy.KeepEverything);
            Assert.True(model.Current.IsSameAs(LogHarness.Recover(copy)), "nothing of the refused batch counts");
            LogScript.Play(step, number, log, model);
            return 1;
        }
    }

    /// <summary>Once the hard-state file exists, it is overwritten in place.</summary>
    private static bool IsInPlace(in DiskOperation operation) =>
        operation.Kind == DiskOperationKind.Write && operation.File == HardStateFile.Name && operation.Ordinal >= FaultFrom.HardStateFileExistsFrom;

    private static List<DiskOperation> Operations(LogScript script)
    {
        var recorder = new OperationRecorder();
        using WriteAheadLog log = LogHarness.Open(new SimulatedDisk(recorder));
        script.Play(log, new LogModel(LogState.Empty));
        return recorder.Operations;
    }
}
