using DEngine.Core.StateMachine;

namespace DEngine.Simulation.Machines;

/// <summary>A timer that has not fired yet, as a model sees it.</summary>
/// <param name="Key">Under which it was scheduled.</param>
/// <param name="Due">It fires with an <see cref="ApplyContext.Time"/> that is later than this. Of a timer with a <see cref="Date"/>, this is an estimate.</param>
/// <param name="Command">What it will apply.</param>
public sealed record ScheduledTimer(string Key, TimeSpan Due, object Command)
{
#pragma warning disable RS0030 // The date comes from the log, and no clock is read.
    /// <summary>The date at which it fires; null: it was set for a delay.</summary>
    public DateTimeOffset? Date => DateMs == 0 ? null : DateTimeOffset.FromUnixTimeMilliseconds(DateMs);
#pragma warning restore RS0030

    /// <summary><see cref="Date"/> in milliseconds since 1970; 0: none.</summary>
    internal long DateMs { get; init; }
}
