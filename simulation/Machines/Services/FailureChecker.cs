using DEngine.Core.StateMachine.Services;
using DEngine.Simulation.Invariants;
using static DEngine.Simulation.Machines.Services.AlarmService;

namespace DEngine.Simulation.Machines.Services;

/// <summary>
/// Checks that a timer or a call result that throws is kept until an operator retries or drops it, which happens only once. A failed timer is also removed when
/// its key is set or canceled. When there is no space left, the oldest failed timer is removed and counted (U13).
/// </summary>
internal sealed class FailureChecker
{
    private readonly List<(long Index, bool IsTimer, string Key, object Command)> _kept = [];
    private long _dropped;

    /// <summary>Checks an operator's admin request that retries or drops the command that threw at <paramref name="index"/>.</summary>
    public void OnResolved(long index, object command)
    {
        if (_kept.RemoveAll(kept => kept.Index == index && kept.Command.Equals(command)) == 0)
            throw Violation($"an admin request resolves {command} of entry {index}, which is not kept as a failed command");
    }

    public void OnThrown(long index, KeptCommand thrown, object command)
    {
        _kept.Add((index, thrown.IsTimer, thrown.Key, command));
        if (_kept.Count(kept => kept.IsTimer) <= FailedTimersMax) return;
        _kept.RemoveAt(_kept.FindIndex(kept => kept.IsTimer));
        _dropped++;
    }

    /// <param name="done">The command, or null if it threw an exception or was dropped.</param>
    /// <param name="shown">The service's data after the entry.</param>
    public void OnApplied(object? done, ServiceData shown)
    {
        foreach (object part in PartsOf(done))
        {
            string? replaced = part switch { SetAlarm set => set.Alarm.Key, Snooze snooze => snooze.Alarm.Key, Cancel cancel => cancel.Key, _ => null };
            _kept.RemoveAll(kept => kept.IsTimer && kept.Key == replaced);
        }

        long[] indexes = [.. shown.Failed.Select(failed => failed.Index)], expected = [.. _kept.Select(kept => kept.Index)];
        if (!indexes.SequenceEqual(expected))
            throw Violation($"the failed entries are [{string.Join(' ', indexes)}], but should be [{string.Join(' ', expected)}]");
        if (shown.DroppedTimers != _dropped) throw Violation($"{shown.DroppedTimers} failed timers are counted as dropped, but {_dropped} were dropped");
    }

    private static ViolationException Violation(string what) => new($"{what} (U13)");
}
