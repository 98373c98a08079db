namespace DEngine.Storage.Faster.KeyValue;

/// <summary>
/// The thread that compacts and deletes the files of a store, one job after the other. It is there from the start: a process without descriptors cannot start
/// a thread. Any thread may call.
/// </summary>
internal sealed class Housekeeper : IDisposable
{
    private readonly Queue<Action> _jobs = new();
    private readonly Thread _thread;
    private bool _isClosed;
    private volatile Exception? _failure;

    public Housekeeper()
    {
        _thread = new Thread(Run) { IsBackground = true, Name = "dengine-state" };
        _thread.Start();
    }

    /// <summary>Once the store is closed, the caller does the job itself.</summary>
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
                // Told to the loop with the next command: what FASTER has moved and what not is not known any more.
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
