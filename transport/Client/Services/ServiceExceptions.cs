namespace DEngine;

/// <summary>A state machine has thrown on a command, which has changed nothing.</summary>
public sealed class ApplyFailedException(string message) : Exception(message)
{
    /// <summary>The name of what it has thrown, such as "InvalidOperationException".</summary>
    public string? ExceptionType { get; init; }

    /// <summary>The message of that exception, cut to 1,000 characters; null below feature level 0.2.</summary>
    public string? ExceptionMessage { get; init; }
}

/// <summary>A watcher has missed events. Watch again, then read the state.</summary>
public sealed class EventsLostException(string message) : Exception(message);
