using System.Text;

namespace DEngine;

/// <summary>Describes a state machine's state, timers, events and external calls on one node, as shown by <c>dengine machine show</c>.</summary>
public sealed record StateMachineDetails
{
    /// <summary>
    /// Gets the state machine's code version on the cluster and on each member, and the members on which it has halted (stopped applying commands after a
    /// fault).
    /// </summary>
    public required StateMachineStatus Status { get; init; }

    /// <summary>
    /// Gets the index of the last log entry that the node has applied. A state machine that has halted (stopped applying commands after a fault) has not
    /// applied all entries up to this index.
    /// </summary>
    public required long AppliedIndex { get; init; }

    /// <summary>
    /// Gets a value indicating whether these details are known to be up to date: a leader confirmed in time that the node has all committed entries.
    /// </summary>
    public required bool IsCurrent { get; init; }

    /// <summary>
    /// Gets the first 64 KiB of the state machine's data (its state) as JSON, or null if it was not requested or cannot be shown (see
    /// <see cref="StateProblem"/>). Use <see cref="EmbeddedEngine.WriteStateAsync(string, Stream, CancellationToken)"/> to get the whole state.
    /// </summary>
    public ByteExcerpt? State { get; init; }

    /// <summary>Gets the reason why <see cref="State"/> cannot show the state machine's data, or null if it can.</summary>
    public string? StateProblem { get; init; }

    /// <summary>Gets the number of pending timers.</summary>
    public int TimerCount { get; init; }

    /// <summary>Gets the timers that fire next, in firing order.</summary>
    public IReadOnlyList<StateMachineTimer> Timers { get; init; } = [];

    /// <summary>
    /// Gets a summary of the events that the state machine has emitted and still stores. Returns null for a custom <c>IStateMachine</c>, or if this node does
    /// not have the state machine's state.
    /// </summary>
    public StoredEventRange? Events { get; init; }

    /// <summary>
    /// Gets the progress of each event handler that is recorded in the log, including handlers that the application on this node has not registered.
    /// </summary>
    public IReadOnlyList<EventHandlerProgress> Handlers { get; init; } = [];

    /// <summary>
    /// Gets a value indicating whether this node is configured to pause its handlers (<c>handlers.hold</c>). While such a node is the leader, no timers fire,
    /// no events are handled and no external calls are made.
    /// </summary>
    public bool AreHandlersHeld { get; init; }

    /// <summary>
    /// Gets the size in bytes of the state machine's data, including its timers, external calls and events. It was measured when this node last saved that data
    /// or compared it with other replicas. Returns 0 if the node has done neither yet. The size of a durable state machine is always current.
    /// </summary>
    public long Bytes { get; init; }

    /// <summary>Gets the status of each of the service's external call types, including the number of pending calls.</summary>
    public IReadOnlyList<CallHandlerProgress> CallHandlers { get; init; } = [];

    /// <summary>
    /// Gets the oldest pending external calls (the service's requests to other systems), up to the <c>timersMax</c> that was passed to
    /// <c>GetStateMachineAsync</c>.
    /// </summary>
    public IReadOnlyList<StateMachineCall> Calls { get; init; } = [];

    /// <summary>
    /// Gets the number of timers and external call results on which the state machine threw an exception, and which are waiting for an operator to retry or
    /// drop them.
    /// </summary>
    public int FailedCount { get; init; }

    /// <summary>
    /// Gets the oldest timers and external call results on which the state machine threw an exception, up to the <c>timersMax</c> that was passed to
    /// <c>GetStateMachineAsync</c>.
    /// </summary>
    public IReadOnlyList<StateMachineFailure> Failed { get; init; } = [];

    /// <summary>
    /// Gets the total number of failed timers (timers whose command threw an exception) that were dropped because too many were waiting for an operator to
    /// retry them.
    /// </summary>
    public long DroppedTimers { get; init; }
}

/// <summary>Describes a timer that has not fired yet.</summary>
/// <param name="Key">The key by which the timer is replaced or canceled.</param>
/// <param name="TimeLeft">The time until the timer fires. It is negative if the timer is overdue.</param>
/// <param name="Message">
/// The message name (by default, the type name) of the timer's command, or null if the state machine is a <c>JsonStateMachine</c> rather than a service.
/// </param>
/// <param name="Command">The first 512 bytes of the timer's command, as JSON.</param>
public sealed record StateMachineTimer(string Key, TimeSpan TimeLeft, string? Message, ByteExcerpt Command)
{
    /// <summary>Gets the date and time at which the timer fires, or null if the timer was scheduled with a delay rather than for a date.</summary>
    public DateTimeOffset? Date { get; init; }
}

/// <summary>Summarizes the events that a state machine has emitted and still stores.</summary>
/// <param name="Count">The number of stored events.</param>
/// <param name="Oldest">The position of the oldest event, or null if there are no events.</param>
/// <param name="Newest">The position of the newest event, or null if there are no events.</param>
/// <param name="Bytes">The size of the events in bytes, as counted against the size limit, <c>BytesMax</c>.</param>
/// <param name="BytesMax">
/// The size limit in bytes. Above it the oldest events are dropped or, if an event handler has yet to handle them, commands are rejected.
/// </param>
public sealed record StoredEventRange(int Count, EventPosition? Oldest, EventPosition? Newest, long Bytes, long BytesMax);

/// <summary>Describes the progress of an event handler.</summary>
public sealed record EventHandlerProgress
{
    /// <summary>Gets the name of the handler and its event type, such as <c>Mailer:Sold</c> for the handler <c>Mailer</c> of the event <c>Sold</c>.</summary>
    public required string Name { get; init; }

    /// <summary>Gets the number of events that are waiting for this handler. An event counts until the log records that it was handled.</summary>
    public required long Pending { get; init; }

    /// <summary>
    /// Gets a value indicating whether this node's application registers the handler. If false, the cluster still tracks the handler, but this node cannot run
    /// it.
    /// </summary>
    public required bool IsRegistered { get; init; }

    /// <summary>
    /// Gets a value indicating whether commands are being rejected because the stored events have reached their size limit, and this handler has yet to handle
    /// the oldest ones.
    /// </summary>
    public required bool IsBlocking { get; init; }

    /// <summary>Gets the position of the event that the handler must handle next, or null if no event is pending.</summary>
    public EventPosition? Position { get; init; }

    /// <summary>Gets the first 512 bytes of the event that the handler must handle next as JSON, or null if no event is pending.</summary>
    public ByteExcerpt? Event { get; init; }

    /// <summary>
    /// Gets a value indicating whether the handler keeps failing, does not return, or is recorded in the log but no longer registered by the application.
    /// Handlers run on the leader, so only the leader reports this.
    /// </summary>
    public bool IsStuck { get; init; }

    /// <summary>Gets the number of times that the handler has failed on its current event. Only the leader reports this.</summary>
    public int Failures { get; init; }

    /// <summary>Gets the exception type and message of the last failure on the current event, or null if there is none.</summary>
    public string? LastFailure { get; init; }
}

/// <summary>Represents the first bytes of a state machine's data, of a command or of a reply.</summary>
/// <param name="Start">The first bytes, which are the whole content unless <see cref="IsCut"/> is true. Truncation can split a UTF-8 character.</param>
/// <param name="Length">The length of the whole content in bytes, or null if it is longer than the excerpt and was not measured.</param>
public sealed record ByteExcerpt(ReadOnlyMemory<byte> Start, long? Length)
{
    /// <summary>Gets a value indicating whether the content is longer than <see cref="Start"/>.</summary>
    public bool IsCut => Length != Start.Length;

    /// <summary>Returns the bytes decoded as UTF-8, followed by an ellipsis if they are truncated.</summary>
    public override string ToString() => Encoding.UTF8.GetString(Start.Span) + (IsCut ? "…" : "");
}
