using DEngine.Core.StateMachine;

namespace DEngine.Simulation.Machines;

/// <summary>Describes a pending timer to a model, which is the code that checks a simulated run.</summary>
/// <param name="Key">The key with which the timer was scheduled.</param>
/// <param name="Due">
/// The elapsed cluster time at which the timer is due. The timer fires after this time, so its command sees a later <see cref="ApplyContext.Time"/>. For a
/// timer that was set for a <see cref="Date"/>, this value is an estimate.
/// </param>
/// <param name="Command">The command that the timer applies when it fires.</param>
public sealed record ScheduledTimer(string Key, TimeSpan Due, object Command)
{
#pragma warning disable RS0030 // The date comes from the log, and no clock is read.
    /// <summary>Gets the date and time at which the timer fires, or null if it was scheduled with a delay.</summary>
    public DateTimeOffset? Date => DateMs == 0 ? null : DateTimeOffset.FromUnixTimeMilliseconds(DateMs);
#pragma warning restore RS0030

    /// <summary><see cref="Date"/> in milliseconds since 1970, or 0 if there is none.</summary>
    internal long DateMs { get; init; }
}
