using DEngine.Core.Nodes;
using DEngine.Protocol.Primitives;
using DEngine.Simulation.Plans;

namespace DEngine.Simulation.World.Nodes;

/// <summary>The release that the node runs.</summary>
internal sealed partial class SimulatedNode
{
    /// <summary>The release that the next startup runs.</summary>
    public NodeRelease Installed { get; set; }

    /// <summary>The release that this incarnation runs or, while the process is down, that the last one ran.</summary>
    public NodeRelease Release { get; private set; }

    /// <summary>Whether the last startup rejected the data directory as too new. The node stays down until another release is installed.</summary>
    public bool NeedsNewerRelease { get; set; }

    /// <summary>The node's preferred leaders. Every incarnation reads this same list, so clearing it ends the preference without a restart.</summary>
    public List<NodeId> PreferredLeaders => field ??= [.. _plan.Preference.ListOf(Position, _plan.NodeCount)];

    private NodeOptions OptionsOfRelease()
    {
        NodeOptions options = _plan.OptionsOf(Position);
        return options with
        {
            Raft = options.Raft with { KnownLevel = Release.Level },
            Memory = options.Memory is { } budget ? budget with { HasPages = Pages is not null, CountsValues = Pages is null } : null,
            Store = _plan.StoreBounds,
            Requests = InputPlan.NodeLimitsOf(_plan.Workload),
            PreferredLeaders = PreferredLeaders,

            // Without a state machine, the slow code of a scenario can only be that of the store.
            TimesUnnamedCommands = _plan.Machine is null,
            Snapshots = options.Snapshots with { LogReserveBytes = _plan.Disk.MarginBytes },
        };
    }
}
