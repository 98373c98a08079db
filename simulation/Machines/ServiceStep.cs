using DEngine.Core.StateMachine;

namespace DEngine.Simulation.Machines;

/// <summary>
/// Describes one step of a service to a model, which is the code that checks a simulated run. A step is a command, a query, a fired timer or the result of an
/// external call. The model receives each step once, in log order, and throws an exception if a result is wrong.
/// </summary>
/// <param name="Context">The index, time and date of the step's log entry. A query has the index of the preceding entry.</param>
/// <param name="Command">The command, the query or the request of the external call, as an object of its own type.</param>
/// <param name="Reply">
/// The reply, or the response to the external call, as an object of its own type. It is null for a command that was registered with <c>AddTimer</c>, and for an
/// external call that ended without a response.
/// </param>
/// <param name="State">The state that readers see after the step.</param>
public sealed record ServiceStep<TState>(ApplyContext Context, object Command, object? Reply, TState State)
{
    /// <summary>Gets the events that the step emitted, in order.</summary>
    public IReadOnlyList<IEvent> Events { get; init; } = [];

    /// <summary>Gets the timers that are pending after the step, in the order in which they will fire.</summary>
    public IReadOnlyList<ScheduledTimer> Timers { get; init; } = [];

    /// <summary>Gets the key of the timer that fired, or null if the step is not a timer.</summary>
    public string? TimerKey { get; init; }

    /// <summary>Gets the idempotency key of the external call that ended, or null if the step is not the result of an external call.</summary>
    public string? CallKey { get; init; }

    /// <summary>Gets the outcome of the external call that ended, or null if the step is not the result of an external call.</summary>
    public CallOutcome? Outcome { get; init; }

    /// <summary>Gets the idempotency keys of the external calls that are pending after the step.</summary>
    public IReadOnlyList<string> PendingCalls { get; init; } = [];

    /// <summary>
    /// Gets the actions (effects) that the simulated external system has performed so far, one for each idempotency key of an external call, oldest first. For
    /// example, two effects for one purchase are a double charge. In a restored cluster, the list includes effects that happened after the backup, which the
    /// service's state does not reflect.
    /// </summary>
    public IReadOnlyList<CallEffect> Effects { get; init; } = [];
}
