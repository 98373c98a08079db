namespace DEngine.Storage.Faster.KeyValue;

/// <summary>
/// The thread that compacts and deletes a store's files, one job at a time. It is started up front, because a process that has run out of file descriptors
/// cannot start a thread. Thread-safe.
/// </summary>
internal sealed class CompactionThread : IDisposable
{
    private readonly Queue<Action> _jobs = new();
    private readonly Thread _thread;
    private bool _isClosed;
    private volatile Exception? _failure;

    public CompactionThread()
    {
        _thread = new Thread(Run) { IsBackground = true, Name = "dengine-state" };
        _thread.Start();
    }

    /// <summary>Queues a job. Once the store is closed, the job runs on the calling thread instead.</summary>
    public void Post(Action job)
    {
        lock (_jobs)
        {
            if (!_isClosed)
            {
                _jobs.Enqueue(job);
                Monitor.Pulse(_jobs);
                return;
            }
        }

        job();
    }

    public void ThrowIfFailed()
    {
        if (_failure is { } failure) throw new IOException($"FASTER could not compact the store's files: {failure.Message}", failure);
    }

    /// <summary>Waits for the jobs that have been posted.</summary>
    public void Dispose()
    {
        lock (_jobs)
        {
            _isClosed = true;
            Monitor.Pulse(_jobs);
        }

        _thread.Join();
    }

    private void Run()
    {
        while (Take() is { } job)
        {
            try
            {
                job();
            }
            catch (Exception error)
            {
                // The loop gets the failure with the next command, because it is no longer known which records FASTER has moved.
                _failure ??= error;
            }
        }
    }

    private Action? Take()
    {
        lock (_jobs)
        {
            while (_jobs.Count == 0 && !_isClosed) Monitor.Wait(_jobs);
            return _jobs.TryDequeue(out Action? job) ? job : null;
        }
    }
}
