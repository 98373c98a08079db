using DEngine.Core.StateMachine;

namespace DEngine.Simulation.Machines;

/// <summary>A timer that has not fired yet, as a model sees it.</summary>
/// <param name="Key">Under which it was scheduled.</param>
/// <param name="Due">It fires with an <see cref="ApplyContext.Time"/> that is later than this.</param>
/// <param name="Command">What it will apply.</param>
public sealed record ScheduledTimer(string Key, TimeSpan Due, object Command);
