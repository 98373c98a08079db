using DEngine.Protocol.Identity;

namespace DEngine.Simulation.Scenarios.Conditions;

/// <summary>Tests the cluster's feature level according to a node's log.</summary>
internal sealed record LevelCondition(string Text, int Node, FeatureLevel Level) : Condition(Text)
{
    public override bool Holds(Scene scene) => scene.World.Nodes[Node].Node?.Raft.Membership.Level == Level;

    public override string Actual(Scene scene) => scene.World.Nodes[Node].Node is { } node ? $"it is {node.Raft.Membership.Level}" : "the node is down";
}

/// <summary>
/// Holds if some node has reported that the release of this node's current incarnation is too old for the cluster, or if the node has failed to start for that
/// reason.
/// </summary>
internal sealed record OutdatedCondition(string Text, int Node) : Condition(Text)
{
    public override bool Holds(Scene scene) => scene.World.Levels.IsReported(scene.World.Nodes[Node]);

    public override string Actual(Scene scene) => Holds(scene) ? "that is reported" : "no node has reported that";
}
