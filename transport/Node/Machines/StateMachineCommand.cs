namespace DEngine;

/// <summary>Specifies what caused a <see cref="StateMachineCommand"/>.</summary>
public enum StateMachineCommandKind
{
    /// <summary>A client sent the command.</summary>
    Command,

    /// <summary>A timer fired.</summary>
    Timer,

    /// <summary>
    /// <c>RaiseVersionAsync</c> switched the cluster to a new version of the state machine's code. This runs the state migration, <c>OnVersionRaised</c>.
    /// </summary>
    Version,

    /// <summary>
    /// An external call (a service's request to another system) ended. The command contains its response, or reports that the call failed, timed out or was
    /// ended by an operator.
    /// </summary>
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

    /// <summary>
    /// Gets the message name (by default, the type name) of a command of a <c>ReplicatedService</c> or a <c>ReplicatedDatabase</c>, and otherwise null. A
    /// batch is listed once, with a text such as <c>batch of 16</c> here, and with its first command and reply, or the command that halted the state machine.
    /// </summary>
    public string? Message { get; init; }

    /// <summary>
    /// Gets the first 128 bytes of the key of the timer or external call that caused the command, or of the client's idempotency key. Returns null if there is
    /// no key.
    /// </summary>
    public string? Key { get; init; }

    /// <summary>
    /// Gets the first 512 bytes of the command: JSON, or raw bytes for a custom <c>IStateMachine</c>. Returns null if the log entry only switches the state
    /// machine to a new version of its code.
    /// </summary>
    public ByteExcerpt? Command { get; init; }

    /// <summary>Gets the outcome of the command.</summary>
    public required StateMachineCommandOutcome Outcome { get; init; }

    /// <summary>Gets the first 256 bytes of the command's reply, or null if there is no reply.</summary>
    public ByteExcerpt? Reply { get; init; }

    /// <summary>
    /// Gets the reason why the command failed or halted the state machine (stopped it from applying commands). Returns null if it did neither, or if the state
    /// machine has since resumed from that halt.
    /// </summary>
    public string? Failure { get; init; }
}
