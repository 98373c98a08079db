using DEngine.Protocol.Primitives;
using DEngine.Protocol.Wire;

namespace DEngine.Simulation.Plans.FaultProfiles;

/// <summary>Fault profiles that focus on the corruption of durable data.</summary>
internal static class CorruptionFaultProfiles
{
    /// <summary>
    /// Sets up long logs, mostly without snapshots, and leaders that are isolated with entries that no other node has. Those entries are corrupted on several
    /// disks, and an immediate restart finds the corruption. Peers then repair the gaps, with or without a leader, and a peer that has different entries there
    /// must not do so (Y5).
    /// </summary>
    public static RunPlan LeaveGaps(RunPlan plan, long scale, ref DeterministicRandom random)
    {
        if (plan.NodeCount < 3) return plan;
        FaultPlan faults = plan.Faults.WithFewerFaultKinds(ref random)
            .With(FaultKind.BitRot, (int)random.Between(15, 30))
            .With(FaultKind.Crash, (int)random.Between(1, 5))
            .With(FaultKind.Isolate, (int)random.Between(10, 20)) with
        {
            Interval = plan.Node.Raft.ElectionTimeoutMax * (0.3 + random.NextDouble()),
            DurationMax = plan.Node.Raft.ElectionTimeoutMax * (1 + (3 * random.NextDouble())),
            RotsAgain = true,
            RotsEverywhere = true,
            RotsAtEnd = 0.3 + (0.7 * random.NextDouble()),
            LeaderBias = 0.5 + (0.5 * random.NextDouble()),
        };
        return plan with
        {
            Faults = faults,
            Workload = plan.Workload.With(ClientFunction.Write, 10) with
            {
                ClientCount = 8,
                ThinkTimeMax = TimeSpan.FromMilliseconds(scale * random.Between(1, 4)),
            },
            Network = plan.Network with { Harried = random.Chance(0.5) ? MessageKind.FillAnswer : plan.Network.Harried },
            Node = plan.Node with { Snapshots = plan.Node.Snapshots with { IsEnabled = plan.Node.Snapshots.IsEnabled && random.Chance(0.3) } },
        };
    }
}
