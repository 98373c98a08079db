namespace DEngine;

/// <summary>Describes a pending external call (a service's request to another system).</summary>
/// <param name="Key">The key that the service chose to identify the external call.</param>
/// <param name="Message">The name of the call's request type.</param>
/// <param name="Request">The first 512 bytes of the request, as JSON.</param>
/// <param name="Age">The time since the call was made, not counting any time during which the whole cluster was down.</param>
public sealed record StateMachineCall(string Key, string Message, ByteExcerpt Request, TimeSpan Age)
{
    /// <summary>Gets the number of failed attempts. Handlers run on the leader, so only the leader reports this.</summary>
    public int Failures { get; init; }

    /// <summary>
    /// Gets the exception type and message of the last failed attempt, or the reason why the call's outcome cannot be written to the log. Returns null if there
    /// is neither.
    /// </summary>
    public string? LastFailure { get; init; }

    /// <summary>
    /// Gets a value indicating whether the leader has the call's outcome but cannot write it to the log yet. Do not end such a call with
    /// <c>GiveUpCallAsync</c>, or that outcome is lost.
    /// </summary>
    public bool HasOutcome { get; init; }
}

/// <summary>Describes the status of one type of external call (a service's request to another system) and of its handler.</summary>
/// <param name="Message">The name of the call's request type.</param>
/// <param name="Pending">The number of pending calls of this type.</param>
/// <param name="IsRegistered">Whether this node's application has registered a handler for this type of call.</param>
/// <param name="Problem">
/// The reason why an external call of this type cannot complete and what to do about it, or null if none is stuck. Only the leader reports this.
/// </param>
public sealed record CallHandlerProgress(string Message, int Pending, bool IsRegistered, string? Problem);

/// <summary>
/// Describes a timer's command, or the result of an external call (a request to another system), on which the state machine threw an exception. The command or
/// result is kept until an operator retries or drops it.
/// </summary>
public sealed record StateMachineFailure
{
    /// <summary>
    /// Gets the index of the log entry at which the command threw. Use it to retry or drop the command, and to find the exception in the nodes' log output.
    /// </summary>
    public required long Index { get; init; }

    /// <summary>Gets the date and time of the log entry at which the command threw.</summary>
    public required DateTimeOffset Date { get; init; }

    /// <summary>Gets the key of the timer or the external call.</summary>
    public required string Key { get; init; }

    /// <summary>
    /// Gets the message name (by default, the type name) of the timer's command or of the external call's request, or null if the state machine is a
    /// <c>JsonStateMachine</c> rather than a service.
    /// </summary>
    public string? Message { get; init; }

    /// <summary>Gets the first 512 bytes of the timer's command or of the external call's request, as JSON.</summary>
    public required ByteExcerpt Command { get; init; }

    /// <summary>Gets the outcome of the external call, or null for a timer.</summary>
    public CallOutcome? Outcome { get; init; }

    /// <summary>
    /// Gets the first 512 bytes of the external call's response as JSON, or of the reason why the call failed permanently. Returns null if there is neither.
    /// </summary>
    public ByteExcerpt? Answer { get; init; }

    /// <summary>
    /// Gets the name of the exception. It is "Skipped" if an external call's result halted the service (stopped it from applying commands), and an operator
    /// then skipped that result.
    /// </summary>
    public required string Error { get; init; }
}

/// <summary>Represents the result of <see cref="EmbeddedEngine.RetryFailedAsync"/>. Both counts are 0 if there was nothing to retry.</summary>
/// <param name="Succeeded">The number of retried commands that were applied.</param>
/// <param name="FailedAgain">
/// The number of retried commands that threw an exception again. Each is kept for another retry, with a new <see cref="StateMachineFailure.Index"/>.
/// </param>
public readonly record struct RetryFailedResult(int Succeeded, int FailedAgain);
