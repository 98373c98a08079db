using DEngine.Protocol.Primitives;

namespace DEngine.Simulation.Plans.Drawing;

/// <summary>Draws how often states are compared, and in which runs one node's goes wrong.</summary>
internal static class WrongEffectDraw
{
    /// <summary>Share of the runs of three nodes or more in which a command has another effect on one of them.</summary>
    private const double Share = 0.24;

    public static RunPlan Draw(RunPlan plan)
    {
        DeterministicRandom random = new Draws(plan.Seed).Of(Concern.WrongEffect);
        plan = plan with { Node = plan.Node with { DigestInterval = plan.Node.Raft.ElectionTimeoutMin * (0.2 + (1.5 * random.NextDouble())) } };
        if (plan.NodeCount < 3 || !random.Chance(Share) || plan.Faults.SparesProcesses) return plan;

        // Few runs have a wrong state, so by chance alone it would seldom meet a full disk or damage.
        int weight = 1 + (plan.Faults.TotalWeight / 4);
        FaultPlan faults = random.Chance(0.3) ? plan.Faults.With(FaultKind.DiskFull, weight) : plan.Faults;
        if (random.Chance(0.3)) faults = faults.With(FaultKind.Damage, weight);

        // The node that stops is gone for good, so no other is left broken. Before other losses the nemesis asks the oracle.
        return plan with
        {
            Faults = faults.With(FaultKind.WrongEffect, weight),
            Aftermath = new Aftermath[plan.NodeCount],
        };
    }
}
