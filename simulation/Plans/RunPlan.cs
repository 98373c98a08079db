using DEngine.Core.Members;
using DEngine.Core.Nodes;
using DEngine.Core.Raft;
using DEngine.Core.StateMachine.KeyValue;
using DEngine.Protocol.Identity;
using DEngine.Simulation.Machines;
using DEngine.Simulation.Plans.FaultProfiles;
using DEngine.Simulation.Plans.Generators;
using DEngine.Simulation.World.Nodes;

namespace DEngine.Simulation.Plans;

/// <summary>
/// The configuration of one run, generated from its seed. This is swarm testing: each seed enables different faults, sizes and speeds, because a fault that is
/// always on hides what happens without it.
/// </summary>
internal sealed record RunPlan
{
    public required ulong Seed { get; init; }

    public required int NodeCount { get; init; }

    /// <summary>The number of nodes, the last ones, that are not members initially. It is less than <see cref="NodeCount"/>.</summary>
    public int Spares { get; init; }

    /// <summary>Whether nodes reach each other only by address, spare nodes ask to join by themselves, and operators send admin requests to any node.</summary>
    public bool HasAddresses { get; init; }

    /// <summary>The number of witnesses. With 1, the third node is a witness. With 2, the fifth node is a witness too.</summary>
    public int Witnesses { get; init; }

    /// <summary>
    /// Whether all data directories are new, so that the cluster has yet to be formed. Otherwise the cluster is already formed, and nothing has happened in it
    /// since.
    /// </summary>
    public bool IsForming { get; init; }

    /// <summary>How long faults are injected, in true time rather than by any node's clock.</summary>
    public required TimeSpan SafetyPhase { get; init; }

    /// <summary>The latest time at which a node starts for the first time.</summary>
    public required TimeSpan FirstStartMax { get; init; }

    /// <summary>
    /// The base options of every node. <see cref="TimeoutsOfFirst"/> modifies them for the first node, and each node adds its own settings at startup, such as
    /// its feature level and preferred leaders.
    /// </summary>
    public required NodeOptions Node { get; init; }

    /// <summary>
    /// The factor by which the first node's election timeouts and lease are longer than those of the other nodes, as happens while a settings change is rolled
    /// out.
    /// </summary>
    public int TimeoutsOfFirst { get; init; } = 1;

    public required WorkloadPlan Workload { get; init; }

    public required NetworkPlan Network { get; init; }

    public required DiskPlan Disk { get; init; }

    public required ClockPlan Clocks { get; init; }

    public required FaultPlan Faults { get; init; }

    /// <summary>The state in which each node is left permanently when the safety phase ends. Only a minority of the nodes stays broken.</summary>
    public required IReadOnlyList<FinalState> FinalState { get; init; }

    /// <summary>Whether the faults may exceed the <see cref="Nemesis.FaultModel"/>. If so, only safety is checked.</summary>
    internal bool ExceedsFaultModel { get; init; }

    /// <summary>Whether the settled cluster goes through the <see cref="Runs.Exercises"/>.</summary>
    internal bool IsExercised { get; init; } = true;

    /// <summary>The features that the seed forces on. The profile is used only while the plan is generated.</summary>
    internal Profile Profile { get; init; }

    /// <summary>The state machine that runs next to the store, or null. Its commands take the place of counter increments.</summary>
    internal MachineDefinition? Machine { get; init; }

    /// <summary>The feature level of a cluster that was formed before the run, unless <see cref="OldNodes"/> limits it.</summary>
    internal FeatureLevel FormedLevel { get; init; } = FeatureLevel.Newest;

    /// <summary>The number of nodes, the first ones, that begin with the previous release.</summary>
    internal int OldNodes { get; init; }

    /// <summary>
    /// The nodes' preferred leaders. They apply only until the faults end, because the later phases expect leadership to move only when they request it.
    /// </summary>
    internal PreferencePlan Preference { get; init; }

    /// <summary>The settings of the paged store. Releases support pages from feature level 0.3 onward.</summary>
    internal PagePlan Pages { get; init; }

    internal ViewPlan Views { get; init; }

    internal ArchivePlan Archive { get; init; }

    internal ApplicationPlan Application { get; init; }

    /// <summary>The run's lasting faults, which replace the phases in which everything heals. A run with a lasting fault needs a client.</summary>
    internal LastingFault LastingFault { get; init; }

    /// <summary>The number of ordinary faults that are injected during the <see cref="LastingFault"/>.</summary>
    internal int BackgroundFaultCount { get; init; }

    /// <summary>The store bounds from the node options. The larger history limits that may replace the default one are scaled down in proportion.</summary>
    internal StoreBounds StoreBounds =>
        Node.Store with { PagedHistoryBytesMax = 4 * Node.Store.HistoryBytesMax, ClientHistoryBytesMax = 16 * Node.Store.HistoryBytesMax };

    /// <summary>The node size of each store's tree.</summary>
    internal NodeFill TreeFill { get => field with { Limits = Node.Limits }; init; } = NodeFill.Default;

    internal MemberAttributes AttributesOf(int position) => position is 2 or 4 && position <= 2 * Witnesses ? MemberAttributes.Witness : default;

    /// <summary>The feature level at which the cluster starts, unless its old nodes are updated before it forms.</summary>
    internal FeatureLevel InitialLevel => new[] { IsForming ? FeatureLevel.Newest : FormedLevel, FirstReleaseOf(0).Level }.Min();

    internal NodeRelease FirstReleaseOf(int position) => position < OldNodes ? new NodeRelease(FeatureLevel.OldestServed) : NodeRelease.New;

    /// <summary>Whether leaders replace empty members automatically.</summary>
    internal bool ReplacesEmpty => Node.Raft.ReplaceEmptyAfter > TimeSpan.Zero;

    /// <summary>Returns the options of the node at the given position.</summary>
    internal NodeOptions OptionsOf(int position)
    {
        if (position > 0 || TimeoutsOfFirst == 1) return Node;
        RaftOptions raft = Node.Raft;
        return Node with
        {
            Raft = raft with
            {
                ElectionTimeoutMin = raft.ElectionTimeoutMin * TimeoutsOfFirst,
                ElectionTimeoutMax = raft.ElectionTimeoutMax * TimeoutsOfFirst,
                LeaseDuration = raft.LeaseDuration * TimeoutsOfFirst,
            },
        };
    }

    /// <summary>Generates the plan for a seed.</summary>
    public static RunPlan Draw(ulong seed) =>
        LastingFaultGenerator.Generate(seed)
        ?? DatabaseGenerator.Generate(EndingGenerator.Generate(ApplicationGenerator.GenerateHost(InputGenerator.Generate(BatchGenerator.Generate(
            CatalogGenerator.Generate(DurabilityGenerator.Generate(ApplicationGenerator.Generate(
                ProfileGenerator.Aim(ProfileGenerator.Stress(ArchiveGenerator.Generate(Swarm.Generate(seed, Profile.Generate(seed)))))))))))));
}
