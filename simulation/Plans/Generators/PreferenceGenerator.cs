using DEngine.Protocol.Primitives;

namespace DEngine.Simulation.Plans.Generators;

/// <summary>Selects the runs in which the nodes have preferred leaders. Such a run keeps all its other faults.</summary>
internal static class PreferenceGenerator
{
    /// <summary>In most of these runs no transfer happens, because faults follow each other too quickly or the feature level is too low.</summary>
    private const double Share = 0.7;

    public static RunPlan Generate(RunPlan plan)
    {
        DeterministicRandom random = new RandomStreams(plan.Seed).Of(Concern.PreferredLeaders);
        if (plan.NodeCount < 2 || !random.Chance(Share)) return plan;
        return plan with
        {
            Preference = (PreferencePlan)random.Between(1, 3),
            Node = plan.Node with { PreferenceSuspension = plan.Node.Raft.ElectionTimeoutMax * random.Between(5, 40) },
        };
    }
}
