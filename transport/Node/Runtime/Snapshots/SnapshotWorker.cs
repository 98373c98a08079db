using System.Diagnostics;
using DEngine.Core.EventLoop;
using DEngine.Core.Scrub;
using DEngine.Core.Snapshots;
using DEngine.Core.StateMachine.KeyValue;
using DEngine.Runtime.Threads;
using DEngine.Threads;

namespace DEngine.Runtime.Snapshots;

/// <summary>
/// The snapshots' own thread, and its waiting. Neither the loop nor the log waits for it. What it does, and when, is for <see cref="SnapshotLoop"/> to say.
/// </summary>
internal sealed class SnapshotWorker : ISnapshotPort, ISnapshotLoopHost
{
    private readonly SnapshotLoop _loop;
    private readonly Action<SnapshotResult> _onResult;
    private readonly Action<Exception> _onFailed;
    private readonly Action<ScrubStep>? _onScrubbed;
    private readonly long _origin = Stopwatch.GetTimestamp();
    private readonly Submissions<SnapshotRequest, RealThreads> _submissions = new();
    private readonly Thread _thread;
    private readonly ParallelReaders _readers;
    private FetchWorker? _fetches;

    /// <param name="work">Made with the instant of the start. Used by this worker's thread alone until it has stopped.</param>
    /// <param name="name">Of the thread.</param>
    /// <param name="onResult">On the worker's thread.</param>
    /// <param name="onFailed">The disk cannot be used any more. On the worker's thread, which ends then.</param>
    /// <param name="onScrubbed">Told of each piece that has been read again. On the worker's thread.</param>
    public SnapshotWorker(
        Func<TimeSpan, SnapshotWork> work, string name, Action<SnapshotResult> onResult, Action<Exception> onFailed, Action<ScrubStep>? onScrubbed = null)
    {
        _onScrubbed = onScrubbed;
        _loop = new SnapshotLoop(work(Now), this);
        _onResult = onResult;
        _onFailed = onFailed;
        _thread = NodeThread.Create(name, Run);
        _readers = new ParallelReaders($"{name}-pages");
    }

    public TimeSpan Now => Stopwatch.GetElapsedTime(_origin);

    /// <summary>Gives the node's applied index, on the worker's thread.</summary>
    public Func<long>? ReadAppliedIndex { get; init; }

    long ISnapshotLoopHost.AppliedIndex => ReadAppliedIndex?.Invoke() ?? 0;

    public void Start() => _thread.Start();

    /// <inheritdoc/>
    public void Submit(SnapshotRequest request)
    {
        if (request is SnapshotRequest.ForStore { Job: var job }) job.Readers = _readers;
        if (request is SnapshotRequest.ForStore { Job: ValueFetch fetch }) (_fetches ??= new FetchWorker($"{_thread.Name}-reads", _onResult, _onFailed)).Submit(fetch);
        else _submissions.Submit(request);
    }

    /// <summary>Ends the thread after the step that it is at: a snapshot that is not whole is not needed.</summary>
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
            // What a device that fails has kept of the log is as unknown as what it has kept of a snapshot.
            _onFailed(error);
        }
    }

    List<SnapshotRequest> ISnapshotLoopHost.Take(Func<TimeSpan> timeToWait, out bool isStopping) => _submissions.Take(timeToWait, out isStopping);

    void ISnapshotLoopHost.Rest(TimeSpan time)
    {
        TimeSpan until = Now + time;
        _submissions.Rest(() => until - Now);
    }

    void ISnapshotLoopHost.OnResult(SnapshotResult result) => _onResult(result);

    void ISnapshotLoopHost.OnScrubbed(ScrubStep step) => _onScrubbed?.Invoke(step);
}
