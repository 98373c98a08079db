using System.Collections;
using DEngine.Core.StateMachine.Services;

namespace DEngine.Simulation.Machines.Services;

/// <summary>
/// The list of pending timers that a model sees. A timer's command is decoded only when it is accessed, because most models access few of them.
/// </summary>
internal sealed class TimerList(TimerSet timers, ServiceCore service, ServiceTime now) : IReadOnlyList<ScheduledTimer>
{
    public int Count => timers.Count;

    private IReadOnlyList<PendingTimer> InOrder => field ??= timers.Dated.Count == 0 ? timers.Delayed : [.. timers.InOrderAt(now)];

    public ScheduledTimer this[int index] => Decode(InOrder[index]);

    public IEnumerator<ScheduledTimer> GetEnumerator() => InOrder.Select(Decode).GetEnumerator();

    IEnumerator IEnumerable.GetEnumerator() => GetEnumerator();

    private ScheduledTimer Decode(PendingTimer timer)
    {
        object command = (service.Unnamed ?? service.Messages.Find(timer.Message))!.Format.Read(timer.Json)!;
        return timer.IsDated
            ? new(timer.Key, now.Elapsed + timer.LeftAt(now), command) { DateMs = (long)timer.Due.TotalMilliseconds }
            : new(timer.Key, timer.Due, command);
    }
}
