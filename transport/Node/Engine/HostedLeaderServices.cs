namespace DEngine.Engine;

/// <summary>Tracks which of a node's leader services (<c>AddLeaderHostedService</c>) are running, and which are hung. Thread-safe.</summary>
internal sealed class HostedLeaderServices
{
    private readonly Lock _gate = new();
    private readonly List<Task> _runs = [];
    private readonly List<string> _hung = [];
    private volatile bool _isClosed;
    private long _stopTimeoutTicks;

    /// <summary>How long a leadership transfer may have to wait for the services to stop, or zero if the application has none.</summary>
    public TimeSpan StopTimeout
    {
        get => new(Volatile.Read(ref _stopTimeoutTicks));
        set => Volatile.Write(ref _stopTimeoutTicks, value.Ticks);
    }

    /// <summary>Whether the host or the node is stopping. If so, running services stop, and no new ones start.</summary>
    public bool IsClosed => _isClosed;

    /// <summary>The names of the services that did not stop in time and are still running, or null if there are none.</summary>
    public string? Hung
    {
        get
        {
            lock (_gate) return _hung.Count == 0 ? null : string.Join(", ", _hung);
        }
    }

    /// <summary>Registers a run of a service. Returns false, without registering it, if <see cref="IsClosed"/> is true.</summary>
    /// <param name="over">Completes when the run has ended, or has been declared hung because it did not stop in time.</param>
    public bool TryAdd(Task over)
    {
        lock (_gate)
        {
            _runs.RemoveAll(run => run.IsCompleted);
            if (!_isClosed) _runs.Add(over);
            return !_isClosed;
        }
    }

    /// <summary>Makes all services stop permanently, and waits until each has stopped or counts as hung.</summary>
    public Task CloseAsync()
    {
        lock (_gate)
        {
            _isClosed = true;
            return Task.WhenAll(_runs);
        }
    }

    public void AddHung(string service)
    {
        lock (_gate) _hung.Add(service);
    }

    public void RemoveHung(string service)
    {
        lock (_gate) _hung.Remove(service);
    }
}
