using System.Text;

namespace DEngine;

/// <summary>What one node holds of a state machine, as <c>dengine machine show</c> prints it.</summary>
public sealed record StateMachineDetails
{
    /// <summary>Its versions, and where it has halted.</summary>
    public required StateMachineStatus Status { get; init; }

    /// <summary>The last entry that the node has applied. A state machine that has halted is behind that.</summary>
    public required long AppliedIndex { get; init; }

    /// <summary>False: no leader has confirmed in time that the node has all committed entries.</summary>
    public required bool IsCurrent { get; init; }

    /// <summary>The first 64 KiB of the state as JSON; null: see <see cref="StateProblem"/>. <see cref="EmbeddedEngine.WriteStateAsync(string, Stream, CancellationToken)"/> gives all.</summary>
    public ByteExcerpt? State { get; init; }

    /// <summary>Why the state cannot be shown; null: it can.</summary>
    public string? StateProblem { get; init; }

    /// <summary>How many timers are pending.</summary>
    public int TimerCount { get; init; }

    /// <summary>The timers that fire first, in that order.</summary>
    public IReadOnlyList<StateMachineTimer> Timers { get; init; } = [];

    /// <summary>Null: it is the application's own <c>IStateMachine</c>, or the node does not hold its state.</summary>
    public StoredEventRange? Events { get; init; }

    /// <summary>The event handlers that the log knows.</summary>
    public IReadOnlyList<EventHandlerProgress> Handlers { get; init; } = [];

    /// <summary>This node runs with <c>handlers.hold</c>, so while it leads no timer fires, no event is handled and no call is made.</summary>
    public bool AreHandlersHeld { get; init; }

    /// <summary>The bytes of its state with its timers, calls and events, when this node last saved or compared it; 0: it has not yet.</summary>
    public long Bytes { get; init; }

    /// <summary>Each type of call that the service has, with the number that are pending.</summary>
    public IReadOnlyList<CallHandlerProgress> CallHandlers { get; init; } = [];

    /// <summary>The oldest pending calls. As many are listed as timers.</summary>
    public IReadOnlyList<StateMachineCall> Calls { get; init; } = [];

    /// <summary>How many timers and results of calls have failed, and wait for an operator.</summary>
    public int FailedCount { get; init; }

    /// <summary>The oldest of those. As many are listed as timers.</summary>
    public IReadOnlyList<StateMachineFailure> Failed { get; init; } = [];

    /// <summary>How many failed timers have ever been dropped because too many were kept.</summary>
    public long DroppedTimers { get; init; }
}

/// <summary>A timer that has not fired yet.</summary>
/// <param name="Key">By which it is replaced or cancelled.</param>
/// <param name="TimeLeft">Negative if it is overdue.</param>
/// <param name="Message">The name of its command; null in a JSON state machine.</param>
/// <param name="Command">As JSON.</param>
public sealed record StateMachineTimer(string Key, TimeSpan TimeLeft, string? Message, ByteExcerpt Command)
{
    /// <summary>At which it fires; null: it was set with a delay.</summary>
    public DateTimeOffset? Date { get; init; }
}

/// <summary>The events that a state machine keeps.</summary>
/// <param name="Count">How many they are.</param>
/// <param name="Oldest">Null: there is none.</param>
/// <param name="Newest">Null: there is none.</param>
/// <param name="Bytes">What they count against the bound.</param>
/// <param name="BytesMax">Beyond this bound the oldest are dropped. If a handler still needs them, commands are refused instead.</param>
public sealed record StoredEventRange(int Count, EventPosition? Oldest, EventPosition? Newest, long Bytes, long BytesMax);

/// <summary>How far an event handler has come.</summary>
public sealed record EventHandlerProgress
{
    /// <summary>The handler and its type of event, such as <c>Mailer:Sold</c>.</summary>
    public required string Name { get; init; }

    /// <summary>How many of its events the log does not record as handled.</summary>
    public required long Pending { get; init; }

    /// <summary>False: the log has the handler, and this node's program does not.</summary>
    public required bool IsRegistered { get; init; }

    /// <summary>The events have reached their bound because of this handler, so commands are refused.</summary>
    public required bool IsBlocking { get; init; }

    /// <summary>Of the event that it is at; null: none is pending.</summary>
    public EventPosition? Position { get; init; }

    /// <summary>That event as JSON.</summary>
    public ByteExcerpt? Event { get; init; }

    /// <summary>It keeps failing, a call does not return, or the program lacks it. Handlers run on the leader, and only the leader knows this.</summary>
    public bool IsStuck { get; init; }

    /// <summary>How often that event has failed. Only the leader knows this.</summary>
    public int Failures { get; init; }

    /// <summary>The type and the message of the last of those failures; null: there is none.</summary>
    public string? LastFailure { get; init; }
}

/// <summary>The first bytes of a state, a command or a reply.</summary>
/// <param name="Start">All of it, unless <see cref="IsCut"/>. A cut may lie inside a character.</param>
/// <param name="Length">Of the whole; null: it is longer, and was not measured.</param>
public sealed record ByteExcerpt(ReadOnlyMemory<byte> Start, long? Length)
{
    /// <summary>Whether there is more than <see cref="Start"/>.</summary>
    public bool IsCut => Length != Start.Length;

    /// <summary>The bytes as UTF-8, with an ellipsis behind them if they are cut.</summary>
    public override string ToString() => Encoding.UTF8.GetString(Start.Span) + (IsCut ? "…" : "");
}
