using DEngine.Core.Snapshots;
using DEngine.Core.StateMachine.KeyValue;
using DEngine.Runtime.Threads;
using DEngine.Threads;

namespace DEngine.Runtime.Snapshots;

/// <summary>
/// Reads the values that the loop's next entry needs. All writes wait for that, so it does not wait for a turn behind a snapshot's syncs and rests, nor for the
/// application's thread pool.
/// </summary>
internal sealed class FetchWorker
{
    private readonly Submissions<ValueFetch, RealThreads> _submissions = new();
    private readonly Thread _thread;
    private readonly ParallelReaders _readers;
    private volatile bool _isStopping;

    /// <param name="name">Of the thread, which starts at once.</param>
    /// <param name="onResult">On the worker's thread.</param>
    /// <param name="onFailed">The same; the thread ends then.</param>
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
