namespace DEngine.DependencyInjection;

/// <summary>
/// Runs the application's factories on the thread that created this object, although a starting node calls them from other threads. That thread may hold a
/// lock of the dependency injection container, as Autofac does while it creates any singleton, and then no other thread can resolve a factory's services.
/// </summary>
internal sealed class FactoryThread
{
    private readonly int _owner = Environment.CurrentManagedThreadId;

    /// <summary>
    /// The factory calls that wait for the owner thread. The queue is also used as the monitor. A channel would need a free thread pool thread to wake the
    /// owner, and the node may be waiting on the only one.
    /// </summary>
    private readonly Queue<Task> _calls = [];

    /// <summary>The number of further calls that will be passed to the owner thread.</summary>
    private int _expected;

    /// <summary>Returns a copy of the services whose factories run on this thread during <see cref="Serve"/>, and on their caller's thread after it.</summary>
    public EngineServices Redirect(EngineServices services)
    {
        _expected = services.StateMachines.Count + (services.LogStorage is null ? 0 : 1);
        return services with
        {
            StateMachines = services.StateMachines.ToDictionary(static named => named.Key, named => OnThisThread(named.Value)),
            LogStorage = services.LogStorage is { } open ? context => Run(() => open(context)) : null,
        };
    }

    /// <summary>Blocks until each factory has run once, or the startup has ended. The container therefore stays available while the log is replayed.</summary>
    public void Serve(Task starting)
    {
        _ = starting.ContinueWith(_ => Close(), CancellationToken.None, TaskContinuationOptions.ExecuteSynchronously, TaskScheduler.Default);

        // A factory that waits for a task must not capture the context of a blocked UI thread.
        SynchronizationContext? context = SynchronizationContext.Current;
        SynchronizationContext.SetSynchronizationContext(null);
        while (Take() is { } call) call.RunSynchronously(TaskScheduler.Default);
        SynchronizationContext.SetSynchronizationContext(context);
    }

    private Func<T> OnThisThread<T>(Func<T> factory) => () => Run(factory);

    private T Run<T>(Func<T> factory)
    {
        var call = new Task<T>(factory);
        return Environment.CurrentManagedThreadId != _owner && TryAdd(call) ? call.GetAwaiter().GetResult() : factory();
    }

    private bool TryAdd(Task call)
    {
        lock (_calls)
        {
            if (_expected == 0) return false;
            _expected--;
            _calls.Enqueue(call);
            Monitor.Pulse(_calls);
            return true;
        }
    }

    private Task? Take()
    {
        lock (_calls)
        {
            while (_calls.Count == 0 && _expected > 0) Monitor.Wait(_calls);
            return _calls.TryDequeue(out Task? call) ? call : null;
        }
    }

    private void Close()
    {
        lock (_calls)
        {
            _expected = 0;
            Monitor.Pulse(_calls);
        }
    }
}
