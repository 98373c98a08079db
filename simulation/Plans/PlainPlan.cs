using DEngine.Core.Archive;
using DEngine.Core.Nodes;
using DEngine.Core.Raft;
using DEngine.Core.StateMachine.Sessions;
using DEngine.Simulation.Plans.FaultProfiles;

namespace DEngine.Simulation.Plans;

/// <summary>The base plan for scenarios. It has three nodes, no random choices, and a network and disks that always behave the same way.</summary>
internal static class PlainPlan
{
    /// <summary>The default archive options. Every generated plan without an archive also uses them, so that its scenario has no archive settings.</summary>
    public static ArchiveOptions Archive { get; } = new()
    {
        RunInterval = TimeSpan.FromMilliseconds(50),
        IdleRunInterval = TimeSpan.Zero,
        FullInterval = TimeSpan.FromHours(1),
        BytesBetweenFullsMin = 1_000_000_000,
        Period = TimeSpan.Zero,
        FilesPerMerge = 0,
        SurveyInterval = TimeSpan.FromMinutes(10),
        Pause = TimeSpan.FromMilliseconds(100),
    };

    public static RunPlan Create() => new()
    {
        Seed = 1,
        NodeCount = 3,
        SafetyPhase = TimeSpan.FromSeconds(1),
        FirstStartMax = TimeSpan.Zero,
        Node = new NodeOptions
        {
            Raft = new RaftOptions
            {
                ElectionTimeoutMin = TimeSpan.FromMilliseconds(100),
                ElectionTimeoutMax = TimeSpan.FromMilliseconds(200),
                HeartbeatInterval = TimeSpan.FromMilliseconds(20),
                LeaseDuration = TimeSpan.FromMilliseconds(60),
                AppendEntriesMax = 16,
                AppendBytesMax = 8192,
                InflightMessagesMax = 16,
                InflightBytesMax = 65536,
            },
            Sessions = new SessionOptions { SessionsMax = 100, RememberedRepliesMax = 16 },
            OwnSession = Swarm.ClientSession(10),
            PendingWritesMax = 1000,
            PendingReadsMax = 1000,
            ForwardTimeout = TimeSpan.FromMilliseconds(200),
            ApplyEntriesMax = 64,
            Archive = Archive,
        },
        Workload = new WorkloadPlan { ClientCount = 1, KeyCount = 1, ThinkTimeMax = TimeSpan.FromMilliseconds(10), LeaseReads = 0, OperationsMax = 0 },
        Network = new NetworkPlan
        {
            DelayMin = TimeSpan.FromMilliseconds(1),
            DelayMax = TimeSpan.FromMilliseconds(1),
            Loss = 0,
            Duplicate = 0,
            Late = 0,
            LateMax = TimeSpan.Zero,
            Corruption = 0,
            BytesPerSecond = 0,
            KeepsOrder = false,
        },
        Disk = new DiskPlan
        {
            LatencyMin = TimeSpan.FromMicroseconds(100),
            LatencyMax = TimeSpan.FromMicroseconds(100),
            Stall = 0,
            SegmentBytes = 64 << 10,
        },
        Clocks = new ClockPlan { Drift = 0, IsBounded = true },
        Faults = new FaultPlan
        {
            Interval = TimeSpan.FromSeconds(1),
            Weights = [.. new int[Enum.GetValues<FaultKind>().Length]],
            LeaderBias = 0,
            MishapOfNewLeader = 0,
            DurationMax = TimeSpan.FromMilliseconds(100),
            RottingNode = 0,
        },
        FinalState = new FinalState[3],
    };

    /// <summary>
    /// Returns the plan of a second, fault-free cluster that has yet to be formed, and whose data directories are compatible with the nodes of the given plan.
    /// </summary>
    public static RunPlan CreateOtherCluster(RunPlan plan, ulong seed)
    {
        RunPlan plain = Create();
        return plain with
        {
            Seed = seed,
            NodeCount = plan.NodeCount,
            Spares = plan.Spares,
            IsForming = true,
            Node = plan.Node,
            Disk = plain.Disk with { SegmentBytes = plan.Disk.SegmentBytes, MendBytesMax = plan.Disk.MendBytesMax, Flush = plan.Disk.Flush },
            FinalState = new FinalState[plan.NodeCount],
        };
    }
}
