using DEngine.Protocol.Primitives;

namespace DEngine.Simulation.Plans.Generators;

/// <summary>
/// Selects the runs in which entire data directories are replaced by a stale copy, mixed up, or taken from another cluster. Only runs that wipe disks or change
/// the membership qualify, because their operator knows how to bring such a member back.
/// </summary>
internal static class DirectoriesGenerator
{
    private const double Share = 0.3;

    public static RunPlan Generate(RunPlan plan)
    {
        DeterministicRandom random = new RandomStreams(plan.Seed).Of(Concern.Directories);
        int changes = plan.Faults.WeightOf(FaultKind.Membership) + plan.Faults.WeightOf(FaultKind.Wipe);
        if (plan.NodeCount < 3 || plan.Faults.SparesProcesses || changes == 0 || !random.Chance(Share)) return plan;
        return plan with { Faults = plan.Faults.With(FaultKind.Directory, 2 + (int)random.Next(2 + (plan.Faults.TotalWeight / 3))) };
    }
}
