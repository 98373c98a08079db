using DEngine.Simulation.Scenarios.Steps;

namespace DEngine.Simulation.Scenarios;

/// <summary>
/// All the external steps of a run. Together with the plan and the code, they determine the run. A script is either recorded during a random run or read from a
/// scenario, and replaying a recording reproduces the same run.
/// </summary>
internal sealed class RunScript
{
    /// <summary>The steps in time order. Steps with the same time run in list order, before any other event at that time.</summary>
    public List<TimedStep> Steps { get; } = [];

    /// <summary>The frames that are not delivered normally, and what happens to each.</summary>
    public Dictionary<FrameName, FrameFate> Fates { get; } = [];

    /// <summary>The crashes that are triggered when a node becomes the leader of a term.</summary>
    public List<CrashNewLeaderStep> NewLeaders { get; } = [];

    /// <summary>
    /// Shortens the recorded stall of a read step, when the stalled pass had to resume early because a random run was due to choose its next step. A script
    /// omits such decisions if they had no effect, so a replay might not interrupt the stall. The read step therefore has to state how long the pass stalled.
    /// </summary>
    /// <param name="read">The read for which the pass stalled.</param>
    /// <param name="until">The time of the decision, measured from the beginning of the stall.</param>
    public void EndBeforeDecision(ThreadReadStep read, TimeSpan until)
    {
        int at = Steps.FindLastIndex(timed => ReferenceEquals(timed.Step, read));
        if (at >= 0) Steps[at] = Steps[at] with { Step = read with { Stall = until - new TimeSpan(1) } };
    }

    /// <summary>The number of decisions in the script.</summary>
    public int Count => Steps.Count + Fates.Count + NewLeaders.Count;
}

/// <summary>A step, and the true time at which it is performed.</summary>
internal readonly record struct TimedStep(TimeSpan At, Step Step);
