using DEngine.Protocol.Identity;

namespace DEngine.Simulation.Scenarios.Conditions;

/// <summary>The cluster's feature level, as the node's log has it.</summary>
internal sealed record LevelCondition(string Text, int Node, FeatureLevel Level) : Condition(Text)
{
    /// <summary>The level is above that of the old programs. A file of an earlier release then means what an upgrade reaches, so the newest level counts too.</summary>
    public bool IsOfNewPrograms { get; init; }

    public override bool Holds(Scene scene) =>
        scene.World.Nodes[Node].Node?.Raft.Membership.Level is { } level && (level == Level || (IsOfNewPrograms && level == FeatureLevel.Newest));

    public override string Actual(Scene scene) => scene.World.Nodes[Node].Node is { } node ? $"it is {node.Raft.Membership.Level}" : "the node is down";
}

/// <summary>Some node has reported that the program of this node's present life is too old for the cluster, or the node has refused to start for that.</summary>
internal sealed record OutdatedCondition(string Text, int Node) : Condition(Text)
{
    public override bool Holds(Scene scene) => scene.World.Levels.IsReported(scene.World.Nodes[Node]);

    public override string Actual(Scene scene) => Holds(scene) ? "that is reported" : "no node has reported that";
}
