using System.Collections.Concurrent;
using DEngine.Core.Log;
using DEngine.Core.Persistence;
using DEngine.Protocol.Log;
using DEngine.Protocol.Messages;
using DEngine.Protocol.Primitives;
using DEngine.Runtime.Disk;
using DEngine.Storage.Disk;
using DEngine.Storage.Wal;
using DEngine.Threads;

namespace DEngine.Runtime.Tests.Disk;

/// <summary>
/// Tests a memory-first log, which acknowledges writes before it syncs them. The log runs on real threads, over a device whose first sync of
/// entries hangs.
/// </summary>
public sealed class BackgroundSyncTests : IDisposable
{
    private const int BufferedEntriesMax = 10;

    private static readonly WriteAheadLogOptions Options = new() { AcknowledgesUnsynced = true, BootId = 1, SegmentBytes = 64 << 10 };

    private readonly HangingDisk _disk = new();
    private readonly WriteAheadLog _log;
    private readonly DiskWorker<RealThreads> _worker;
    private readonly ConcurrentQueue<Exception> _failures = new();
    private long _acknowledged;

    public BackgroundSyncTests()
    {
        _log = new WriteAheadLog(_disk, Options);
        _log.Open(_ => { });
        _disk.HangNextSync();
        _worker = new DiskWorker<RealThreads>(
            _log, new LogWorkOptions { Flush = new FlushLimits(1, TimeSpan.FromHours(1), BufferedEntriesMax) }, "disk under test",
            ticket => Volatile.Write(ref _acknowledged, ticket), _ => { }, _failures.Enqueue, syncThreadName: "sync under test");
        _worker.Start();
    }

    [Fact]
    public async Task Writes_are_acknowledged_while_a_sync_hangs_and_are_synced_after_it()
    {
        await HangAsync();
        for (int ticket = 2; ticket < BufferedEntriesMax; ticket++) _worker.Submit(Put(ticket));
        await TestWait.UntilAsync(() => Volatile.Read(ref _acknowledged) == BufferedEntriesMax - 1);
        Assert.Equal((BufferedEntriesMax - 1, 0), (_worker.BufferedEntries, _worker.Syncs));

        _disk.EndSync(fails: false);
        await TestWait.UntilAsync(() => _worker.BufferedEntries == 0);
        Assert.Empty(_failures);
    }

    [Fact]
    public async Task No_write_is_acknowledged_while_an_entry_older_than_the_interval_is_not_synced()
    {
        TimeSpan interval = TimeSpan.FromMilliseconds(20);
        var thread = new SyncThread("sync under test", () => { });
        var work = new LogWork(_log, new LogWorkOptions { Flush = new FlushLimits(1, interval, BufferedEntriesMax) }, TimeSpan.Zero) { SyncThread = thread };
        work.Add(Put(1));
        Assert.Equal(1, work.Step(TimeSpan.Zero).Ticket);
        work.Step(TimeSpan.Zero);
        await _disk.Hangs.WaitAsync(TestWait.Long);
        work.Add(Put(2));
        Assert.Equal(2, work.Step(interval / 2).Ticket);

        work.Add(Put(3));
        LogStep late = default;
        var writer = new Thread(() => late = work.Step(interval));
        writer.Start();
        await TestWait.UntilAsync(() => writer.ThreadState != ThreadState.Running);
        _disk.EndSync(fails: false);
        writer.Join();
        thread.Stop();
        Assert.Equal((0, true), (late.Ticket, late.Synced));
    }

    /// <summary>
    /// Linux reports a failed sync only once, and the test's disk does the same. A later sync on the log's own thread would therefore succeed,
    /// and must not hide the failure.
    /// </summary>
    [Theory]
    [InlineData("nothing")]
    [InlineData("a vote")]
    [InlineData("too many entries")]
    public async Task A_failed_sync_stops_the_log_and_the_next_startup_detects_it(string meanwhile)
    {
        await HangAsync();
        PersistBatch? behind = meanwhile switch
        {
            "a vote" => new PersistBatch { Ticket = 2, HardState = new HardState(2, new NodeId(3)) },
            "too many entries" => Put(2, count: BufferedEntriesMax),
            _ => null,
        };
        _disk.Writer = null;
        if (behind is not null) _worker.Submit(behind);
        await TestWait.UntilAsync(() => behind is null || _disk.Writer is { ThreadState: ThreadState.Background | ThreadState.WaitSleepJoin });
        _disk.EndSync(fails: true);
        await TestWait.UntilAsync(() => !_failures.IsEmpty);
        _worker.Stop();
        _log.Dispose();

        Assert.Equal((HangingDisk.Failure, 1), (Assert.Single(_failures).Message, _acknowledged));
        using var again = new WriteAheadLog(_disk, Options);
        Assert.NotEqual(RecoveryReason.None, again.Open(_ => { }).Recovery);
    }

    /// <summary>The sync thread does not wait for the log thread to check on it.</summary>
    [Fact]
    public async Task A_sync_may_end_at_any_moment()
    {
        _disk.EndSync(fails: false);
        for (int ticket = 1; ticket <= 3000 && _failures.IsEmpty; ticket++)
        {
            _worker.Submit(Put(ticket));
            Assert.True(SpinWait.SpinUntil(() => Volatile.Read(ref _acknowledged) == ticket || !_failures.IsEmpty, TestWait.Long));
        }

        await TestWait.UntilAsync(() => _worker.BufferedEntries == 0 || !_failures.IsEmpty);
        Assert.Empty(_failures);
    }

    public void Dispose()
    {
        _disk.EndSync(fails: false);
        _worker.Stop();
        _log.Dispose();
        _disk.Dispose();
    }

    private static PersistBatch Put(long ticket, int count = 1)
    {
        var batch = new PersistBatch { Ticket = ticket };
        for (int i = 0; i < count; i++) batch.Add(new Entry(new LogPosition(1, ticket + i), EntryKind.Command, new byte[10]));
        return batch;
    }

    private async Task HangAsync()
    {
        _worker.Submit(Put(1));
        await _disk.Hangs.WaitAsync(TestWait.Long);
    }

    private sealed class HangingDisk : IDisk
    {
        public const string Failure = "the device has failed";

        private readonly MemoryDisk _disk = new();
        private readonly TaskCompletionSource _hangs = new(TaskCreationOptions.RunContinuationsAsynchronously);
        private readonly TaskCompletionSource<bool> _fails = new();
        private int _isArmed;

        /// <summary>The thread of the last write.</summary>
        public Thread? Writer { get; set; }

        public Task Hangs => _hangs.Task;

        public long FreeBytes => _disk.FreeBytes;

        public void HangNextSync() => _isArmed = 1;

        public void EndSync(bool fails) => _fails.TrySetResult(fails);

        public IDiskFile Create(string name) => new File(_disk.Create(name), this);

        public IDiskFile Open(string name) => new File(_disk.Open(name), this);

        public bool Exists(string name) => _disk.Exists(name);

        public void Rename(string oldName, string newName) => _disk.Rename(oldName, newName);

        public void Delete(string name) => _disk.Delete(name);

        public IReadOnlyList<string> List() => _disk.List();

        public void SyncDirectory() => _disk.SyncDirectory();

        public void Dispose() => _disk.Dispose();

        private sealed class File(IDiskFile file, HangingDisk disk) : IDiskFile
        {
            public long Length => file.Length;

            public int Read(long offset, Span<byte> buffer) => file.Read(offset, buffer);

            public void Write(long offset, ReadOnlySpan<byte> bytes)
            {
                file.Write(offset, bytes);
                disk.Writer = Thread.CurrentThread;
            }

            public void SetLength(long length) => file.SetLength(length);

            public void Sync()
            {
                if (Interlocked.Exchange(ref disk._isArmed, 0) == 0) return;
                disk._hangs.SetResult();
                if (disk._fails.Task.Result) throw new IOException(Failure);
            }

            public void Dispose() => file.Dispose();
        }
    }
}
