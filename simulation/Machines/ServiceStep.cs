using DEngine.Core.StateMachine;

namespace DEngine.Simulation.Machines;

/// <summary>
/// One step of a service as a model sees it: a caller's command or query, a timer that has fired, or the result of a call. A model sees each once, in the order
/// of the log, and throws if something is wrong.
/// </summary>
/// <param name="Context">Index, time and date of its entry. A query has the index of the entry before it.</param>
/// <param name="Command">As its own type: the command, the query, or the request of the call.</param>
/// <param name="Reply">As its own type; of a call, its answer. Null for a command that was added by <c>AddTimer</c>, and for a call without an answer.</param>
/// <param name="State">What readers see after it.</param>
public sealed record ServiceStep<TState>(ApplyContext Context, object Command, object? Reply, TState State)
{
    /// <summary>What the command has emitted, in order.</summary>
    public IReadOnlyList<IEvent> Events { get; init; } = [];

    /// <summary>The timers that are pending after the command, in the order in which they fire.</summary>
    public IReadOnlyList<ScheduledTimer> Timers { get; init; } = [];

    /// <summary>The key of the timer that has fired; null: none has.</summary>
    public string? TimerKey { get; init; }

    /// <summary>The key of the call whose result the service has got; null: the step is no result.</summary>
    public string? CallKey { get; init; }

    /// <summary>How that call has ended; null: the step is no result.</summary>
    public CallOutcome? Outcome { get; init; }

    /// <summary>The keys of the calls that are pending after the step.</summary>
    public IReadOnlyList<string> PendingCalls { get; init; } = [];

    /// <summary>
    /// What the outside world has done so far, once for each key and oldest first. Two effects for one purchase are a double charge. In a restored cluster they
    /// include what was done after the backup, which the state does not know of.
    /// </summary>
    public IReadOnlyList<CallEffect> Effects { get; init; } = [];
}
