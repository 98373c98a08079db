using DEngine.Core.Persistence;
using DEngine.Protocol.Primitives;
using DEngine.Simulation.Plans.Generators;

namespace DEngine.Simulation.Plans.FaultProfiles;

/// <summary>
/// Fault profiles that are added to a plan regardless of what else it contains. No combination is excluded here, because the nemesis checks before each loss
/// whether the cluster can survive it.
/// </summary>
internal static class CombinedFaultProfiles
{
    public static RunPlan Generate(RunPlan plan)
    {
        DeterministicRandom random = new RandomStreams(plan.Seed).Of(Concern.Combination);
        if (random.Chance(0.15)) plan = plan with { Faults = plan.Faults.With(Moment.ReadIndex, 0.1 * random.NextDouble()) };
        bool hasUnlimitedSpace = plan.Disk.CapacityBytes == long.MaxValue;
        if (hasUnlimitedSpace) plan = SizeFaultProfiles.Generate(plan, ref random);
        if (plan.Faults.SparesProcesses) return plan;
        if (hasUnlimitedSpace && random.Chance(0.15)) plan = SmallSegments(plan, ref random);
        if (plan.NodeCount < 3) return plan;
        if (random.Chance(0.08)) return Everything(plan, ref random);
        return random.Chance(0.3) ? plan with { Faults = plan.Faults.With(FaultKind.Damage, 2 + (plan.Faults.TotalWeight / 2)) } : plan;
    }

    /// <summary>
    /// Uses segments that hold only a few records, so that they are created, dropped and recycled constantly. Power can fail between any two operations.
    /// </summary>
    private static RunPlan SmallSegments(RunPlan plan, ref DeterministicRandom random) => plan with
    {
        Disk = plan.Disk with { SegmentBytes = 4096 },
        Workload = plan.Workload.With(ClientFunction.Write, 10) with
        {
            LongValues = 0.8,
            ValueLengthMax = 1000,
            KeyCount = Math.Min(3, plan.Workload.KeyCount),
        },
        Node = plan.Node with
        {
            Snapshots = plan.Node.Snapshots with { IsEnabled = true, EntriesMax = random.Between(2, 20), RetainedEntries = random.Between(0, 30) },
        },
        Faults = plan.Faults.With(FaultKind.CrashAtName, 2 + (plan.Faults.TotalWeight / 2))
            .With(Moment.Ended, plan.Disk.Flush is null ? 0.7 : 0.1).With(Moment.Saved, 0.2 * random.NextDouble()),
    };

    private static RunPlan Everything(RunPlan plan, ref DeterministicRandom random)
    {
        FaultPlan faults = plan.Faults.WithFewerFaultKinds(ref random).With(FaultKind.Forge, 0);
        foreach (FaultKind kind in (FaultKind[])[FaultKind.Membership, FaultKind.Damage, FaultKind.Stop, FaultKind.DiskFull, FaultKind.DiskHang])
            faults = faults.With(kind, 10);
        int nodes = plan.Spares > 0 ? plan.NodeCount : random.Chance(0.3) ? 7 : 5;
        return plan with
        {
            NodeCount = nodes,
            FinalState = new FinalState[nodes],
            Faults = faults.With(FaultKind.Wipe, 3).With(FaultKind.WrongEffect, random.Chance(0.5) ? 4 : 0).With(FaultKind.PowerLossOfAll, 2),
            Disk = plan.Disk with { Flush = random.Chance(0.6) ? new FlushLimits(4, plan.Node.Raft.HeartbeatInterval / 4, 8) : plan.Disk.Flush },
        };
    }
}
