using DEngine.Protocol.Primitives;

namespace DEngine.Simulation.Plans.Generators;

/// <summary>Selects how often states are compared, and in which runs one node's state diverges.</summary>
internal static class WrongEffectGenerator
{
    /// <summary>The fraction of the runs with three or more nodes in which a command has a different effect on one node.</summary>
    private const double Share = 0.24;

    public static RunPlan Generate(RunPlan plan)
    {
        DeterministicRandom random = new RandomStreams(plan.Seed).Of(Concern.WrongEffect);
        plan = plan with { Node = plan.Node with { DigestInterval = plan.Node.Raft.ElectionTimeoutMin * (0.2 + (1.5 * random.NextDouble())) } };
        if (plan.NodeCount < 3 || !random.Chance(Share) || plan.Faults.SparesProcesses) return plan;

        // Few runs have a diverged state, so by chance alone it would rarely coincide with a full disk or corruption.
        int weight = 1 + (plan.Faults.TotalWeight / 4);
        FaultPlan faults = random.Chance(0.3) ? plan.Faults.With(FaultKind.DiskFull, weight) : plan.Faults;
        if (random.Chance(0.3)) faults = faults.With(FaultKind.Damage, weight);

        // The diverged node stops permanently, so no other node is left broken. The nemesis consults the oracle before it causes other losses.
        return plan with
        {
            Faults = faults.With(FaultKind.WrongEffect, weight),
            FinalState = new FinalState[plan.NodeCount],
        };
    }
}
