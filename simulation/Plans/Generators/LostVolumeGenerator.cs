using DEngine.Core.Raft;
using DEngine.Protocol.Primitives;

namespace DEngine.Simulation.Plans.Generators;

/// <summary>Selects the runs in which leaders replace empty members automatically. A profile with that feature wipes disks often.</summary>
internal static class LostVolumeGenerator
{
    /// <summary>
    /// The fraction of the other disk-wiping runs that enable automatic replacement. In those runs an operator replaces members too, and the feature level may
    /// be too low.
    /// </summary>
    private const double Share = 0.4;

    public static RunPlan Generate(RunPlan plan)
    {
        DeterministicRandom random = new RandomStreams(plan.Seed).Of(Concern.LostVolumes);

        // As in all runs that wipe disks, no node stays broken, because broken and wiped nodes together could be a majority.
        if (plan.Profile.Has(Feature.LostVolumes))
            plan = plan with { Faults = plan.Faults.With(FaultKind.Wipe, 2 + (plan.Faults.TotalWeight / 2)), FinalState = new FinalState[plan.NodeCount] };
        if (plan.Faults.WeightOf(FaultKind.Wipe) == 0 || !plan.Profile.Picks(Feature.LostVolumes, Share, ref random)) return plan;
        RaftOptions raft = plan.Node.Raft;
        TimeSpan wait = random.Between(raft.HeartbeatInterval, raft.ElectionTimeoutMax * (random.Chance(0.7) ? 1 : 4));
        return plan with { Node = plan.Node with { Raft = raft with { ReplaceEmptyAfter = wait } } };
    }
}
