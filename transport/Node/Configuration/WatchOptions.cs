namespace DEngine.Configuration;

/// <summary>Options for watches (<c>[raft.watch]</c>).</summary>
public sealed class WatchOptions
{
    private int? _maxWatcherCount;

    /// <summary>Has no effect, because a watch reads from the history and has no event queue. The default is 1,000, and the range is 1 to 1,000,000.</summary>
    public int EventQueueSize { get; set; } = 1_000;

    /// <summary>Has no effect, because a watcher may lag as far behind as the history reaches. The default is 100, and the range is 1 to 1,000,000.</summary>
    public int WatcherBufferSize { get; set; } = 100;

    /// <summary>Gets or sets the maximum number of open watches on this node. The default is 10,000, and the range is 1 to 1,000,000.</summary>
    /// <remarks>
    /// At the limit, the caller with the most watches gets an overloaded error: either one of its watches is closed, or its new watch is rejected.
    /// </remarks>
    public int MaxWatcherCount
    {
        get => _maxWatcherCount ?? 10_000;
        set => _maxWatcherCount = value;
    }

    /// <summary>
    /// Gets or sets the interval between progress notifications for an idle watch that requests them, in milliseconds. The default is 10,000, and the range is
    /// 100 to 3,600,000.
    /// </summary>
    public int HeartbeatIntervalMs { get; set; } = 10_000;

    internal bool HasMaxWatcherCount => _maxWatcherCount is not null;
}
