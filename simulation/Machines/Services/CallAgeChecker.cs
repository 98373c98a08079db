using DEngine.Core.StateMachine.Services;
using DEngine.Simulation.Invariants;
using DEngine.Simulation.Plans;
using DEngine.Simulation.World;
using DEngine.Simulation.World.Nodes;

namespace DEngine.Simulation.Machines.Services;

/// <summary>
/// Checks the time limit of an external call against true time, which no outage stops (U12). A leader must neither start an attempt long after the limit nor
/// time out the call long before it. The check needs accurate clocks, so it is skipped in runs with a clock fault or a wrong wall clock.
/// </summary>
internal sealed class CallAgeChecker(SimulatedWorld world, RunPlan plan, SimulatedNode node)
{
    /// <summary>The manual allows the cluster's date to be this far from the voters' clocks.</summary>
    private static readonly TimeSpan DateTolerance = TimeSpan.FromMilliseconds(100 + WallClocks.SkewMsMax);

    /// <summary>
    /// The true time at which the node last read its clock, plus the time that the simulator has made the service's clock skip. A paused node cannot know
    /// of any later time.
    /// </summary>
    private TimeSpan _passAt;

    private TimeSpan Skipped => world.Machine!.Clock.SkippedBefore(node.Node!.AppliedIndex + 1);

    /// <param name="began">The true time at which the pass began.</param>
    public void OnPass(TimeSpan began)
    {
        if (world.Machine!.MayRunTimersAndCalls) _passAt = began + Skipped;
    }

    /// <param name="call">The call whose attempt starts.</param>
    /// <param name="allowed">Its timeout, plus its grace period if it has one.</param>
    public void OnAttempt(PendingCall call, TimeSpan allowed)
    {
        if (_passAt - MadeAt(call) is { } age && age - ToleranceOf(age) > allowed)
            throw Violation(
                $"the call {call.Id.Key} is attempted {age.TotalMilliseconds:0} ms after it was made; its time limit was {allowed.TotalMilliseconds:0} ms");
    }

    /// <param name="call">The call that the leader proposes to time out.</param>
    /// <param name="allowed">Its timeout, plus its grace period if it has one.</param>
    public void OnGivenUp(PendingCall call, TimeSpan allowed)
    {
        if (world.Queue.Now + Skipped - MadeAt(call) is { } age && age + ToleranceOf(age) < allowed)
            throw Violation(
                $"the call {call.Id.Key} is given up {age.TotalMilliseconds:0} ms after it was made; its time limit was {allowed.TotalMilliseconds:0} ms");
    }

    private static ViolationException Violation(string what) => new($"OWN {what} (U12)");

    /// <summary>An age is the difference of two dates. Each may be off by the tolerance, and by the time that a voter's reading was in transit.</summary>
    private TimeSpan ToleranceOf(TimeSpan age) => (2 * (DateTolerance + plan.Node.Raft.ElectionTimeoutMax)) + (age.Duration() * plan.Clocks.Drift);

    /// <summary>Returns the true time of the call's entry, including skips, or null if the check does not apply.</summary>
    private TimeSpan? MadeAt(PendingCall call)
    {
        if (world.HasClockFault || world.WallClocks.WrongCount > 0) return null;
        TimeSpan skipped = world.Machine!.Clock.SkippedBefore(call.Id.Index);
        return world.Times.TrueTimeOf(call.Id.Index, call.MadeAt.Elapsed - skipped) + skipped;
    }
}
