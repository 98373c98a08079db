using DEngine.Core.Persistence;
using DEngine.Core.Scrub;
using DEngine.Protocol.Log;
using DEngine.Protocol.Primitives;
using DEngine.Runtime.Disk;
using DEngine.Runtime.Tests.Threads;

namespace DEngine.Runtime.Tests.Disk;

/// <summary>Runs the disk worker on the test's own thread, to check what it reports and how long it intends to wait.</summary>
public sealed class DiskReportsTests : IDisposable
{
    private static readonly TimeSpan Minute = TimeSpan.FromMinutes(1);

    private readonly ScriptedLog _log = new();
    private readonly List<string> _reported = [];

    [Fact]
    public void A_write_is_reported_with_its_sync_and_free_space_is_reported_only_when_it_changes()
    {
        ScriptedThreads.Script script = ScriptedThreads.Begin();
        DiskWorker<ScriptedThreads> worker = Create(new LogWorkOptions());
        _log.Free = 1L << 40;
        worker.Submit(new PersistBatch { Ticket = 1 });
        script.Meanwhile.Enqueue(() => worker.Submit(new PersistBatch { Ticket = 2 }));
        script.Meanwhile.Enqueue(() => worker.Stop(committed: 9));
        worker.Run();
        Assert.Equal([$"room {1L << 40}", "synced", "durable 1", "synced", "durable 2"], _reported);
        Assert.Equal(["write 1", "sync", "write 2", "sync", "write 0", "stop"], _log.Calls);
        Assert.Equal((2L, 9L), (worker.Syncs, _log.Committed));
    }

    [Theory]
    [InlineData(10, 20, 10)]
    [InlineData(20, 10, 10)]
    [InlineData(20, 0, 20)]
    public void The_worker_sleeps_until_the_earlier_of_the_next_sync_and_the_next_scrub(int syncMinutes, int scrubMinutes, int expected)
    {
        ScriptedThreads.Script script = ScriptedThreads.Begin();
        DiskWorker<ScriptedThreads> worker = Create(new LogWorkOptions
        {
            Flush = new FlushLimits(100, Minute * syncMinutes, 100),
            Scrub = scrubMinutes == 0 ? null : new ScrubLimits(1 << 20, Minute * scrubMinutes, 4096),
        });
        var batch = new PersistBatch { Ticket = 1 };
        batch.Add(new Entry(new LogPosition(1, 1), EntryKind.Command, new byte[10]));
        worker.Submit(batch);
        int buffered = 0;
        script.Meanwhile.Enqueue(() =>
        {
            buffered = worker.BufferedEntries;
            worker.Stop();
        });
        worker.Run();
        Assert.InRange(Assert.Single(script.Waits), Minute * (expected - 5), Minute * expected);
        Assert.Equal((1, 0L), (buffered, worker.Syncs));
        Assert.Equal(["durable 1"], _reported.Where(reported => reported != "scrubbed"));
    }

    public void Dispose() => _log.Dispose();

    private DiskWorker<ScriptedThreads> Create(LogWorkOptions options) => new(
        _log, options, "disk under test", ticket => _reported.Add($"durable {ticket}"),
        isFull => _reported.Add($"full {isFull}"), error => _reported.Add($"{error}"),
        _ => _reported.Add("synced"), _ => _reported.Add("scrubbed"), free => _reported.Add($"room {free}"));
}
