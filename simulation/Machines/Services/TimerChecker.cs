using DEngine.Core.StateMachine.Services;
using DEngine.Simulation.Invariants;
using static DEngine.Simulation.Machines.Services.AlarmService;

namespace DEngine.Simulation.Machines.Services;

/// <summary>
/// Checks that a timer fires once, never before its time or date, and not after it was replaced or canceled. A command that fails sets no timer, and a timer
/// that fails is consumed (U10). The checker relies only on the commands of the <see cref="AlarmService"/>.
/// </summary>
internal sealed class TimerChecker
{
    private readonly Dictionary<string, ScheduledTimer> _pending = [];

    /// <param name="time">The time of the entry.</param>
    /// <param name="firedKey">The key of the timer that fired, or null if no pending timer fired.</param>
    /// <param name="step">The command and its result.</param>
    /// <param name="shown">The service's pending timers after the entry.</param>
    public void OnApplied(ServiceTime time, string? firedKey, MachineCoverage.Decoded step, IReadOnlyList<ScheduledTimer> shown)
    {
        if (firedKey is not null)
        {
            if (!_pending.Remove(firedKey, out ScheduledTimer? timer) || !timer.Command.Equals(step.Command))
                throw Violation($"the timer {firedKey} fires although it has fired, was replaced or was cancelled");
            if (time.Elapsed < timer.Due || time.DateMs < timer.DateMs) throw Violation($"the timer {firedKey} fires early, at {time}: {timer}");
        }

        object? done = step.Failure is null ? step.Command : null;
        int cancelled = 0;
        foreach (object part in PartsOf(done))
        {
            if (part is SetAlarm { Alarm.DelayMs: Timeout.Infinite }) throw Violation("a caller has set a timer with an infinite delay");
            if (part is SetAlarm set) Set(set.Alarm, time);
            if (part is Snooze snooze) Set(snooze.Alarm, time);
            if (part is Alarm { Repeats: > 0 } alarm) Set(alarm with { Repeats = alarm.Repeats - 1 }, time);
            if (part is Cancel cancel && _pending.Remove(cancel.Key)) cancelled++;
        }

        if (done is Cancel ? !Equals(step.Reply, cancelled > 0) : done is Several && !Equals(step.Reply, cancelled))
            throw Violation($"cancelling the timers of {done} returns {step.Reply}, but {cancelled} were pending");

        if (shown.Count != _pending.Count
            || shown.Any(timer => (timer.DateMs == 0 ? timer : timer with { Due = default }) != _pending.GetValueOrDefault(timer.Key)))
            throw Violation(
                $"the pending timers are [{string.Join(", ", shown)}], but should be [{string.Join(", ", _pending.Values.OrderBy(timer => timer.Due))}]");
    }

    private static ViolationException Violation(string what) => new($"{what} (U10)");

    private void Set(Alarm alarm, ServiceTime time) => _pending[alarm.Key] = alarm.IsDated
        ? new ScheduledTimer(alarm.Key, Due: default, alarm) { DateMs = time.DateMs + alarm.DelayMs }
        : new ScheduledTimer(alarm.Key, time.Elapsed + TimeSpan.FromMilliseconds(alarm.DelayMs), alarm);
}
