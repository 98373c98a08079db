using DEngine.Core.StateMachine;
using DEngine.Core.StateMachine.Services;
using DEngine.Protocol.Services;
using DEngine.Simulation.Machines.Services;

namespace DEngine.Simulation.Machines;

/// <summary>One command as a model sees it. A model sees each committed command once, in the order of the log, and throws if something is wrong.</summary>
/// <param name="Context">Index, term and time of its entry.</param>
/// <param name="Command">What a client has proposed, or a timer has fired.</param>
/// <param name="Reply">What the state machine has answered.</param>
/// <param name="State">What readers see after it.</param>
public sealed record Applied<TState, TCommand, TReply>(ApplyContext Context, TCommand Command, TReply Reply, TState State)
{
    /// <summary>What the command has emitted, in order.</summary>
    public IReadOnlyList<StateMachineEvent> Events { get; init; } = [];

    /// <summary>The typed events that the command has emitted, in order.</summary>
    public IReadOnlyList<IEvent> StoredEvents { get; init; } = [];

    /// <summary>The timers that are pending after the command, in the order in which they fire.</summary>
    public IReadOnlyList<ScheduledTimer> Timers { get; init; } = [];

    /// <summary>The key of the timer that has fired; null: a client has proposed the command.</summary>
    public string? TimerKey { get; init; }

    /// <summary>The timer or the result of a call that the entry has run or dropped; null: a client has sent the command.</summary>
    internal KeptCommand? Kept { get; init; }

    /// <summary>Null: the entry is no operator's order about a command that has thrown.</summary>
    internal ServiceCommand.Resolve? Order { get; init; }

    /// <summary>It is a query and its result, and has no entry of its own.</summary>
    internal bool IsQuery { get; init; }

    /// <summary>What the service has called.</summary>
    internal OutsideWorld? Outside { get; init; }

    /// <summary>Compares context, command, reply and state, but not the events and timers.</summary>
    public bool Equals(Applied<TState, TCommand, TReply>? other) =>
        other is not null && (Context, Command, Reply, State).Equals((other.Context, other.Command, other.Reply, other.State));

    /// <inheritdoc/>
    public override int GetHashCode() => (int)Context.Index;

    /// <summary>The same entry in the application's types.</summary>
    internal Applied<TOtherState, TOtherCommand, TOtherReply> As<TOtherState, TOtherCommand, TOtherReply>(TOtherCommand command, TOtherReply reply, TOtherState state) =>
        new(Context, command, reply, state) { Events = Events, StoredEvents = StoredEvents, Timers = Timers, TimerKey = TimerKey };
}
