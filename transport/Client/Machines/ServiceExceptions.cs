namespace DEngine;

/// <summary>A state machine has thrown on a command, which has changed nothing.</summary>
public sealed class ApplyFailedException(string message) : Exception(message)
{
    /// <summary>The name of what it has thrown, such as "InvalidOperationException".</summary>
    public string? ExceptionType { get; init; }

    /// <summary>The message of that exception, cut to 1,000 characters; null below feature level 0.2.</summary>
    public string? ExceptionMessage { get; init; }
}

/// <summary>A reader or a watcher has missed events. Begin again at the present, then read the state.</summary>
public sealed class EventsLostException(string message) : Exception(message)
{
    /// <summary>For a reader of stored events: all events after this position are still kept. Null for a watcher.</summary>
    public EventPosition? KeptAfter { get; init; }

    /// <summary>The cluster has been restored or has accepted a loss, so events that the reader has had may be undone.</summary>
    public bool HasHistoryChanged { get; init; }
}
