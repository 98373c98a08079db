using System.Collections.Concurrent;
using DEngine.Core.Scrub;
using DEngine.Core.Snapshots;
using DEngine.Protocol.Log;
using DEngine.Runtime.Snapshots;
using DEngine.Runtime.Tests.Disk;
using DEngine.Runtime.Tests.EventLoop;
using DEngine.Storage.Snapshots;
using DEngine.Testing.Disk;

namespace DEngine.Runtime.Tests.Snapshots;

public sealed class SnapshotWorkerTests : IDisposable
{
    private readonly SimulatedDisk _disk = new();
    private readonly ConcurrentQueue<SnapshotResult> _results = new();
    private readonly ConcurrentQueue<Exception> _failures = new();
    private readonly ConcurrentQueue<ScrubStep> _scrubbed = new();

    [Fact]
    public async Task A_snapshot_is_saved_and_its_corruption_is_detected_without_a_request()
    {
        SnapshotWorker worker = Create(new ScrubLimits(1 << 30, TimeSpan.FromMilliseconds(1), 1 << 16), result =>
        {
            // This runs on the worker's thread, which is the only one that may use the disk.
            if (result is SnapshotResult.Saved) _disk.Poke(_disk.List().Single(name => name.EndsWith(".snap", StringComparison.Ordinal)), 70, new byte[8]);
            _results.Enqueue(result);
        });
        worker.Submit(new SaveRequest(await CaptureAsync()));
        worker.Start();
        await TestWait.UntilAsync(() => _results.Count >= 2 || !_failures.IsEmpty);
        worker.Stop();
        Assert.Empty(_failures);
        SnapshotId saved = Assert.IsType<SnapshotResult.Saved>(_results.First()).Snapshot;
        ScrubStep found = Assert.IsType<SnapshotResult.Scrubbed>(_results.ElementAt(1)).Step;
        Assert.Equal(saved.Last, found.DamagedSnapshot.Last);
        Assert.Contains(found, _scrubbed);
    }

    [Fact]
    public async Task A_worker_may_be_stopped_before_it_starts_and_from_its_own_thread()
    {
        Create(scrub: null, _results.Enqueue).Stop();
        SnapshotWorker? worker = null;
        worker = Create(scrub: null, result =>
        {
            worker!.Stop();
            _results.Enqueue(result);
        });
        worker.Submit(new SaveRequest(await CaptureAsync()));
        worker.Start();
        await TestWait.UntilAsync(() => !_results.IsEmpty);
        await Task.Run(worker.Stop).WaitAsync(TestWait.Long);
        Assert.Empty(_failures);
    }

    [Fact]
    public async Task A_failure_is_reported_once_and_a_stop_waits_for_the_thread()
    {
        using var isAtWork = new SemaphoreSlim(0);
        SnapshotWorker worker = Create(scrub: null, _ =>
        {
            isAtWork.Release();
            throw new IOException("for the test");
        });
        worker.Submit(new SaveRequest(await CaptureAsync()));
        worker.Start();
        Assert.True(await isAtWork.WaitAsync(TestWait.Long));
        worker.Stop();
        Assert.Equal("for the test", Assert.Single(_failures).Message);
    }

    public void Dispose() => _disk.Dispose();

    private static async Task<SnapshotCapture> CaptureAsync()
    {
        using var log = new ScriptedLog();
        await using var alone = new LoopAlone(log);
        await alone.PutAsync("a", new string('x', 200));
        return await alone.Loop.CallAsync((node, _) => node.Capture());
    }

    private SnapshotWorker Create(ScrubLimits? scrub, Action<SnapshotResult> onResult)
    {
        var files = new SnapshotFiles(_disk);
        files.Open();
        return new SnapshotWorker(
            now => new SnapshotWork(files, 2, () => throw new InvalidOperationException("nothing is received"), scrub, now), "snapshots under test", onResult,
            _failures.Enqueue, _scrubbed.Enqueue);
    }
}
