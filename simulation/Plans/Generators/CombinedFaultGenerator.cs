using DEngine.Core.Scrub;
using DEngine.Core.Snapshots;
using DEngine.Protocol.Primitives;
using DEngine.Simulation.Machines.Durable;

namespace DEngine.Simulation.Plans.Generators;

/// <summary>
/// Selects the runs in which a disk fault meets a second fault, or hits data while it is needed. Independent faults almost never coincide like that. It also
/// gives those runs what the faults need: several segments, frequent snapshots, or commands that read values from pages.
/// </summary>
internal static class CombinedFaultGenerator
{
    private const double SecondFaultShare = 0.1, UnreadableShare = 0.04, UnreadablePagesShare = 0.15, FullDiskShare = 0.04;

    /// <summary>The share for the runs with a durable state machine or an only node. They are few, and a fault takes other paths in them.</summary>
    private const double RareClusterShare = 0.3;

    private const int FrequentFileFaultPercent = 45;

    public static RunPlan Generate(RunPlan plan)
    {
        DeterministicRandom random = new RandomStreams(plan.Seed).Of(Concern.Rot, 1);
        if (plan.Faults.SparesProcesses || plan.Faults.WeightOf(FaultKind.WrongEffect) > 0) return plan;
        if (plan.Application.HasDurableMachine && new RandomStreams(plan.Seed).Of(Concern.Rot, 2).Chance(RareClusterShare))
            plan = plan with { Application = plan.Application with { FileFaultPercent = FrequentFileFaultPercent } };
        bool isAlone = plan.NodeCount == 1;
        if (random.Chance(isAlone ? RareClusterShare : SecondFaultShare) && plan.NodeCount != 2) return WithSecondFaults(plan, ref random);
        if (!plan.Node.Snapshots.IsEnabled) return plan;
        if (random.Chance(plan.Pages.PageBytes == 0 ? UnreadableShare : isAlone ? RareClusterShare : UnreadablePagesShare))
            return WithUnreadableFiles(plan, ref random);
        return plan.NodeCount > 2 && random.Chance(plan.Application.HasDurableMachine ? RareClusterShare : FullDiskShare)
            ? WithFullDisks(plan, ref random)
            : plan;
    }

    private static RunPlan WithSecondFaults(RunPlan plan, ref DeterministicRandom random)
    {
        plan = With(plan, FaultKind.SecondFault, ref random);
        if (plan.Disk.CapacityBytes == long.MaxValue && plan.Node.Memory is null)
        {
            // Records that span sectors can be torn, and fill the segments quickly.
            plan = plan with
            {
                Disk = plan.Disk with { SegmentBytes = 4096 },
                Workload = plan.Workload with { LongValues = Math.Max(plan.Workload.LongValues, 0.3) },
            };
        }

        // A short log drops and recycles segments. A long one has gaps that only peers can fill.
        return random.Chance(0.7) ? WithShortLog(plan, random.Between(20, 60), retained: random.Chance(0.6) ? 5 : 100) : plan;
    }

    private static RunPlan WithFullDisks(RunPlan plan, ref DeterministicRandom random)
    {
        plan = WithTransfers(With(plan, FaultKind.FullAtWork, ref random), ref random);
        if (!plan.Application.HasDurableMachine) return plan;
        int forms = random.Chance(0.6) ? DurableHost.WithDeferredWrites(plan.Application.FormsSeed) : plan.Application.FormsSeed;
        return plan with
        {
            Application = plan.Application with { FormsSeed = forms },
            Node = plan.Node with { Limits = plan.Node.Limits.With(StepLimit.SmallCopyBytes, 1) },
        };
    }

    private static RunPlan WithUnreadableFiles(RunPlan plan, ref DeterministicRandom random)
    {
        plan = WithTransfers(With(plan, FaultKind.Unreadable, ref random), ref random);
        if (random.Chance(0.5))
            plan = plan with { Disk = plan.Disk with { Scrub = plan.Disk.Scrub ?? new ScrubLimits(200_000, plan.Node.Raft.ElectionTimeoutMin, 200) } };
        if (plan.Pages.PageBytes == 0 || plan.Disk.CapacityBytes != long.MaxValue || plan.Node.Memory is not null) return plan;

        // A comparison reads its value from a page only if the value is long, has outlived a save, and is not cached.
        return plan with
        {
            Pages = plan.Pages with { CacheBytes = 0 },
            Workload = plan.Workload.With(ClientFunction.Cas, plan.Workload.TotalWeight) with
            {
                KeyCount = Math.Max(plan.Workload.KeyCount, 8),
                LongValues = Math.Max(plan.Workload.LongValues, 0.8),
                ValueLengthMax = Math.Min(plan.Workload.ValueLengthMax, 300),
            },
        };
    }

    /// <summary>Shortens the log, so that a node that has been down needs a snapshot, and aims faults at its transfer.</summary>
    private static RunPlan WithTransfers(RunPlan plan, ref DeterministicRandom random) => WithShortLog(plan, random.Between(15, 40), retained: 5) with
    {
        Faults = plan.Faults.With(Moment.Sending, Math.Max(plan.Faults.Moments[(int)Moment.Sending], 0.2 * random.NextDouble())),
    };

    private static RunPlan WithShortLog(RunPlan plan, long entries, long retained)
    {
        SnapshotPolicy policy = plan.Node.Snapshots;
        policy = policy with { EntriesMax = Math.Min(policy.EntriesMax, entries), RetainedEntries = Math.Min(policy.RetainedEntries, retained) };
        return plan with { Node = plan.Node with { Snapshots = policy } };
    }

    /// <summary>Adds a kind of fault, and shortens the interval between faults so that the other kinds stay as frequent as they were.</summary>
    private static RunPlan With(RunPlan plan, FaultKind kind, ref DeterministicRandom random)
    {
        int others = Math.Max(1, plan.Faults.TotalWeight), weight = 1 + (int)random.Between(others / 5, others / 2);
        return plan with { Faults = plan.Faults.With(kind, weight) with { Interval = plan.Faults.Interval * others / (others + weight) } };
    }
}
