using System.Diagnostics;
using DEngine.Core.EventLoop;
using DEngine.Core.Scrub;
using DEngine.Core.Snapshots;
using DEngine.Core.StateMachine.KeyValue;
using DEngine.Runtime.Threads;
using DEngine.Threads;

namespace DEngine.Runtime.Snapshots;

/// <summary>
/// Provides the snapshot thread and its wait for more work. Neither the event loop nor the log waits for this thread. <see cref="SnapshotLoop"/> decides what
/// it does, and when.
/// </summary>
internal sealed class SnapshotWorker : ISnapshotPort, ISnapshotLoopHost
{
    private readonly SnapshotWork _work;
    private readonly SnapshotLoop _loop;
    private readonly Action<SnapshotResult> _onResult;
    private readonly Action<Exception> _onFailed;
    private readonly Action<ScrubStep>? _onScrubbed;
    private readonly long _origin = Stopwatch.GetTimestamp();
    private readonly Submissions<SnapshotRequest, RealThreads> _submissions = new();
    private readonly Thread _thread;
    private readonly ParallelReaders _readers;
    private FetchWorker? _fetches;

    /// <param name="work">Creates the snapshot work, given the start time. Only this worker's thread uses the result until the worker has stopped.</param>
    /// <param name="name">The name of the thread.</param>
    /// <param name="onResult">Called with each result, on the snapshot thread or on the thread that fetches values.</param>
    /// <param name="onFailed">Called when the disk can no longer be used, on the thread that failed, which then ends.</param>
    /// <param name="onScrubbed">Called on the worker's thread with the result of each step of scrubbing (checking stored data for corruption).</param>
    public SnapshotWorker(
        Func<TimeSpan, SnapshotWork> work, string name, Action<SnapshotResult> onResult, Action<Exception> onFailed, Action<ScrubStep>? onScrubbed = null)
    {
        _onScrubbed = onScrubbed;
        _work = work(Now);
        _loop = new SnapshotLoop(_work, this);
        _onResult = onResult;
        _onFailed = onFailed;
        _thread = NodeThread.Create(name, Run);
        _readers = new ParallelReaders($"{name}-pages");
    }

    public TimeSpan Now => Stopwatch.GetElapsedTime(_origin);

    /// <summary>Returns the node's applied index. It is called on the worker's thread.</summary>
    public Func<long>? ReadAppliedIndex { get; init; }

    /// <inheritdoc cref="SnapshotWork.SaveSteps"/>
    public long SaveSteps => _work.SaveSteps;

    long ISnapshotLoopHost.AppliedIndex => ReadAppliedIndex?.Invoke() ?? 0;

    public void Start() => _thread.Start();

    /// <inheritdoc/>
    public void Submit(SnapshotRequest request)
    {
        if (request is SnapshotRequest.ForStore { Job: var job }) job.Readers = _readers;
        if (request is SnapshotRequest.ForStore { Job: ValueFetch fetch })
            (_fetches ??= new FetchWorker($"{_thread.Name}-reads", _onResult, _onFailed)).Submit(fetch);
        else _submissions.Submit(request);
    }

    /// <summary>Ends the thread after its current step, because an incomplete snapshot is not needed.</summary>
    public void Stop()
    {
        _submissions.Stop();
        _fetches?.Stop();
        if (_thread.ThreadState.HasFlag(System.Threading.ThreadState.Unstarted) || Thread.CurrentThread == _thread) return;
        _thread.Join();
    }

    private void Run()
    {
        try
        {
            _loop.Run();
        }
        catch (Exception error) when (error is not OutOfMemoryException)
        {
            // If the device is failing, the state of the log on it is as unknown as the state of a snapshot.
            _onFailed(error);
        }
    }

    List<SnapshotRequest> ISnapshotLoopHost.Take(Func<TimeSpan> timeToWait, out bool isStopping) => _submissions.Take(timeToWait, out isStopping);

    void ISnapshotLoopHost.Rest(TimeSpan time)
    {
        TimeSpan until = Now + time;
        _submissions.Pause(() => until - Now);
    }

    void ISnapshotLoopHost.OnResult(SnapshotResult result) => _onResult(result);

    void ISnapshotLoopHost.OnScrubbed(ScrubStep step) => _onScrubbed?.Invoke(step);
}
