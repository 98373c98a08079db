using DEngine.Protocol.Identity;
using DEngine.Simulation.Contents;
using DEngine.Simulation.Invariants;
using DEngine.Simulation.Scenarios.Steps;
using DEngine.Simulation.World.Nodes;

namespace DEngine.Simulation.World;

/// <summary>The operator's actions on the releases that the nodes run.</summary>
internal sealed partial class SimulatedWorld
{
    public LevelChecker Levels { get; }

    private void Install(SimulatedNode node, FeatureLevel level)
    {
        node.Installed = node.Installed with { Level = level };
        if (node.NeedsNewerRelease) StartLater(node, TimeSpan.Zero);
    }

    private void OnDataTooNew(SimulatedNode node, string message)
    {
        Levels.OnStartRejected(node, message);
        Contents.Add(Quantity.OutdatedStarts);
        node.Crash(Unsynced.Stays);
        node.NeedsNewerRelease = true;
        if (IsSettled) Install(node, FeatureLevel.Newest);
    }

    /// <summary>
    /// Upgrades outdated nodes when the faults end. Once a leader has raised the feature level, an old release is a fault like any other, and is healed.
    /// Otherwise the cluster has to make progress with its mix of releases.
    /// </summary>
    private void UpdateOutdated()
    {
        // A cluster that has yet to form may do so at the newest level, and a leader may not have written its level increase yet.
        bool mayRise = Checker.CommittedMembership is null || Array.Exists(_nodes, node => node.Node?.Raft.Membership.Level > Levels.Highest);
        FeatureLevel needed = mayRise ? FeatureLevel.Newest : Levels.Highest;
        foreach (SimulatedNode node in _nodes)
        {
            if (node.NeedsNewerRelease || node.Installed.Level < needed) node.Installed = node.Installed with { Level = FeatureLevel.Newest };
            if (node.Node is not null && (node.Release.Level < needed || (node.RunsOldCode && node.MayRunNewCode))) node.Crash(Unsynced.Stays);
        }
    }
}
