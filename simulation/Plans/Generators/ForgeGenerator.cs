using DEngine.Protocol.Primitives;

namespace DEngine.Simulation.Plans.Generators;

/// <summary>Selects the runs in which a faulty node sends messages that no correct node would send.</summary>
internal static class ForgeGenerator
{
    private const double Share = 0.15;

    public static RunPlan Generate(RunPlan plan)
    {
        DeterministicRandom random = new RandomStreams(plan.Seed).Of(Concern.Forging);
        if (plan.NodeCount < 2 || !random.Chance(Share)) return plan;
        return plan with { Faults = plan.Faults.With(FaultKind.Forge, (int)random.Between(2, 10 + plan.Faults.TotalWeight)) };
    }
}
