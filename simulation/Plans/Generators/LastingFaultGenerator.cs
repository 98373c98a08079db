using DEngine.Core.Memory;
using DEngine.Core.Nodes;
using DEngine.Core.Scrub;
using DEngine.Core.Snapshots;
using DEngine.Protocol.Primitives;
using DEngine.Simulation.LastingFaults;
using DEngine.Simulation.Machines;
using DEngine.Simulation.Plans.FaultProfiles;

namespace DEngine.Simulation.Plans.Generators;

/// <summary>
/// Generates the plans that have a <see cref="LastingFault"/>. They use the timeouts of a real node.
/// Their stores are small, so disks and links are proportionally slower than real ones.
/// </summary>
internal static class LastingFaultGenerator
{
    /// <summary>The kinds of lasting faults rotate at a fixed seed spacing, so that every sweep of 150 seeds includes all of them.</summary>
    private const ulong FirstSeed = 25, Spacing = 18, Kinds = 7;

    /// <summary>Runs with slow commands have thousands of entries, so they are rarer than the other kinds.</summary>
    public const ulong FirstSlowSeed = 52, SlowSpacing = 4 * Spacing;

    /// <summary>Runs with two lasting faults take the seeds between those with slow commands. Two more kinds begin with a corrupted state.</summary>
    private const ulong FirstPairSeed = 34, PairKinds = Kinds + 2;

    private const int SegmentBytes = 8 << 10;

    /// <summary>Every real node has a memory budget. This one is never reached.</summary>
    private const int BudgetBytes = 64 << 20;

    /// <summary>Returns the plan for a seed, or null if the seed has no lasting fault.</summary>
    public static RunPlan? Generate(ulong seed)
    {
        if (seed % SlowSpacing == FirstSlowSeed) return GenerateSlowCommands(seed);
        if (seed >= FirstPairSeed && (seed - FirstPairSeed) % Spacing == 0) return GeneratePair(seed);
        if (seed < FirstSeed || (seed - FirstSeed) % Spacing != 0) return null;
        DeterministicRandom random = new RandomStreams(seed).Of(Concern.Hardship);
        RunPlan plan = GenerateCluster(seed, ref random);

        // The first rotation through the kinds, and every third one after it, has no other faults. The cost of a transfer is checked only in those runs.
        if ((seed - FirstSeed) / Spacing / Kinds % 3 != 0)
            plan = plan with { BackgroundFaultCount = (int)new RandomStreams(seed).Of(Concern.Hardship, 4).Between(2, 12) };
        return WithKind(plan, (seed - FirstSeed) / Spacing % Kinds, ref random);
    }

    private static RunPlan WithKind(RunPlan plan, ulong kind, ref DeterministicRandom random) => kind switch
    {
        0 => WithSlowReads(plan, ref random),
        1 => WithSmallDisks(plan, ref random),
        2 => plan with { LastingFault = LastingFault.MissingPages },
        3 => WithThinLinks(plan, ref random),
        4 => plan with { LastingFault = LastingFault.FailingReads },
        5 => WithSavesDuringTransfer(WithThinLinks(plan, ref random), ref random),
        6 => WithSmallerDisk(plan, ref random),
        _ => plan with { LastingFault = LastingFault.CorruptedState, Pages = random.Chance(0.2) ? default : plan.Pages },
    };

    private static RunPlan GeneratePair(ulong seed)
    {
        DeterministicRandom random = new RandomStreams(seed).Of(Concern.Hardship);
        RunPlan plan = WithKind(GenerateCluster(seed, ref random), (seed - FirstPairSeed) / Spacing % PairKinds, ref random);
        LastingFault[] partners = PartnersOf(plan.LastingFault);
        LastingFault both = plan.LastingFault | partners[random.Next(partners.Length)];

        // A member that is down, empty or without its snapshot does not vote, and the others must still be a quorum.
        LastingFault notVoting = LastingFault.MemberDown | LastingFault.LostDisk | LastingFault.SmallerDisk | LastingFault.MissingPages
            | (plan.Pages.PageBytes == 0 ? LastingFault.CorruptedState : LastingFault.None);
        int nodes = (both & ~notVoting) == 0 ? 5 : Math.Max(3, plan.NodeCount);
        bool scrubs = both.HasFlag(LastingFault.CorruptedState) && random.Chance(0.8);
        return plan with
        {
            LastingFault = both,
            BackgroundFaultCount = random.Chance(0.5) ? 0 : (int)random.Between(2, 12),
            NodeCount = nodes,
            FinalState = new FinalState[nodes],
            Disk = plan.Disk with { Scrub = scrubs ? new ScrubLimits(100_000, TimeSpan.FromSeconds(random.Between(5, 30)), 4096) : null },
        };
    }

    /// <summary>The faults that may accompany a fault. Missing pages are not combined with corruption, which could destroy the only copy of a value.</summary>
    private static LastingFault[] PartnersOf(LastingFault first) => first switch
    {
        LastingFault.MissingPages => [LastingFault.MemberDown],
        LastingFault.CorruptedState => [LastingFault.MemberDown],
        LastingFault.FullDisks or LastingFault.FailingReads => [LastingFault.MemberDown, LastingFault.CorruptedState, LastingFault.LostDisk],
        _ => [LastingFault.MemberDown, LastingFault.CorruptedState],
    };

    private static RunPlan GenerateCluster(ulong seed, ref DeterministicRandom random)
    {
        RunPlan plain = PlainPlan.Create();
        int nodes = random.Chance(0.8) ? 3 : 5;
        return plain with
        {
            Seed = seed,
            NodeCount = nodes,
            FinalState = new FinalState[nodes],
            IsForming = true,
            SafetyPhase = TimeSpan.FromSeconds(3),
            Node = plain.Node with
            {
                Raft = plain.Node.Raft with
                {
                    ElectionTimeoutMin = TimeSpan.FromSeconds(1),
                    ElectionTimeoutMax = TimeSpan.FromSeconds(2),
                    HeartbeatInterval = TimeSpan.FromMilliseconds(100),
                    LeaseDuration = TimeSpan.FromMilliseconds(500),
                },
                OwnSession = Swarm.ClientSession(100),
                Memory = new MemoryBudget(BudgetBytes) { DataBytes = BudgetBytes },
                ForwardTimeout = TimeSpan.FromSeconds(2),
                Snapshots = new SnapshotPolicy { EntriesMax = random.Between(20, 50), RetainedEntries = random.Between(0, 10) },
            },
            Workload = plain.Workload with
            {
                ClientCount = 2,
                OperationsMax = 10,
                KeyCount = (int)random.Between(100, 160),
                ValueLengthMax = (int)random.Between(200, 1000),
                LongValues = 0,
            },
            Network = plain.Network with { DelayMax = TimeSpan.FromMilliseconds(random.Between(1, 10)), KeepsOrder = true, HeartbeatsOvertake = true },
            Disk = plain.Disk with
            {
                LatencyMax = TimeSpan.FromMilliseconds(random.Between(1, 5)),
                ReadLatency = TimeSpan.FromMicroseconds(random.Between(0, 1000)),
                SegmentBytes = SegmentBytes,
            },
            Pages = new PagePlan(PageBytes: 1024 << (int)random.Next(3), CacheBytes: random.Chance(0.5) ? 0 : 4096, InMemory: 0),
        };
    }

    /// <summary>Generates a plan with slow commands. It uses the limits of a real node, because the guarantee to callers depends on their size.</summary>
    private static RunPlan GenerateSlowCommands(ulong seed)
    {
        DeterministicRandom random = new RandomStreams(seed).Of(Concern.Hardship);
        (RunPlan plan, var real) = (GenerateCluster(seed, ref random), new NodeOptions());
        TimeSpan commandTimeMax = SlowdownTraffic.Of(seed).DocumentedLimits.CommandTime;
        return plan with
        {
            LastingFault = LastingFault.SlowCommands,
            NodeCount = 3,
            FinalState = new FinalState[3],
            Pages = default,
            Machine = Ledger.Own,
            Application = plan.Application with { SlowCallMax = random.Chance(0.5) ? commandTimeMax : random.Between(commandTimeMax / 5, commandTimeMax) },
            Disk = plan.Disk with { SegmentBytes = 1 << 20 },
            Node = plan.Node with
            {
                Raft = plan.Node.Raft with
                {
                    AppendEntriesMax = real.Raft.AppendEntriesMax,
                    AppendBytesMax = real.Raft.AppendBytesMax,
                    InflightMessagesMax = real.Raft.InflightMessagesMax,
                    InflightBytesMax = real.Raft.InflightBytesMax,
                },
                Sessions = real.Sessions,
                OwnSession = real.OwnSession,
                PendingWritesMax = real.PendingWritesMax,
                ApplyEntriesMax = real.ApplyEntriesMax,
                Snapshots = new SnapshotPolicy { EntriesMax = random.Between(1000, 10_000) },
            },
        };
    }

    /// <summary>Adds a lost disk, and slows reads so that reading all the values takes several election timeouts.</summary>
    private static RunPlan WithSlowReads(RunPlan plan, ref DeterministicRandom random) => plan with
    {
        LastingFault = LastingFault.LostDisk,
        Disk = plan.Disk with { ReadLatency = TimeSpan.FromMilliseconds(random.Between(20, 60)) },
        Workload = plan.Workload with { KeyCount = (int)random.Between(200, 300) },
        Pages = plan.Pages with { PageBytes = 512 },
    };

    /// <summary>
    /// Adds a lost disk, and narrows the links so that sending one snapshot chunk takes from half to four times as long as the leader is willing to wait.
    /// </summary>
    private static RunPlan WithThinLinks(RunPlan plan, ref DeterministicRandom random)
    {
        int width = (int)random.Between(2000, 4000), chunk = width * (int)random.Between(1, 8) / 2;
        return plan with
        {
            LastingFault = LastingFault.LostDisk,
            Network = plan.Network with { BytesPerSecond = width },
            Node = plan.Node with { Snapshots = plan.Node.Snapshots with { ChunkBytes = chunk, WindowBytes = 4 * chunk } },
            Workload = plan.Workload with { ValueLengthMax = 1000 },
        };
    }

    /// <summary>
    /// Turns pages off, so that the state is sent from a snapshot file, and makes the application's writes trigger several new snapshots during the transfer.
    /// </summary>
    private static RunPlan WithSavesDuringTransfer(RunPlan plan, ref DeterministicRandom random) => plan with
    {
        Pages = default,
        Node = plan.Node with { Snapshots = plan.Node.Snapshots with { EntriesMax = random.Between(2, 4) } },
    };

    /// <summary>
    /// Adds a replacement disk that is too small. The snapshot thresholds keep the operator's deletions from triggering a save. A save would by itself make
    /// the leader stop sending the old, larger state.
    /// </summary>
    private static RunPlan WithSmallerDisk(RunPlan plan, ref DeterministicRandom random) => WithMargins(plan) with
    {
        LastingFault = LastingFault.SmallerDisk,
        Pages = random.Chance(0.3) ? default : plan.Pages,
        Workload = plan.Workload with { ValueLengthMax = (int)random.Between(2000, 4000) },
        Node = plan.Node with { Snapshots = WithMargins(plan).Node.Snapshots with { EntriesMax = 10_000, RetainedEntries = 0 } },
    };

    private static RunPlan WithSmallDisks(RunPlan plan, ref DeterministicRandom random)
    {
        int nodes = random.Chance(0.3) ? 1 : plan.NodeCount;
        plan = WithMargins(plan);
        return plan with
        {
            LastingFault = LastingFault.FullDisks,
            NodeCount = nodes,
            FinalState = new FinalState[nodes],
            Disk = plan.Disk with { CapacityBytes = random.Between(250, 400) << 10 },
            Workload = plan.Workload with { KeyCount = 1000, ValueLengthMax = (int)random.Between(2000, 4000) },
        };
    }

    /// <summary>Sets the disk's margin, reserve and portion. Measured in segments, they are at least as large as on a real disk.</summary>
    private static RunPlan WithMargins(RunPlan plan)
    {
        const long Margin = 12 << 10, Reserve = SegmentBytes, Portion = 4 << 10;
        return plan with
        {
            Disk = plan.Disk with { MarginBytes = Margin, ReserveBytes = Reserve, PortionBytes = Portion },
            Node = plan.Node with { Snapshots = plan.Node.Snapshots with { ReserveBytes = Reserve + Portion } },
        };
    }
}
