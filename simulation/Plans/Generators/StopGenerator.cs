using DEngine.Protocol.Primitives;

namespace DEngine.Simulation.Plans.Generators;

/// <summary>Selects the runs in which nodes are shut down gracefully, in whatever state they are, as by an operator or an upgrade.</summary>
internal static class StopGenerator
{
    private const double Share = 0.3;

    public static RunPlan Generate(RunPlan plan)
    {
        DeterministicRandom random = new RandomStreams(plan.Seed).Of(Concern.Stopping);
        if (plan.Faults.SparesProcesses || !random.Chance(Share)) return plan;
        FaultPlan faults = plan.Faults.With(FaultKind.Stop, (int)random.Between(2, 20));

        // In half of these runs, make it likely that a disk is full when the shutdown comes.
        if (random.Chance(0.5)) faults = faults.With(FaultKind.DiskFull, Math.Max(faults.WeightOf(FaultKind.DiskFull), faults.WeightOf(FaultKind.Stop)));
        return plan with { Faults = faults };
    }
}
