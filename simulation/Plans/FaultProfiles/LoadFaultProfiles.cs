using DEngine.Protocol.Primitives;
using DEngine.Protocol.Wire;

namespace DEngine.Simulation.Plans.FaultProfiles;

/// <summary>Fault profiles that stress the nodes with overload, short-lived processes, and timing in which everything happens simultaneously.</summary>
internal static class LoadFaultProfiles
{
    /// <summary>
    /// Sets up many impatient clients, mostly at followers, and very small queues. Requests that are forwarded to the leader are rejected, duplicated and
    /// overtaken by their own response, and clients receive rejections that they must not trust.
    /// </summary>
    public static RunPlan Overload(RunPlan plan, long scale, ref DeterministicRandom random) => plan with
    {
        Workload = plan.Workload with
        {
            ClientCount = 8,
            ThinkTimeMax = TimeSpan.FromMilliseconds(scale * random.Between(1, 5)),
            FollowerReads = 0.8,
            IsHasty = random.Chance(0.7),
        },
        Node = plan.Node with
        {
            PendingWritesMax = (int)random.Between(1, 4),
            PendingWriteBytesMax = random.Between(40, 400),
            PendingReadsMax = (int)random.Between(1, 8),
            Sessions = plan.Node.Sessions with { SessionsMax = 100 },
        },
        Network = plan.Network with
        {
            Duplicate = 0.3,
            KeepsOrder = false,
            Harried = MessageKind.ReadIndexRequest + (byte)random.Next(4),
        },
        Faults = plan.Faults.WithFewerFaultKinds(ref random),
    };

    /// <summary>
    /// Makes processes restart immediately and crash again soon, and machines lose power during startup, while clients keep using followers. Each incarnation
    /// then encounters what the previous one left on the disk or in the network.
    /// </summary>
    public static RunPlan FrequentRestarts(RunPlan plan, long scale, ref DeterministicRandom random) => plan with
    {
        SafetyPhase = plan.SafetyPhase * 1.5,
        Node = plan.Node with { Raft = plan.Node.Raft with { AppendEntriesMax = (int)random.Between(1, 3) } },
        Workload = plan.Workload with
        {
            ClientCount = 8,
            ThinkTimeMax = TimeSpan.FromMilliseconds(scale * random.Between(1, 4)),
            FollowerReads = 0.9,
            EventualReads = 0,
        },
        Network = plan.Network with { Harried = random.Chance(0.7) ? MessageKind.ReadIndexRequest + (byte)random.Next(4) : plan.Network.Harried },
        Disk = plan.Disk with { LatencyMin = TimeSpan.FromMilliseconds(scale) * 0.5, LatencyMax = TimeSpan.FromMilliseconds(scale) * random.Between(1, 4) },
        Faults = plan.Faults.WithFewerFaultKinds(ref random)
            .With(FaultKind.Crash, 10).With(FaultKind.PowerLoss, 25).With(FaultKind.CrashAtDisk, 15).With(FaultKind.Echo, 15)
            .With(Moment.Start, 0.3 + (0.6 * random.NextDouble())) with
        {
            Interval = plan.Node.Raft.ElectionTimeoutMax * (0.2 + random.NextDouble()),
            LeaderBias = 0.3 * random.NextDouble(),
            QuickRestarts = 0.7,
            DurationMax = plan.Node.Raft.ElectionTimeoutMax * (0.1 + random.NextDouble()),
        },
    };

    /// <summary>
    /// Makes all latencies equal and starts all machines at the same instant, as after a power outage. A protocol that relies on one node being slightly faster
    /// than the others never terminates under these conditions.
    /// </summary>
    public static RunPlan Lockstep(RunPlan plan, long scale, ref DeterministicRandom random)
    {
        var delay = TimeSpan.FromMilliseconds(scale * (0.05 + random.NextDouble()));
        var latency = TimeSpan.FromMilliseconds(scale * (0.01 + random.NextDouble()));
        return plan with
        {
            FirstStartMax = TimeSpan.Zero,
            Network = plan.Network with
            {
                DelayMin = delay,
                DelayMax = delay,
                Loss = 0,
                Duplicate = 0,
                Late = 0,
                Corruption = 0,
                BytesPerSecond = 0,
                Harried = null,
            },
            Disk = plan.Disk with { LatencyMin = latency, LatencyMax = latency, Stall = 0 },
            Clocks = plan.Clocks with { Drift = 0 },
            Faults = plan.Faults.WithFewerFaultKinds(ref random).With(FaultKind.PowerLossOfAll, 5),
        };
    }
}
