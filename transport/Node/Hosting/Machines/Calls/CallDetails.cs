namespace DEngine;

/// <summary>A call to the outside world that has not ended yet.</summary>
/// <param name="Key">The service's.</param>
/// <param name="Message">The name of its request.</param>
/// <param name="Request">As JSON.</param>
/// <param name="Age">In the cluster's elapsed time.</param>
public sealed record StateMachineCall(string Key, string Message, ByteExcerpt Request, TimeSpan Age)
{
    /// <summary>How often it has failed. Handlers run on the leader, and only the leader knows this.</summary>
    public int Failures { get; init; }

    /// <summary>The type and the message of the last of those failures, or why the log does not take the call's outcome; null: there is neither.</summary>
    public string? LastFailure { get; init; }

    /// <summary>The leader has the call's outcome, and the log does not take it yet. Such a call should not be given up.</summary>
    public bool HasOutcome { get; init; }
}

/// <summary>How one type of call stands.</summary>
/// <param name="Message">The name of its request.</param>
/// <param name="Pending">How many such calls have not ended.</param>
/// <param name="IsRegistered">This node's program has a handler for it.</param>
/// <param name="Problem">Why a call is stuck, and what to do; null: none is. Only the leader knows this.</param>
public sealed record CallHandlerProgress(string Message, int Pending, bool IsRegistered, string? Problem);

/// <summary>A timer, or the result of a call, whose command has thrown. It is kept until an operator retries or drops it.</summary>
public sealed record StateMachineFailure
{
    /// <summary>Of the entry at which it has thrown. An order names it by this, and the nodes' logs have the exception under it.</summary>
    public required long Index { get; init; }

    /// <summary>Of that entry.</summary>
    public required DateTimeOffset Date { get; init; }

    /// <summary>Of the timer or the call.</summary>
    public required string Key { get; init; }

    /// <summary>The name of the timer's command or of the call's request; null in a JSON state machine.</summary>
    public string? Message { get; init; }

    /// <summary>That command or request, as JSON.</summary>
    public required ByteExcerpt Command { get; init; }

    /// <summary>Of the call; null: it is a timer.</summary>
    public CallOutcome? Outcome { get; init; }

    /// <summary>The call's answer as JSON, or why it has failed for good; null: it has neither.</summary>
    public ByteExcerpt? Answer { get; init; }

    /// <summary>The name of the exception, or "Skipped" for a result on which the service had halted.</summary>
    public required string Error { get; init; }
}

/// <summary>What came of <see cref="EmbeddedEngine.RetryFailedAsync"/>. Both are 0 if there was nothing to retry.</summary>
/// <param name="Succeeded">So many commands have been applied.</param>
/// <param name="FailedAgain">So many have thrown again, and are kept under a new index.</param>
public readonly record struct RetryFailedResult(int Succeeded, int FailedAgain);
