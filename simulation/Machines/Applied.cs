using DEngine.Core.StateMachine;
using DEngine.Core.StateMachine.Services;
using DEngine.Protocol.Services;
using DEngine.Simulation.Machines.Services;

namespace DEngine.Simulation.Machines;

/// <summary>
/// Describes one committed command to a model, which is the code that checks a simulated run. The model receives each committed command once, in log order, and
/// throws an exception if a result is wrong.
/// </summary>
/// <param name="Context">The index, term and time of the command's log entry.</param>
/// <param name="Command">The command that a client proposed or a timer fired.</param>
/// <param name="Reply">The state machine's reply.</param>
/// <param name="State">The state that readers see after the command.</param>
public sealed record Applied<TState, TCommand, TReply>(ApplyContext Context, TCommand Command, TReply Reply, TState State)
{
    /// <summary>Gets the events that the command emitted as bytes or text, in order. Such events are not stored.</summary>
    public IReadOnlyList<StateMachineEvent> Events { get; init; } = [];

    /// <summary>Gets the <see cref="IEvent"/> objects that the command emitted, in order. Such events are stored with the state.</summary>
    public IReadOnlyList<IEvent> StoredEvents { get; init; } = [];

    /// <summary>Gets the timers that are pending after the command, in the order in which they will fire.</summary>
    public IReadOnlyList<ScheduledTimer> Timers { get; init; } = [];

    /// <summary>Gets the key of the timer that fired the command, or null if a client proposed it.</summary>
    public string? TimerKey { get; init; }

    /// <summary>The timer or external call result that the entry ran or dropped, or null if a client sent the command.</summary>
    internal KeptCommand? Kept { get; init; }

    /// <summary>The operator's admin request about a command that threw an exception, or null if the entry is not such a request.</summary>
    internal ServiceCommand.Resolve? AdminRequest { get; init; }

    /// <summary>Whether this describes a query and its result, which have no log entry of their own.</summary>
    internal bool IsQuery { get; init; }

    /// <summary>The simulated external system that the service calls.</summary>
    internal ExternalSystem? ExternalSystem { get; init; }

    /// <summary>Compares the context, command, reply and state with those of another instance. Events and timers are not compared.</summary>
    public bool Equals(Applied<TState, TCommand, TReply>? other) =>
        other is not null && (Context, Command, Reply, State).Equals((other.Context, other.Command, other.Reply, other.State));

    /// <inheritdoc/>
    public override int GetHashCode() => (int)Context.Index;

    /// <summary>Returns a description of the same entry that uses the application's types.</summary>
    internal Applied<TOtherState, TOtherCommand, TOtherReply> As<TOtherState, TOtherCommand, TOtherReply>(
        TOtherCommand command, TOtherReply reply, TOtherState state) =>
        new(Context, command, reply, state) { Events = Events, StoredEvents = StoredEvents, Timers = Timers, TimerKey = TimerKey };
}
