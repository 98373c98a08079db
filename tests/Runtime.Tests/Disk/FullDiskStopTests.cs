using System.Collections.Concurrent;
using System.Diagnostics;
using DEngine.Core.Persistence;
using DEngine.Protocol.Log;
using DEngine.Protocol.Primitives;
using DEngine.Runtime.Disk;
using DEngine.Storage.Wal;
using DEngine.Testing.Disk;
using DEngine.Threads;

namespace DEngine.Runtime.Tests.Disk;

/// <summary>
/// Stops the real disk thread while the write-ahead log's disk is full. The stop must finish, and the log must then hold a prefix of the
/// submitted batches (D9).
/// </summary>
public sealed class FullDiskStopTests : IDisposable
{
    private const int Large = 64 << 10;
    private static readonly TimeSpan StopMax = TimeSpan.FromSeconds(20);

    private readonly SimulatedDisk _disk = new();
    private readonly ConcurrentQueue<long> _durable = new();
    private readonly ConcurrentQueue<bool> _full = new();
    private readonly ConcurrentQueue<Exception> _failures = new();

    [Fact]
    public async Task A_stop_on_a_full_disk_writes_nothing_newer_than_the_rejected_batch()
    {
        using WriteAheadLog log = Open();
        DiskWorker<RealThreads> worker = await FilledUpAsync(log);
        worker.Submit(Batch(2, term: 2, first: 3, count: 3, Large, truncateFrom: 3));
        await TestWait.UntilAsync(() => _full.Contains(true));

        // This batch fits the rest of the open segment. Writing it would leave entries that should have been overwritten before one of a newer term.
        worker.Submit(Batch(3, term: 2, first: 6, count: 1, 10));
        StopInTime(worker);
        Assert.Empty(_failures);
        Assert.Equal([1L], _durable);
        log.Dispose();
        Assert.Equal("1:1 1:2 1:3 1:4 1:5", Read());
    }

    [Fact]
    public async Task A_stop_on_a_full_disk_is_not_fatal_when_more_batches_are_queued()
    {
        using WriteAheadLog log = Open();
        DiskWorker<RealThreads> worker = await FilledUpAsync(log);
        worker.Submit(Batch(2, term: 1, first: 6, count: 3, Large));
        await TestWait.UntilAsync(() => _full.Contains(true));
        worker.Submit(Batch(3, term: 1, first: 9, count: 1, 10));
        StopInTime(worker);
        Assert.Empty(_failures);
        log.Dispose();
        Assert.Equal("1:1 1:2 1:3 1:4 1:5", Read());
    }

    [Fact]
    public async Task A_stop_on_a_full_disk_finishes_when_later_batches_do_not_fit_either()
    {
        using WriteAheadLog log = Open();
        DiskWorker<RealThreads> worker = await FilledUpAsync(log);
        worker.Submit(Batch(2, term: 1, first: 6, count: 2, Large));
        await TestWait.UntilAsync(() => _full.Contains(true));
        worker.Submit(Batch(3, term: 1, first: 8, count: 2, Large));
        TimeSpan used = Process.GetCurrentProcess().TotalProcessorTime;
        StopInTime(worker);
        Assert.True(Process.GetCurrentProcess().TotalProcessorTime - used < StopMax / 4, "the thread spins while it stops");
        Assert.Empty(_failures);
    }

    [Fact]
    public async Task A_stop_writes_the_pending_batches_if_there_is_free_space_again()
    {
        using WriteAheadLog log = Open();
        DiskWorker<RealThreads> worker = await FilledUpAsync(log);
        worker.Submit(Batch(2, term: 1, first: 6, count: 1, Large));
        worker.Submit(Batch(3, term: 1, first: 7, count: 1, Large));
        await TestWait.UntilAsync(() => _full.Contains(true));
        _disk.CapacityBytes = long.MaxValue;
        StopInTime(worker);
        Assert.Equal(3, _durable.Last());
        log.Dispose();
        Assert.Equal("1:1 1:2 1:3 1:4 1:5 1:6 1:7", Read());
    }

    [Fact]
    public async Task A_queued_request_to_drop_old_entries_frees_space_for_an_earlier_rejected_batch()
    {
        using WriteAheadLog log = Open();
        DiskWorker<RealThreads> worker = Start(log);
        for (int i = 1; i <= 6; i++) worker.Submit(Batch(i, term: 1, first: i, count: 1, Large));
        await TestWait.UntilAsync(() => _durable.LastOrDefault() == 6);
        _disk.CapacityBytes = _disk.UsedBytes;
        worker.Submit(Batch(7, term: 1, first: 7, count: 1, Large));
        await TestWait.UntilAsync(() => _full.Contains(true));
        worker.Submit(new PersistBatch { Ticket = 8, DropBefore = 6 });
        await TestWait.UntilAsync(() => _durable.LastOrDefault() == 8);
        Assert.Equal([true, false], _full);
        StopInTime(worker);
        log.Dispose();
        Assert.Equal("1:6 1:7", Read());
    }

    public void Dispose() => _disk.Dispose();

    private static PersistBatch Batch(long ticket, long term, long first, int count, int bytes, long? truncateFrom = null)
    {
        var batch = new PersistBatch { Ticket = ticket, TruncateFrom = truncateFrom };
        for (int i = 0; i < count; i++) batch.Add(new Entry(new LogPosition(term, first + i), EntryKind.Command, new byte[bytes]));
        return batch;
    }

    private WriteAheadLog Open()
    {
        var log = new WriteAheadLog(_disk, new WriteAheadLogOptions { SegmentBytes = 2 * Large, ZeroAheadBytes = 4096 });
        log.Open(_ => { });
        return log;
    }

    private DiskWorker<RealThreads> Start(WriteAheadLog log)
    {
        var worker = new DiskWorker<RealThreads>(log, new LogWorkOptions(), "disk under test", _durable.Enqueue, _full.Enqueue, _failures.Enqueue);
        worker.Start();
        return worker;
    }

    /// <summary>Makes entries 1 to 5 of term 1 durable, and leaves almost no free space.</summary>
    private async Task<DiskWorker<RealThreads>> FilledUpAsync(WriteAheadLog log)
    {
        DiskWorker<RealThreads> worker = Start(log);
        worker.Submit(Batch(1, term: 1, first: 1, count: 5, 10));
        await TestWait.UntilAsync(() => _durable.Contains(1));
        _disk.CapacityBytes = _disk.UsedBytes;
        return worker;
    }

    private static void StopInTime(DiskWorker<RealThreads> worker) => Assert.True(Task.Run(() => worker.Stop()).Wait(StopMax), "the stop does not end");

    private string Read()
    {
        using WriteAheadLog log = new(_disk.Copy(), new WriteAheadLogOptions { SegmentBytes = 2 * Large, ZeroAheadBytes = 4096 });
        var entries = new List<LogPosition>();
        LogRecovery recovery = log.Open(entry => entries.Add(entry.Position));
        Assert.Equal("", recovery.Damage);
        return string.Join(' ', entries.Select(position => $"{position.Term}:{position.Index}"));
    }
}
