using DEngine.Protocol.Services;

namespace DEngine.Core.StateMachine.Services;

/// <summary>
/// Finds the entries that become due in a service merely because time passes: those that fire timers, and those that give up calls. The leader proposes them,
/// and so do tests.
/// </summary>
/// <param name="Service">The service, as of its last entry.</param>
/// <param name="Now">The time of the next entry.</param>
/// <param name="WithTimers">Whether timers are included. If false, they are postponed.</param>
internal readonly record struct DueEntries(ServiceCore Service, ServiceTime Now, bool WithTimers = true)
{
    /// <summary>The time until the next entry is due, or null if there is none. It is zero or negative if an entry is due now.</summary>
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

    /// <summary>Returns the entries that are due, the most overdue first.</summary>
    public IEnumerable<ServiceCommand> Take(int countMax)
    {
        (DueEntries all, ServiceData data) = (this, Service.Applied);
        IEnumerable<(TimeSpan? Left, ServiceCommand Entry)> due = WithTimers
            ? Due(data.Timers.InOrderAt(Now).Select(timer => Of(timer.LeftAt(all.Now), new ServiceCommand.Fire())))
            : [];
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
