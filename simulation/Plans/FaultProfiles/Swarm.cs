using DEngine.Core.Nodes;
using DEngine.Core.Raft;
using DEngine.Core.StateMachine.Sessions;
using DEngine.Protocol.Client;
using DEngine.Protocol.Primitives;
using DEngine.Simulation.Plans.Generators;

namespace DEngine.Simulation.Plans.FaultProfiles;

/// <summary>
/// Generates run plans. Eighteen out of twenty follow a fault profile, which is a combination that random selection would almost never produce.
/// </summary>
internal static class Swarm
{
    public static RunPlan Generate(ulong seed, Profile profile)
    {
        DeterministicRandom random = new RandomStreams(seed).Of(Concern.Plan);
        int nodes = random.Next(20) switch
        {
            0 => 1,
            1 => 2,
            < 13 => 3,
            < 15 => 4,
            _ => 5,
        };
        if (profile.NeedsThreeNodes) nodes = Math.Max(nodes, 3);
        long scale = random.Between(5, 20);
        RunPlan plan = Generate(seed, nodes, scale, ref random) with { Profile = profile };
        DeterministicRandom moments = new RandomStreams(seed).Of(Concern.Moments);
        plan = plan with { Faults = plan.Faults with { Moments = FaultPlan.GenerateMoments(ref moments), RotsEverywhere = moments.Chance(0.25) } };
        plan = plan with { Node = plan.Node with { Snapshots = SnapshotGenerator.Generate(seed, plan.Node.Raft.ElectionTimeoutMin) } };
        RunPlan withProfile = EchoGenerator.Generate(OvertakingGenerator.Generate(nodes > 1 ? WithFaultProfile(plan, scale, ref random) : plan, scale));

        // Several of a profile's features require processes to be terminated.
        plan = withProfile.Faults.SparesProcesses && !profile.IsNone ? OvertakingGenerator.Generate(plan, scale) : withProfile;
        plan = PartsGenerator.Generate(CorruptionGenerator.Generate(
            MembershipGenerator.Generate(WrongEffectGenerator.Generate(PersistenceGenerator.Generate(ScrubGenerator.Generate(plan), scale)))));
        plan = PreferenceGenerator.Generate(LostVolumeGenerator.Generate(plan));
        plan =
            ForgeGenerator.Generate(DirectoriesGenerator.Generate(NativeClientPlan.Generate(DiskSpaceGenerator.Generate(StopGenerator.Generate(plan), scale))));
        plan = ClientFaultProfiles.Generate(OutrunGenerator.Generate(plan));
        plan = plan with { Network = plan.Network with { ResetsPeers = new RandomStreams(plan.Seed).Of(Concern.Suspicion, 1).Chance(0.7) } };
        plan = ProfileGenerator.Prepare(LossFaultProfiles.Generate(CombinedFaultProfiles.Generate(plan)));
        plan = PagesGenerator.Generate(
            StorePlanGenerator.Generate(FeatureLevelGenerator.Generate(ThresholdGenerator.Generate(DeploymentGenerator.Generate(plan)))));
        return ViewsGenerator.Generate(ServiceGenerator.Generate(plan));
    }

    private static RunPlan WithFaultProfile(RunPlan plan, long scale, ref DeterministicRandom random) =>
        random.Next(20) switch
        {
            < 4 => LeadershipFaultProfiles.ContestTerms(plan, scale, ref random),
            < 7 => LeadershipFaultProfiles.SplitLeaders(plan, scale, ref random),
            < 9 => LeadershipFaultProfiles.MovingLeaders(plan, ref random),
            < 12 => LeadershipFaultProfiles.LeasesAtTheEdge(plan, ref random),
            < 13 => LoadFaultProfiles.Overload(plan, scale, ref random),
            < 16 => LoadFaultProfiles.FrequentRestarts(plan, scale, ref random),
            16 => LoadFaultProfiles.Lockstep(plan, scale, ref random),
            17 => CorruptionFaultProfiles.LeaveGaps(plan, scale, ref random),
            _ => plan,
        };

    private static RunPlan Generate(ulong seed, int nodes, long scale, ref DeterministicRandom random)
    {
        NodeOptions node = GenerateNode(ref random, scale);
        ClockPlan clocks = ClockPlan.Generate(ref random);
        DeterministicRandom mix = new RandomStreams(seed).Of(Concern.Workload);
        return new RunPlan
        {
            Seed = seed,
            NodeCount = nodes,
            SafetyPhase = TimeSpan.FromMilliseconds(scale * random.Between(300, 1200)),
            FirstStartMax = node.Raft.ElectionTimeoutMin,
            Node = node,
            Workload = WorkloadPlan.Generate(ref random, ref mix, scale, clocks),
            Network = NetworkPlan.Generate(ref random, scale),
            Disk = DiskPlan.Generate(ref random, scale),
            Clocks = clocks,
            Faults = FaultPlan.Generate(ref random, scale, nodes, clocks),
            FinalState = GenerateAftermath(ref random, nodes),
        };
    }

    private static NodeOptions GenerateNode(ref DeterministicRandom random, long scale)
    {
        var electionMin = TimeSpan.FromMilliseconds(scale * 10);
        var raft = new RaftOptions
        {
            ElectionTimeoutMin = electionMin,
            ElectionTimeoutMax = electionMin * (1.2 + random.NextDouble()),
            HeartbeatInterval = electionMin * (0.1 + (0.3 * random.NextDouble())),
            LeaseDuration = electionMin * (0.3 + (0.55 * random.NextDouble())),
            AppendEntriesMax = random.Chance(0.3) ? 1 : (int)random.Between(1, 16),
            AppendBytesMax = (int)random.Between(64, 8192),
            InflightMessagesMax = (int)random.Between(1, 16),
            InflightBytesMax = random.Between(256, 65536),
        };
        return new NodeOptions
        {
            Raft = raft,
            Sessions = new SessionOptions { SessionsMax = random.Chance(0.2) ? 4 : 100, RememberedRepliesMax = 16 },
            OwnSession = ClientSession(scale),
            PendingWritesMax = random.Chance(0.2) ? 3 : 1000,
            PendingReadsMax = random.Chance(0.2) ? 3 : 1000,
            ForwardTimeout = electionMin * 2,
            Archive = PlainPlan.Archive,
            ApplyEntriesMax = SkewTowardSmall((int)random.Between(1, 64)),
        };
    }

    internal static SessionClientOptions ClientSession(long scale) => new()
    {
        WindowMax = 8,
        RetryInterval = TimeSpan.FromMilliseconds(scale),
        AttemptTimeout = TimeSpan.FromMilliseconds(scale * 25),
    };

    private static FinalState[] GenerateAftermath(ref DeterministicRandom random, int nodes)
    {
        var left = new FinalState[nodes];
        int minority = (nodes - 1) / 2;
        if (minority == 0 || random.Chance(0.4)) return left;
        for (long broken = random.Between(1, minority); broken > 0; broken--)
        {
            left[random.Next(nodes)] = (FinalState)random.Between((long)Plans.FinalState.Down, (long)Plans.FinalState.DiskHangs);
        }

        return left;
    }

    /// <summary>
    /// Maps a number from 1 to 64 to the same range, skewed toward small values. About a quarter of the results are at most 4, so that passes end before
    /// everything is applied.
    /// </summary>
    private static int SkewTowardSmall(int number) => 1 + (number * number / 65);
}
