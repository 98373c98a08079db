namespace DEngine;

/// <summary>The exception that is thrown when a state machine's handler throws on a command or a query. The state is unchanged.</summary>
public sealed class ApplyFailedException(string message) : Exception(message)
{
    /// <summary>Gets the type name of the exception that the handler threw, such as "InvalidOperationException".</summary>
    public string? ExceptionType { get; init; }

    /// <summary>Gets the message of the exception that the handler threw, truncated to 1,000 characters. It is null below feature level 0.2.</summary>
    public string? ExceptionMessage { get; init; }
}

/// <summary>
/// The exception that is thrown when an event reader or a watcher has missed events. Start again from the current position, and then read the state.
/// </summary>
public sealed class EventsLostException(string message) : Exception(message)
{
    /// <summary>Gets the position after which all stored events are still retained. It is null for a watcher.</summary>
    public EventPosition? KeptAfter { get; init; }

    /// <summary>Gets whether the cluster has been restored or has accepted data loss, so that events already read may have been rolled back.</summary>
    public bool HasHistoryChanged { get; init; }
}
