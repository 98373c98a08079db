using DEngine.Protocol.Primitives;

namespace DEngine.Simulation.Plans.FaultProfiles;

/// <summary>Fault profiles that reach thresholds, by using many keys, many entries, long values or small thresholds.</summary>
internal static class SizeFaultProfiles
{
    public static RunPlan Generate(RunPlan plan, ref DeterministicRandom random)
    {
        if (random.Chance(0.2)) plan = WithPortion(plan, random.Between(64, 2000));
        if (!plan.Profile.IsNone) return plan;
        return random.Next(100) switch
        {
            < 6 => ManyKeys(WithFastLinksAndDisks(plan), ref random),
            < 8 => plan with { SafetyPhase = plan.SafetyPhase * 10, Workload = plan.Workload with { OperationsMax = 500 } },
            < 14 => LongValues(WithFastLinksAndDisks(plan)),
            _ => plan,
        };
    }

    private static RunPlan WithPortion(RunPlan plan, long bytes) => plan with
    {
        Disk = plan.Disk with { PortionBytes = bytes },
        Node = plan.Node with { Snapshots = plan.Node.Snapshots with { ReserveBytes = bytes } },
    };

    /// <summary>Uses so many keys that the store's tree grows and shrinks, and a node that was down falls more than a thousand entries behind.</summary>
    private static RunPlan ManyKeys(RunPlan plan, ref DeterministicRandom random) => plan with
    {
        Workload = plan.Workload with
        {
            ClientCount = 8,
            KeyCount = (int)random.Between(100, 600),
            Weights = [2, 20, 1, 1, 0, 0, 1],
            Ebbs = true,
            HotKey = 0,
            LongValues = 0,
            OperationsMax = 350,
            ThinkTimeMax = plan.Node.Raft.ElectionTimeoutMin / 20,
        },
        Node = plan.Node with { Snapshots = plan.Node.Snapshots with { EntriesMax = random.Between(200, 3000) } },
    };

    private static RunPlan LongValues(RunPlan plan) => plan with
    {
        Workload = plan.Workload.With(ClientFunction.Write, 10).With(ClientFunction.Append, 0) with
        {
            ClientCount = 2,
            KeyCount = 2,
            ValueLengthMax = 1 << 20,
            LongValues = 0.2,
            OperationsMax = 25,
            ThinkTimeMax = plan.SafetyPhase / 15,
        },
    };

    /// <summary>Makes links and disks fast enough for a large amount of data.</summary>
    private static RunPlan WithFastLinksAndDisks(RunPlan plan) => plan with
    {
        Network = plan.Network with { DelayMin = TimeSpan.FromMicroseconds(50), DelayMax = TimeSpan.FromMilliseconds(1), BytesPerSecond = 0, Loss = 0 },
        Disk = plan.Disk with { LatencyMin = TimeSpan.FromMicroseconds(20), LatencyMax = TimeSpan.FromMilliseconds(1) },
        Faults = plan.Faults with { Interval = plan.Faults.Interval * 3 },
        Node = plan.Node with
        {
            PendingWritesMax = 1000,
            Sessions = plan.Node.Sessions with { SessionsMax = 100 },
            Snapshots = plan.Node.Snapshots with { LogBytesMax = 1 << 30, ChunkBytes = 32 << 10, WindowBytes = 64 << 10, BytesPerSecondMax = 0 },
        },
    };
}
