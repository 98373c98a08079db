using DEngine.Core.StateMachine.Services;
using DEngine.Protocol.Services;
using DEngine.Simulation.Invariants;

namespace DEngine.Simulation.Machines.Services;

/// <summary>
/// Checks the time limit that the manual states for an external call (U12): its deadline, plus a grace period if it was made in an earlier term. The leader
/// must start no attempt after that limit, and must not time out the call before it. This checker uses the leader's own clocks, and is exact.
/// <see cref="CallAgeChecker"/> uses true time.
/// </summary>
/// <param name="Service">The leader's replica.</param>
/// <param name="TermStartIndex">The index of the leader's first entry.</param>
internal readonly record struct CallTimeChecker(ServiceCore Service, long TermStartIndex)
{
    private static readonly TimeSpan GraceMax = TimeSpan.FromMinutes(1);

    /// <summary>The engine rounds a service's time down to milliseconds.</summary>
    private static readonly TimeSpan Rounding = TimeSpan.FromMilliseconds(1);

    public bool IsOverdue(PendingCall call) => TimeFor(call) > LimitOf(call);

    public void OnAttempt(PendingCall call)
    {
        if (TimeFor(call) - Rounding > LimitOf(call))
            throw Violation($"the call {call.Id.Key} is attempted at {TimeFor(call)}, although it had to end at {LimitOf(call)}");
    }

    /// <summary>Checks a leader's proposal to time out a call.</summary>
    public void OnGivenUp(CallId id)
    {
        if (Service.Applied.PendingCalls.Find(id) is not { } call) return;
        if (!IsOverdue(call)) throw Violation($"the call {id.Key} is given up at {TimeFor(call)}, although it has time until {LimitOf(call)}");
        if (TypeOf(call)?.Queue?.Find(id)?.Outcome is not null) throw Violation($"the call {id.Key} is given up by a node that holds its outcome");
    }

    /// <summary>Returns the call's timeout plus its grace period, or <see cref="TimeSpan.MaxValue"/> if it has no timeout.</summary>
    public TimeSpan AllowedTimeOf(PendingCall call)
    {
        if (TypeOf(call)?.GiveUpTimeout is not { } timeout) return TimeSpan.MaxValue;
        return call.Id.Index >= TermStartIndex ? timeout : ServiceTime.After(timeout, timeout < GraceMax ? timeout : GraceMax);
    }

    /// <summary>Returns the elapsed time at which the call must end at the latest.</summary>
    public TimeSpan LimitOf(PendingCall call) => ServiceTime.After(call.MadeAt.Elapsed, AllowedTimeOf(call));

    private static ViolationException Violation(string what) => new($"OWN {what} (U12)");

    /// <summary>
    /// Returns the leader's elapsed time, to compare with a call's limit. Elapsed time stops while a cluster has no leader, but the date (wall-clock time)
    /// does not. For a call of an earlier term, this adds the amount by which the date has gained on the elapsed time since the call was made.
    /// </summary>
    private TimeSpan TimeFor(PendingCall call) =>
        call.Id.Index < TermStartIndex && call.MadeAt.DateMs != 0 && Service.TermDateOffsetMs > call.MadeAt.DateOffsetMs
            ? Service.LastDeadlineCheckTime + TimeSpan.FromMilliseconds(Service.TermDateOffsetMs - call.MadeAt.DateOffsetMs) : Service.LastDeadlineCheckTime;

    private CallType? TypeOf(PendingCall call) => Service.Messages.Find(call.Message) as CallType;
}
