namespace DEngine.Engine;

/// <summary>The services of <c>AddLeaderHostedService</c> on one node: which run, and which hang. Any thread.</summary>
internal sealed class LeaderServices
{
    private readonly Lock _gate = new();
    private readonly List<Task> _runs = [];
    private readonly List<string> _hung = [];
    private volatile bool _isClosed;
    private long _stopTimeoutTicks;

    /// <summary>How long a hand-over may have to wait for them; zero: the application has none.</summary>
    public TimeSpan StopTimeout
    {
        get => new(Volatile.Read(ref _stopTimeoutTicks));
        set => Volatile.Write(ref _stopTimeoutTicks, value.Ticks);
    }

    /// <summary>The host or the node is stopping: services end, and none starts.</summary>
    public bool IsClosed => _isClosed;

    /// <summary>The names of those that have not ended in time and still run; null: there are none.</summary>
    public string? Hung
    {
        get
        {
            lock (_gate) return _hung.Count == 0 ? null : string.Join(", ", _hung);
        }
    }

    /// <summary>Notes a run, unless <see cref="IsClosed"/>.</summary>
    /// <param name="over">Completes when the run has ended, or counts as hung.</param>
    public bool TryAdd(Task over)
    {
        lock (_gate)
        {
            _runs.RemoveAll(run => run.IsCompleted);
            if (!_isClosed) _runs.Add(over);
            return !_isClosed;
        }
    }

    /// <summary>Has all services end for good, and waits until each has, or counts as hung.</summary>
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
