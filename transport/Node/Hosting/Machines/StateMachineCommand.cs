namespace DEngine;

/// <summary>Specifies what caused a <see cref="StateMachineCommand"/>.</summary>
public enum StateMachineCommandKind
{
    /// <summary>A client sent the command.</summary>
    Command,

    /// <summary>A timer fired.</summary>
    Timer,

    /// <summary>The cluster switched to a new version of the state machine (<c>RaiseVersionAsync</c>), which runs <c>OnVersionRaised</c>.</summary>
    Version,

    /// <summary>An external call ended. The command contains its response, or reports that the call failed or was given up.</summary>
    CallResult,
}

/// <summary>Specifies the outcome of a <see cref="StateMachineCommand"/>.</summary>
public enum StateMachineCommandOutcome
{
    /// <summary>The command was applied. This includes a retry that was deduplicated by its idempotency key, and so changed nothing.</summary>
    Applied,

    /// <summary>The command changed nothing, and its caller received an error.</summary>
    Failed,

    /// <summary>The command halted the state machine on this node: it stopped applying commands.</summary>
    Halted,

    /// <summary>The command was not applied, because an operator skipped it with <c>SkipCommandAsync</c> or <c>dengine machine skip</c>.</summary>
    Skipped,
}

/// <summary>Describes a recent command that a node passed to a state machine, as shown by <c>dengine machine log</c>.</summary>
public sealed record StateMachineCommand
{
    /// <summary>Gets the index of the command's log entry.</summary>
    public required long Index { get; init; }

    /// <summary>
    /// Gets the date and time of the command's log entry, or null if the entry was written while the cluster's feature level (its data format version) was
    /// below 0.4.
    /// </summary>
    public DateTimeOffset? Date { get; init; }

    /// <summary>
    /// Gets the user who sent the command. Returns null if authentication was disabled, or if the command came from a timer or the embedding application.
    /// </summary>
    public string? Caller { get; init; }

    /// <summary>Gets what caused the command.</summary>
    public required StateMachineCommandKind Kind { get; init; }

    /// <summary>Gets the name of the command, or null if the state machine is not a service.</summary>
    public string? Message { get; init; }

    /// <summary>Gets the first 128 bytes of the timer's key, the external call's key or the caller's idempotency key, or null if there is no key.</summary>
    public string? Key { get; init; }

    /// <summary>
    /// Gets the first 512 bytes of the command: JSON, or raw bytes for a custom <c>IStateMachine</c>. Returns null if the entry only switches the state machine
    /// to a new version.
    /// </summary>
    public ByteExcerpt? Command { get; init; }

    /// <summary>Gets the outcome of the command.</summary>
    public required StateMachineCommandOutcome Outcome { get; init; }

    /// <summary>Gets the first 256 bytes of the command's reply, or null if there is no reply.</summary>
    public ByteExcerpt? Reply { get; init; }

    /// <summary>
    /// Gets the reason why the command failed or halted the state machine (stopped it from applying commands). Returns null if it did neither, or if the state
    /// machine has resumed.
    /// </summary>
    public string? Failure { get; init; }
}
