using DEngine.Core.Raft;
using DEngine.Protocol.Primitives;
using DEngine.Protocol.Wire;

namespace DEngine.Simulation.Plans.FaultProfiles;

/// <summary>Fault profiles that focus on leadership. They are combinations that random selection would almost never produce.</summary>
internal static class LeadershipFaultProfiles
{
    /// <summary>
    /// Makes leaders barely outlive their election, and repairs logs one entry at a time, so that entries of several terms compete for the same index (paper,
    /// figures 7 and 8). Random selection would combine all of this too rarely.
    /// </summary>
    public static RunPlan ContestTerms(RunPlan plan, long scale, ref DeterministicRandom random) => (random.Chance(0.5) ? AmongFive(plan) : plan) with
    {
        Node = plan.Node with { Raft = plan.Node.Raft with { AppendEntriesMax = 1, InflightMessagesMax = (int)random.Between(1, 3) } },
        Network = plan.Network with { Loss = 0.3 * random.NextDouble(), DelayMax = TimeSpan.FromMilliseconds(scale * random.Between(1, 4)) },
        Disk = plan.Disk with { LatencyMax = plan.Disk.LatencyMax * (random.Chance(0.3) ? 10 : 1) },
        Faults = MaybeSparing(plan.Faults.WithFewerFaultKinds(ref random), ref random).With(Moment.FirstCommit, 0.8 * random.NextDouble()) with
        {
            MishapOfNewLeader = 0.5 + (0.5 * random.NextDouble()),
            DurationMax = plan.Node.Raft.ElectionTimeoutMax * random.Between(1, 4),
        },
    };

    private static FaultPlan MaybeSparing(FaultPlan faults, ref DeterministicRandom random) => random.Chance(0.4) ? faults.WithoutProcessTermination() : faults;

    /// <summary>Uses five nodes, so that one minority can hold entries that another minority truncates, and both can provide a leader again.</summary>
    private static RunPlan AmongFive(RunPlan plan) => plan.NodeCount == 5 ? plan : plan with { NodeCount = 5, FinalState = new FinalState[5] };

    /// <summary>
    /// Repeatedly isolates the leader while clients on both sides keep working. Until the old leader notices, two nodes believe that they lead, and one of them
    /// has stale values. Half of the time, the messages to and from the old leader are held back instead of lost, and arrive after the others have moved on.
    /// </summary>
    public static RunPlan SplitLeaders(RunPlan plan, long scale, ref DeterministicRandom random) => plan with
    {
        Workload = plan.Workload with { ClientCount = 8, KeyCount = 1, ThinkTimeMax = TimeSpan.FromMilliseconds(scale) },
        Node = plan.Node with
        {
            PendingReadsMax = 1000,
            PendingWritesMax = 1000,
            Raft = plan.Node.Raft with { ElectionTimeoutMax = plan.Node.Raft.ElectionTimeoutMin * 2.2 },
        },
        Network = plan.Network with { DelayMax = TimeSpan.FromMilliseconds(scale) * 0.5, Loss = 0, Late = 0 },
        Faults = plan.Faults.WithFewerFaultKinds(ref random).With(FaultKind.Isolate, 30).With(FaultKind.Stall, 30) with
        {
            Interval = plan.Node.Raft.ElectionTimeoutMax * random.Between(2, 4),
            LeaderBias = 0.9,
            MishapOfNewLeader = 0,
            DurationMax = plan.Node.Raft.ElectionTimeoutMax * random.Between(2, 4),
        },
    };

    /// <summary>
    /// Makes an operator transfer leadership constantly, and injects faults during the transfers. In half of these runs, the network is so fast that the new
    /// leader has responded to clients before the old leader is scheduled to send anything.
    /// </summary>
    public static RunPlan MovingLeaders(RunPlan plan, ref DeterministicRandom random) => (random.Chance(0.5) ? plan : Fast(plan, ref random)) with
    {
        Faults = plan.Faults.WithFewerFaultKinds(ref random)
            .With(FaultKind.Transfer, 30).With(FaultKind.Echo, 10).With(Moment.HandOver, 0.1 + (0.5 * random.NextDouble())) with
        {
            Interval = plan.Node.Raft.ElectionTimeoutMax * (0.3 + random.NextDouble()),
            LeaderBias = 0.95,
        },
    };

    /// <summary>
    /// Tests leases at the limits of the engine's guarantee: the longest lease, the largest clock drift and the earliest elections, on a network fast enough
    /// for an election to finish while the old leader still relies on its lease. Leaders are cut off from some or all nodes, crashed voters restart within a
    /// heartbeat or two, leadership is transferred, and messages of one kind are delayed or duplicated.
    /// </summary>
    public static RunPlan LeasesAtTheEdge(RunPlan plan, ref DeterministicRandom random)
    {
        TimeSpan timeout = plan.Node.Raft.ElectionTimeoutMin;
        bool moves = random.Chance(0.5);
        return plan with
        {
            SafetyPhase = plan.SafetyPhase * 2.5,
            NodeCount = plan.NodeCount < 3 ? 3 : plan.NodeCount,
            FinalState = plan.NodeCount < 3 ? new FinalState[3] : plan.FinalState,
            Workload = plan.Workload.With(ClientFunction.Read, (int)random.Between(20, 400)) with
            {
                // Keep writes rare, because a candidate that has missed an entry is no threat to a lease.
                ClientCount = (int)random.Between(2, 6),
                KeyCount = 1,
                LeaseReads = 0.9,
                FollowerReads = 0,
                ThinkTimeMax = timeout * 0.5,
            },
            Node = plan.Node with
            {
                PendingReadsMax = 1000,
                Raft = plan.Node.Raft with
                {
                    ElectionTimeoutMax = timeout * (1.02 + (0.2 * random.NextDouble())),
                    HeartbeatInterval = timeout * (0.05 + (0.44 * random.NextDouble())),
                    LeaseDuration = timeout * 0.9,
                },
            },
            Network = plan.Network with
            {
                DelayMax = timeout * (random.Chance(0.6) ? 0.01 : 0.01 + (0.39 * random.NextDouble())),
                Loss = random.Chance(0.5) ? 0 : 0.05,
                BytesPerSecond = 0,
                Harried = random.Chance(0.7) ? TargetedKindInElections(moves, ref random) : null,
            },
            Disk = plan.Disk with { LatencyMax = timeout * 0.01, Stall = 0 },
            Clocks = new ClockPlan { Drift = random.Chance(0.8) ? RaftOptions.ClockDriftMax : 0, IsBounded = true, IsAtBounds = true },
            TimeoutsOfFirst = random.Chance(0.3) ? (int)random.Between(2, 6) : 1,
            Faults = plan.Faults.WithoutFaults()
                .With(FaultKind.OneLink, 30).With(FaultKind.Isolate, 8).With(FaultKind.PartialMesh, 5).With(FaultKind.Crash, (int)random.Between(5, 40))
                .With(FaultKind.Transfer, moves ? 25 : 0).With(FaultKind.Pause, 8).With(FaultKind.Stall, 4).With(FaultKind.Echo, 5)
                .With(Moment.Campaign, random.Chance(0.5) ? 0.4 * random.NextDouble() : 0)
                .With(Moment.HandOver, random.Chance(0.5) ? 0.4 * random.NextDouble() : 0) with
            {
                Interval = timeout * (0.3 + random.NextDouble()),
                LeaderBias = 0.4 * random.NextDouble(),
                MishapOfNewLeader = 0,
                QuickRestarts = 0.97,
                DurationMax = timeout * random.Between(2, 8),
            },
        };
    }

    private static RunPlan Fast(RunPlan plan, ref DeterministicRandom random)
    {
        TimeSpan timeout = plan.Node.Raft.ElectionTimeoutMin;
        return plan with
        {
            Workload = plan.Workload with
            {
                ClientCount = 8,
                KeyCount = 1,
                ThinkTimeMax = timeout * 0.1,
                LeaseReads = 0,
                EventualReads = 0,
                FollowerReads = 0,
            },
            Node = plan.Node with { Raft = plan.Node.Raft with { HeartbeatInterval = timeout * (0.3 + (0.19 * random.NextDouble())) } },
            Network = plan.Network with { DelayMax = timeout * 0.01, Loss = plan.Network.Loss / 10, BytesPerSecond = 0 },
            Disk = plan.Disk with { LatencyMax = timeout * 0.01, Stall = 0 },
        };
    }

    private static MessageKind TargetedKindInElections(bool moves, ref DeterministicRandom random) => random.Next(moves ? 10 : 4) switch
    {
        0 => MessageKind.PreVoteResponse,
        1 => MessageKind.VoteRequest,
        2 => MessageKind.HeartbeatResponse,
        3 => MessageKind.StaleTerm,
        _ => MessageKind.TimeoutNow,
    };
}
