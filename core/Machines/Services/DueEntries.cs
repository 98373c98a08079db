using DEngine.Protocol.Services;

namespace DEngine.Core.StateMachine.Services;

/// <summary>The entries that time alone makes due in a service: those that fire timers, and those that give calls up. The leader proposes them, and so does a test.</summary>
/// <param name="Service">As of its last entry.</param>
/// <param name="Now">The time of the next entry.</param>
/// <param name="WithTimers">False: timers wait.</param>
internal readonly record struct DueEntries(ServiceCore Service, ServiceTime Now, bool WithTimers = true)
{
    /// <summary>How long until the next one; zero or less: one is due. Null: there is none.</summary>
    public TimeSpan? Left
    {
        get
        {
            TimeSpan? left = WithTimers ? Service.Applied.Timers.NextAt(Now)?.LeftAt(Now) : null;
            if (Service.Applied.PendingCalls.Count == 0) return left;
            foreach (CallType type in CallTypes)
            {
                foreach (IEnumerable<PendingCall> calls in type.ExpiringIn(Service))
                {
                    if (calls.FirstOrDefault() is { } oldest && LeftOf(type, oldest) is { } ofCall && !(left < ofCall)) left = ofCall;
                }
            }

            return left;
        }
    }

    private IEnumerable<CallType> CallTypes => Service.Messages.All.OfType<CallType>();

    /// <summary>Those that are due, the most overdue first.</summary>
    public IEnumerable<ServiceCommand> Take(int countMax)
    {
        (DueEntries all, ServiceData data) = (this, Service.Applied);
        IEnumerable<(TimeSpan? Left, ServiceCommand Entry)> due = WithTimers ? Due(data.Timers.InOrderAt(Now).Select(timer => Of(timer.LeftAt(all.Now), new ServiceCommand.Fire()))) : [];
        foreach (CallType type in CallTypes.OrderBy(static type => type.Name, StringComparer.Ordinal))
        {
            foreach (IEnumerable<PendingCall> calls in type.ExpiringIn(Service))
                due = due.Concat(Due(calls.Select(call => Of(all.LeftOf(type, call), call.EndAs(CallOutcome.Unknown)))));
        }

        return due.OrderBy(static next => next.Left).Take(countMax).Select(static next => next.Entry);

        static (TimeSpan? Left, ServiceCommand Entry) Of(TimeSpan? left, ServiceCommand entry) => (left, entry);

        IEnumerable<(TimeSpan? Left, ServiceCommand Entry)> Due(IEnumerable<(TimeSpan? Left, ServiceCommand Entry)> inOrder) =>
            inOrder.Take(countMax).TakeWhile(static next => next.Left <= TimeSpan.Zero);
    }

    private TimeSpan? LeftOf(CallType type, PendingCall call) => type.LeftAt(call, Now, Service);
}
