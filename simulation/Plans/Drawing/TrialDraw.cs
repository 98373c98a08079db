using DEngine.Protocol.Primitives;

namespace DEngine.Simulation.Plans.Drawing;

/// <summary>Draws how many copies of directories are damaged and started on, and in which runs a log that lags behind a snapshot finds no room.</summary>
internal static class TrialDraw
{
    public static RunPlan Draw(RunPlan plan)
    {
        DeterministicRandom random = new Draws(plan.Seed).Of(Concern.Trials);
        plan = plan with { PartTrials = 1, Disk = plan.Disk with { TrialsMax = (int)random.Between(0, 2) } };
        return random.Chance(plan.Faults.HangsInParts ? 0.7 : 0.2) ? plan with { Faults = plan.Faults.With(Moment.Outrun, 0.5) } : plan;
    }
}
