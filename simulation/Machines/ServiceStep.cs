using DEngine.Core.StateMachine;

namespace DEngine.Simulation.Machines;

/// <summary>
/// One command of a service as a model sees it: a caller's, or that of a timer which has fired. A model sees each once, in the order of the log, and throws if
/// something is wrong.
/// </summary>
/// <param name="Context">Index, time and date of its entry.</param>
/// <param name="Command">As its own type.</param>
/// <param name="Reply">As its own type; null for a command that was added by <c>AddTimer</c>.</param>
/// <param name="State">What readers see after it.</param>
public sealed record ServiceStep<TState>(ApplyContext Context, object Command, object? Reply, TState State)
{
    /// <summary>What the command has emitted, in order.</summary>
    public IReadOnlyList<IEvent> Events { get; init; } = [];

    /// <summary>The timers that are pending after the command, in the order in which they fire.</summary>
    public IReadOnlyList<ScheduledTimer> Timers { get; init; } = [];

    /// <summary>The key of the timer that has fired; null: a caller has sent the command.</summary>
    public string? TimerKey { get; init; }
}
