using DEngine.Protocol.Primitives;
using DEngine.Simulation.Plans.Generators;

namespace DEngine.Simulation.Plans.FaultProfiles;

/// <summary>Fault profiles in which an operator does not wait for a node that is down (Y6, Y7).</summary>
internal static class LossFaultProfiles
{
    /// <summary>The fraction of the memory-first runs with three or more nodes that use this fault profile.</summary>
    private const double Share = 0.3;

    public static RunPlan Generate(RunPlan plan)
    {
        DeterministicRandom random = new RandomStreams(plan.Seed).Of(Concern.Loss, 1);
        if (plan.Disk.Flush is null || plan.NodeCount < 3 || plan.Faults.SparesProcesses || !random.Chance(Share)) return plan;
        return plan with { Faults = plan.Faults.With(FaultKind.GiveUp, 2 + plan.Faults.TotalWeight) };
    }
}
