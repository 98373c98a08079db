using System.Collections;
using DEngine.Core.StateMachine.Services;

namespace DEngine.Simulation.Machines.Services;

/// <summary>Pending timers for a model. A command is decoded only when it is looked at, because most models look at few.</summary>
internal sealed class TimerList(TimerSet timers, ServiceCore service) : IReadOnlyList<ScheduledTimer>
{
    public int Count => timers.Delayed.Count;

    public ScheduledTimer this[int index] => Decode(timers.Delayed[index]);

    public IEnumerator<ScheduledTimer> GetEnumerator() => timers.Delayed.Select(Decode).GetEnumerator();

    IEnumerator IEnumerable.GetEnumerator() => GetEnumerator();

    private ScheduledTimer Decode(PendingTimer timer) => new(timer.Key, timer.Due, (service.Unnamed ?? service.Messages.Find(timer.Message))!.Format.Read(timer.Json)!);
}
