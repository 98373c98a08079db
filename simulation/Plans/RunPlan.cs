using System.ComponentModel;
using DEngine.Core.Members;
using DEngine.Core.Nodes;
using DEngine.Core.Raft;
using DEngine.Core.StateMachine.KeyValue;
using DEngine.Protocol.Identity;
using DEngine.Simulation.Machines;
using DEngine.Simulation.Plans.Drawing;
using DEngine.Simulation.Plans.Regimes;
using DEngine.Simulation.World.Nodes;

namespace DEngine.Simulation.Plans;

/// <summary>
/// What one run is made of, drawn from its seed ("swarm": each seed turns other faults on, other sizes, other speeds, because a fault
/// that is always on hides what happens without it).
/// </summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed record RunPlan
{
    public required ulong Seed { get; init; }

    public required int NodeCount { get; init; }

    /// <summary>So many nodes, the last ones, are no members at first; below <see cref="NodeCount"/>.</summary>
    public int Spares { get; init; }

    /// <summary>Nodes reach each other by address only, the spares ask to join by themselves, and operators give their orders at any node.</summary>
    public bool HasAddresses { get; init; }

    /// <summary>1: the third node is a witness; 2: the fifth is too.</summary>
    public int Witnesses { get; init; }

    /// <summary>All directories are new: a cluster is yet to be formed. Else it has been, and nothing has happened in it since.</summary>
    public bool IsForming { get; init; }

    /// <summary>How long faults go on, true time.</summary>
    public required TimeSpan SafetyPhase { get; init; }

    /// <summary>Each node first starts at some instant up to this.</summary>
    public required TimeSpan FirstStartMax { get; init; }

    /// <summary>Of every node, but for <see cref="TimeoutsOfFirst"/>.</summary>
    public required NodeOptions Node { get; init; }

    /// <summary>The first node's election timeouts and lease are so many times as long as the others', as while a configuration is being changed.</summary>
    public int TimeoutsOfFirst { get; init; } = 1;

    public required WorkloadPlan Workload { get; init; }

    public required NetworkPlan Network { get; init; }

    public required DiskPlan Disk { get; init; }

    public required ClockPlan Clocks { get; init; }

    public required FaultPlan Faults { get; init; }

    /// <summary>What stays broken for good when the safety phase ends, by node; a minority of them.</summary>
    public required IReadOnlyList<Aftermath> Aftermath { get; init; }

    /// <summary>It matters only while the plan is drawn.</summary>
    internal Profile Profile { get; init; }

    /// <summary>The state machine that runs next to the store, or null. Its commands take the place of counter increments.</summary>
    internal OwnMachine? Machine { get; init; }

    /// <summary>So many nodes, the first ones, begin with a program that knows <see cref="OldLevel"/> only.</summary>
    internal int OldNodes { get; init; }

    internal FeatureLevel OldLevel { get; init; } = FeatureLevel.First;

    /// <summary>So many nodes, the first ones, change between release 0.5.0 and today's program with each start. Both have the same feature level.</summary>
    internal int Release5Nodes { get; init; }

    /// <summary>Applies until the faults end. The later phases expect that leadership moves only when they ask for it.</summary>
    internal PreferencePlan Preference { get; init; }

    /// <summary>Programs have pages from feature level 0.3 on.</summary>
    internal PagePlan Pages { get; init; }

    internal ViewPlan Views { get; init; }

    internal ArchivePlan Archive { get; init; }

    internal ApplicationPlan Application { get; init; }

    /// <summary>Takes the place of the phases in which everything heals. It needs a client.</summary>
    internal Hardship Hardship { get; init; }

    /// <summary>So many ordinary faults strike during the <see cref="Hardship"/>.</summary>
    internal int HardshipFaults { get; init; }

    /// <summary>The bounds of the node's options. The larger ones that may take the place of the default are as small in proportion.</summary>
    internal StoreBounds StoreBounds => Node.Store with { PagedHistoryBytesMax = 4 * Node.Store.HistoryBytesMax, ClientHistoryBytesMax = 16 * Node.Store.HistoryBytesMax };

    /// <summary>Of the tree of each store.</summary>
    internal NodeFill TreeFill { get => field with { Limits = Node.Limits }; init; } = NodeFill.Default;

    internal MemberAttributes AttributesOf(int position) => position is 2 or 4 && position <= 2 * Witnesses ? MemberAttributes.Witness : default;

    internal NodeProgram FirstProgramOf(int position) => position < OldNodes ? new NodeProgram(OldLevel) : NodeProgram.New;

    /// <summary>Leaders replace empty members by themselves.</summary>
    internal bool ReplacesEmpty => Node.Raft.ReplaceEmptyAfter > TimeSpan.Zero;

    /// <summary>The options of a node.</summary>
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

    /// <summary>Draws the plan of a seed.</summary>
    public static RunPlan Draw(ulong seed) =>
        HardshipDraw.Draw(seed)
        ?? ApplicationDraw.DrawHost(BatchDraw.Draw(
            DurabilityDraw.Draw(ApplicationDraw.Draw(ProfileDraw.Aim(ProfileDraw.Press(ArchiveDraw.Draw(Swarm.Draw(seed, Profile.Draw(seed)))))))));
}
