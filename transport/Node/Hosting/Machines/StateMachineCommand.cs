namespace DEngine;

/// <summary>What has caused a <see cref="StateMachineCommand"/>.</summary>
public enum StateMachineCommandKind
{
    /// <summary>A caller has sent it.</summary>
    Command,

    /// <summary>A timer has fired.</summary>
    Timer,

    /// <summary>The version was raised, which runs <c>OnVersionRaised</c>.</summary>
    Version,

    /// <summary>A call to the outside world has ended. The command is its answer, or says that it has failed or was given up.</summary>
    CallResult,
}

/// <summary>What came of a <see cref="StateMachineCommand"/>.</summary>
public enum StateMachineCommandOutcome
{
    /// <summary>It was answered. A repeat with an idempotency key counts too, although it has changed nothing.</summary>
    Applied,

    /// <summary>It has changed nothing, and its caller got an error.</summary>
    Failed,

    /// <summary>The state machine has halted on it, on this node.</summary>
    Halted,

    /// <summary>An operator has left it out.</summary>
    Skipped,
}

/// <summary>One of the last commands that a node has given to a state machine, as <c>dengine machine log</c> prints it.</summary>
public sealed record StateMachineCommand
{
    /// <summary>Of its entry in the log.</summary>
    public required long Index { get; init; }

    /// <summary>Of its entry; null: the entry was written below feature level 0.4.</summary>
    public DateTimeOffset? Date { get; init; }

    /// <summary>The user who has sent it. Null: logins were off, or it is a timer's or the embedding application's.</summary>
    public string? Caller { get; init; }

    /// <summary>What has caused it.</summary>
    public required StateMachineCommandKind Kind { get; init; }

    /// <summary>The name of a service's command; null in other state machines.</summary>
    public string? Message { get; init; }

    /// <summary>The first 128 bytes of the key of the timer or the call, or of the caller's idempotency key; null: it has none.</summary>
    public string? Key { get; init; }

    /// <summary>Its first 512 bytes: JSON, or the bytes of the application's own <c>IStateMachine</c>. Null for the raise of a version.</summary>
    public ByteExcerpt? Command { get; init; }

    /// <summary>What came of it.</summary>
    public required StateMachineCommandOutcome Outcome { get; init; }

    /// <summary>The first 256 bytes of its reply; null: it has none.</summary>
    public ByteExcerpt? Reply { get; init; }

    /// <summary>Why it has failed, or halted the state machine; null: it has not, or the halt is over.</summary>
    public string? Failure { get; init; }
}
