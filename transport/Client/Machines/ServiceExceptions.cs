namespace DEngine;

/// <summary>The exception that is thrown when a state machine's handler throws on a command or a query. The state machine's state is unchanged.</summary>
public sealed class ApplyFailedException(string message) : Exception(message)
{
    /// <summary>Gets the type name of the exception that the handler threw, such as "InvalidOperationException".</summary>
    public string? ExceptionType { get; init; }

    /// <summary>
    /// Gets the message of the exception that the handler threw, truncated to 1,000 characters. It is null while the cluster's feature level (its data format
    /// version, which <c>dengine upgrade</c> raises) is below 0.2.
    /// </summary>
    public string? ExceptionMessage { get; init; }
}

/// <summary>
/// The exception that is thrown when a reader of a state machine's events (<c>ReadEventsAsync</c> or <c>WatchAsync</c>) has missed events. To catch up, start
/// reading again from the newest event, and then query the state machine for its current state.
/// </summary>
public sealed class EventsLostException(string message) : Exception(message)
{
    /// <summary>
    /// Gets the position in the service's event stream after which all stored events are still available. It is null if this exception came from a state
    /// machine's <c>WatchAsync</c> instead of <c>ReadEventsAsync</c>.
    /// </summary>
    public EventPosition? KeptAfter { get; init; }

    /// <summary>
    /// Gets whether the cluster has been restored from a backup, or has dropped log entries to continue after a majority of the voters lost data. If so, events
    /// that were already read may have been rolled back.
    /// </summary>
    public bool HasHistoryChanged { get; init; }
}
