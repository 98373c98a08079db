namespace DEngine.Configuration;

/// <summary>Limits of watches (<c>[raft.watch]</c>).</summary>
public sealed class WatchOptions
{
    private int? _maxWatcherCount;

    /// <summary>No effect: a watch reads from history, and has no queue. Default 1000, range 1 to 1000000.</summary>
    public int EventQueueSize { get; set; } = 1_000;

    /// <summary>No effect: a watcher may lag as far as history reaches. Default 100, range 1 to 1000000.</summary>
    public int WatcherBufferSize { get; set; } = 100;

    /// <summary>Open watches on one node. At the limit, the caller that has most loses one or is refused, as overloaded. Default 10000, range 1 to 1000000.</summary>
    public int MaxWatcherCount
    {
        get => _maxWatcherCount ?? 10_000;
        set => _maxWatcherCount = value;
    }

    /// <summary>An idle watch that asks for progress gets it this often, in milliseconds. Default 10000, range 100 to 3600000.</summary>
    public int HeartbeatIntervalMs { get; set; } = 10_000;

    internal bool HasMaxWatcherCount => _maxWatcherCount is not null;
}
