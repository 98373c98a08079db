using DEngine.Core.StateMachine.Services;
using DEngine.Protocol.Log;
using DEngine.Protocol.Services;
using DEngine.Simulation.Invariants;
using DEngine.Simulation.Machines.Services;
using DEngine.Simulation.Tests.Invariants;
using static DEngine.Simulation.Tests.Invariants.Stage;

namespace DEngine.Simulation.Tests.Machines;

/// <summary>
/// Tests that the checkers of time limits detect both late and early actions. In each test, n1 leads and its service has a timer that is due
/// in ten seconds.
/// </summary>
public sealed class TimeLimitCheckerTests
{
    private readonly Stage _stage = new(
        """wait 500ms; c0 add count0 proposing SetAlarm:{"Alarm":{"Key":"a","DelayMs":10000,"Token":1}} via n1; until c0 ok; wait 50ms""",
        settings: "forming yes, own-machine service", election: "until n1 leads and all level 0.9");

    [Fact]
    public void A_healthy_leader_that_does_not_fire_a_timer_is_detected()
    {
        var checker = new LatenessChecker(_stage.Node(1), _stage.Options);
        TimeSpan now = _stage[1].Now;
        Pass(Ms(9_900));
        AssertViolation("LATE", "fire the timer a", () => Pass(Ms(400)));

        void Pass(TimeSpan time)
        {
            for (TimeSpan end = now + time; now < end; now += Ms(20)) checker.OnPass(_stage[1].OwnReplica, hasOutcome: _ => false, now);
        }
    }

    [Fact]
    public void A_call_that_is_attempted_late_or_given_up_early_in_real_time_is_detected()
    {
        Entry made = _stage.Raft(1).Log[_stage.Raft(1).Log.LastIndex];
        var call = new PendingCall(new CallId("c", made.Index, 0), new ServiceTime(made.Stamp.Time, DateMs: 0), "Question", []);
        var checker = new CallAgeChecker(_stage.World, _stage.Plan, _stage[1]);
        AssertViolation("OWN", "is given up", () => checker.OnGivenUp(call, allowed: Ms(2_000)));

        checker.OnPass(_stage.World.Queue.Now + Ms(1_900));
        checker.OnAttempt(call, allowed: Ms(2_000));
        checker.OnPass(_stage.World.Queue.Now + Ms(3_000));
        AssertViolation("OWN", "is attempted", () => checker.OnAttempt(call, allowed: Ms(2_000)));
    }
}
