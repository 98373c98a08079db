using DEngine.Core.Nodes;
using DEngine.Core.StateMachine.KeyValue;
using DEngine.Protocol.Primitives;

namespace DEngine.Simulation.Plans.Generators;

/// <summary>
/// Selects thresholds that are small enough for a short run to exceed them. Each threshold keeps its production value in about half of the runs or more.
/// </summary>
internal static class ThresholdGenerator
{
    public static RunPlan Generate(RunPlan plan)
    {
        DeterministicRandom random = new RandomStreams(plan.Seed).Of(Concern.Thresholds);
        plan = plan with { Node = Generate(plan.Node, ref random), Disk = Generate(plan.Disk, ref random) };
        plan = plan with { Node = plan.Node with { Limits = GenerateStepLimits(plan) } };
        if (random.Chance(0.25)) plan = NarrowWindow(plan, ref random);
        if (random.Chance(0.5)) plan = DeepTree(plan, ref random);
        if (random.Chance(0.7)) plan = DelayCommitNotices(plan, ref random);
        if (random.Chance(0.5)) plan = GatherForSpares(plan, ref random);
        return random.Chance(0.5) ? GatherWrites(plan, ref random) : plan;
    }

    /// <summary>Selects each step limit independently, because one small limit can hide another.</summary>
    private static StepLimits GenerateStepLimits(RunPlan plan)
    {
        DeterministicRandom random = new RandomStreams(plan.Seed).Of(Concern.Thresholds, 1);
        StepLimits limits = default;
        foreach (StepLimit limit in Enum.GetValues<StepLimit>())
        {
            // With a small limit, a state of several megabytes would be transferred in tiny pieces.
            if (limit == StepLimit.UnprovenBytes && plan.Workload.ValueLengthMax > 100_000) continue;
            if (random.Chance(0.4)) limits = limits.With(limit, UnitOf(limit) * (int)random.Between(1, random.Chance(0.5) ? 2 : 12));
        }

        return limits;
    }

    private static int UnitOf(StepLimit limit) => limit switch
    {
        StepLimit.WatchBytes or StepLimit.SlabCleaningBytes or StepLimit.RunPieceBytes or StepLimit.GateBytes or StepLimit.IdempotencyMsMin => 64,
        StepLimit.IdempotencyBytes or StepLimit.IdempotencyMsMax => 256,
        StepLimit.UnprovenBytes => 512,
        StepLimit.HeldImageBytes => 24,
        _ => 1,
    };

    private static RunPlan GatherWrites(RunPlan plan, ref DeterministicRandom random)
    {
        TimeSpan interval = random.Between(TimeSpan.FromMicroseconds(100), TimeSpan.FromMilliseconds(10));
        return plan with { Node = plan.Node with { Raft = plan.Node.Raft with { GatherInterval = interval } } };
    }

    private static RunPlan GatherForSpares(RunPlan plan, ref DeterministicRandom random)
    {
        TimeSpan interval = random.Between(TimeSpan.FromMicroseconds(100), plan.Node.Raft.HeartbeatInterval / 2);
        return plan with { Node = plan.Node with { Raft = plan.Node.Raft with { SpareInterval = interval } } };
    }

    private static RunPlan DelayCommitNotices(RunPlan plan, ref DeterministicRandom random)
    {
        TimeSpan delay = random.Between(TimeSpan.FromMicroseconds(100), plan.Node.Raft.HeartbeatInterval / 2);
        return plan with { Node = plan.Node with { Raft = plan.Node.Raft with { CommitNoticeDelay = delay } } };
    }

    private static NodeOptions Generate(NodeOptions node, ref DeterministicRandom random)
    {
        if (random.Chance(0.4)) node = node with { DigestSpacing = 1 << (int)random.Between(2, 4) };
        if (random.Chance(0.3)) node = node with { Raft = node.Raft with { RoundsRemembered = 1 << (int)random.Between(0, 3) } };
        return random.Chance(0.5) ? node with { Sessions = node.Sessions with { PieceBytes = (int)random.Between(1, 200) } } : node;
    }

    private static DiskPlan Generate(DiskPlan disk, ref DeterministicRandom random)
    {
        if (random.Chance(0.4)) disk = disk with { ReadAheadBytes = (int)random.Between(32, 4096) };

        // A small disk was sized for the files that a node keeps by default.
        int beyondDefault = disk.CapacityBytes == long.MaxValue ? 2 : 0;
        if (random.Chance(0.3)) disk = disk with { SnapshotsRetained = (int)random.Between(1, disk.SnapshotsRetained + beyondDefault) };
        return random.Chance(0.4) ? disk with { RecycledSegmentsMax = (int)random.Between(0, disk.RecycledSegmentsMax + beyondDefault) } : disk;
    }

    /// <summary>Makes sessions remember fewer replies than clients may have commands in progress. Clients that share a connection share its session.</summary>
    private static RunPlan NarrowWindow(RunPlan plan, ref DeterministicRandom random)
    {
        plan = plan with { Node = plan.Node with { Sessions = plan.Node.Sessions with { RememberedRepliesMax = (int)random.Between(1, 5) } } };
        return random.Chance(0.5) ? plan : plan with { Workload = plan.Workload with { Native = plan.Workload.Native with { Share = 1, Shared = 0.9 } } };
    }

    /// <summary>
    /// Shrinks the tree's nodes. With four slots per node, a dozen keys need three levels. Some runs get that many keys, which are repeatedly added and
    /// deleted.
    /// </summary>
    private static RunPlan DeepTree(RunPlan plan, ref DeterministicRandom random)
    {
        plan = plan with { TreeFill = new NodeFill(random.Chance(0.7) ? 4 : 8) };
        if (plan is not { Disk.CapacityBytes: long.MaxValue, Workload: { ValueLengthMax: 2000, Ebbs: false } }
            || plan.Profile.Has(Feature.Service) || !random.Chance(0.3))
            return plan;
        WorkloadPlan load = plan.Workload.With(ClientFunction.Write, 3 * plan.Workload.TotalWeight);
        return plan with { Workload = load with { KeyCount = (int)random.Between(12, 40), Ebbs = true } };
    }
}
