using DEngine.Core.Identity;

namespace DEngine.Simulation.Scenarios.Conditions;

/// <summary>Tests the membership as a node knows it.</summary>
internal sealed record MembersCondition(string Text, int Node, string Members) : Condition(Text)
{
    public override bool Holds(Scene scene) => scene.World.Nodes[Node].Node is { } node && node.Raft.Membership.ToString() == Members;

    public override string Actual(Scene scene) => scene.World.Nodes[Node].Node is { } node ? $"they are {node.Raft.Membership}" : "the node is down";
}

/// <summary>Holds if a node has discovered that the cluster knows it by a different data directory.</summary>
internal sealed record ReplacedCondition(string Text, int Node) : Condition(Text)
{
    public override bool Holds(Scene scene) => scene.World.Nodes[Node].Node is { Raft.IsReplaced: true };

    public override string Actual(Scene scene) => scene.World.Nodes[Node].Node is null ? "it is down" : Holds(scene) ? "it is" : "it is not";
}

/// <summary>Holds if a node has discovered that its data directory is a stale copy.</summary>
internal sealed record StaleCopyCondition(string Text, int Node) : Condition(Text)
{
    public override bool Holds(Scene scene) => scene.World.Nodes[Node].Node is { Raft.Standing: DirectoryStatus.OlderImage };

    public override string Actual(Scene scene) =>
        scene.World.Nodes[Node].Node is { } node ? $"the status of its data directory is {node.Raft.Standing}" : "it is down";
}
