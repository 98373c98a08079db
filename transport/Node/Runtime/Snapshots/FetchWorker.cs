using DEngine.Core.Snapshots;
using DEngine.Core.StateMachine.KeyValue;
using DEngine.Runtime.Threads;
using DEngine.Threads;

namespace DEngine.Runtime.Snapshots;

/// <summary>
/// Reads the values that the loop's next entry needs. All writes wait for those reads, so they have their own thread, and wait neither for a snapshot's syncs
/// and pauses nor for the application's thread pool.
/// </summary>
internal sealed class FetchWorker
{
    private readonly Submissions<ValueFetch, RealThreads> _submissions = new();
    private readonly Thread _thread;
    private readonly ParallelReaders _readers;
    private volatile bool _isStopping;

    /// <param name="name">The name of the thread, which starts immediately.</param>
    /// <param name="onResult">Called on the worker's thread with each result.</param>
    /// <param name="onFailed">Called on the worker's thread if a read throws. The thread then ends.</param>
    public FetchWorker(string name, Action<SnapshotResult> onResult, Action<Exception> onFailed)
    {
        _readers = new ParallelReaders(name);
        _thread = NodeThread.Create(name, () => Run(onResult, onFailed));
        _thread.Start();
    }

    public void Submit(ValueFetch fetch) => _submissions.Submit(fetch);

    public void Stop()
    {
        _isStopping = true;
        _submissions.Stop();
        if (Thread.CurrentThread != _thread) _thread.Join();
    }

    private void Run(Action<SnapshotResult> onResult, Action<Exception> onFailed)
    {
        try
        {
            while (_submissions.Take(static () => TimeSpan.MaxValue, out bool isStopping) is var taken && !isStopping)
            {
                foreach (ValueFetch fetch in taken)
                {
                    fetch.Readers = _readers;
                    while (fetch.Step())
                    {
                        if (_isStopping) return;
                        onResult(new SnapshotResult.ReadGoesOn());
                    }

                    onResult(new SnapshotResult.ForStore(fetch));
                }
            }
        }
        catch (Exception error) when (error is not OutOfMemoryException)
        {
            onFailed(error);
        }
    }
}
