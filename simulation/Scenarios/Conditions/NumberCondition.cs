using System.Globalization;
using DEngine.Core.Log;
using DEngine.Core.Nodes;
using DEngine.Core.Raft;

namespace DEngine.Simulation.Scenarios.Conditions;

/// <summary>The numeric properties of a node that a condition can test.</summary>
internal enum CheckedNumber : byte
{
    Term,
    Commit,
    Applied,
    Last,
    Durable,
    First,
    Snapshot,
    Refused,
    Missing,
}

/// <summary>Tests a numeric property of a node. The condition never holds for a node that is down.</summary>
internal sealed record NumberCondition(string Text, int Node, CheckedNumber Number, Bound Bound) : Condition(Text)
{
    public override bool Holds(Scene scene) => Read(scene) is { } number && Bound.Allows(number);

    public override string Actual(Scene scene) =>
        Read(scene) is { } number ? $"it is {number.ToString(CultureInfo.InvariantCulture)}" : "the node is down";

    private long? Read(Scene scene) => scene.World.Nodes[Node].Node is not { } node
        ? null
        : Number switch
        {
            CheckedNumber.Term => node.Raft.Term,
            CheckedNumber.Commit => node.Raft.CommitIndex,
            CheckedNumber.Applied => node.AppliedIndex,
            CheckedNumber.Last => node.Raft.Log.LastIndex,
            CheckedNumber.First => node.Raft.Log.FirstIndex,
            CheckedNumber.Refused => scene.World.Nodes[Node].Rejected,
            CheckedNumber.Missing => node.Raft.MissingMembers.Count,
            CheckedNumber.Snapshot => node.Raft.Snapshot.Last.Index,
            _ => node.Raft.DurableIndex,
        };
}

/// <summary>Tests which node is the leader. The node is given by its position, or is -1 for no leader or -2 for any leader.</summary>
internal sealed record LeaderCondition(string Text, int Node) : Condition(Text)
{
    public const int Nobody = -1;
    public const int Somebody = -2;

    public override bool Holds(Scene scene)
    {
        int leader = scene.World.LeaderOr(Nobody);
        return Node == Somebody ? leader >= 0 : Node >= 0 ? scene.World.Nodes[Node].IsLeader : leader == Nobody;
    }

    public override string Actual(Scene scene)
    {
        int leader = scene.World.LeaderOr(Nobody);
        return leader < 0 ? "there is no leader" : $"{scene.World.Nodes[leader].Id} leads term {scene.World.Nodes[leader].Node!.Raft.Term}";
    }
}

/// <summary>Holds if a node is currently serving reads from its lease.</summary>
internal sealed record LeaseCondition(string Text, int Node) : Condition(Text)
{
    public override bool Holds(Scene scene) => scene.World.Nodes[Node].HoldsLease();

    public override string Actual(Scene scene) => Holds(scene) ? "it has one" : "it has none";
}

/// <summary>Tests the role of a node. A null role means that the node is down.</summary>
internal sealed record RoleCondition(string Text, int Node, Role? Role) : Condition(Text)
{
    public override bool Holds(Scene scene) => scene.World.Nodes[Node].Node?.Raft.Role == Role;

    public override string Actual(Scene scene) => scene.World.Nodes[Node].Node is { } node ? $"it is {node.Raft.Role}" : "it is down";
}

/// <summary>Holds if a node knows that it is missing data which it has acknowledged.</summary>
internal sealed record RecoveringCondition(string Text, int Node) : Condition(Text)
{
    public override bool Holds(Scene scene) => scene.World.Nodes[Node].Node is { Raft.IsRecovering: true };

    public override string Actual(Scene scene) => scene.World.Nodes[Node].Node is null ? "it is down" : Holds(scene) ? "it is" : "it is not";
}

/// <summary>Tests the terms of the entries in a node's log.</summary>
internal sealed record LogCondition(string Text, int Node, IReadOnlyList<long> Terms) : Condition(Text)
{
    public override bool Holds(Scene scene) => scene.World.Nodes[Node].Node is { } node && Read(node).SequenceEqual(Terms);

    public override string Actual(Scene scene) =>
        scene.World.Nodes[Node].Node is { } node ? $"it is {TermRuns.Write(Read(node))}" : "the node is down";

    public static List<long> Read(Node node)
    {
        var terms = new List<long>();
        RaftLog log = node.Raft.Log;
        for (long index = log.FirstIndex; index <= log.LastIndex; index++) terms.Add(log[index].Term);
        return terms;
    }
}

/// <summary>Tests the value of a key in a node's store. A null value means that the key is absent.</summary>
internal sealed record ValueCondition(string Text, int Node, string Key, string? Value) : Condition(Text)
{
    public override bool Holds(Scene scene) => scene.World.Nodes[Node].Node is not null && scene.World.Nodes[Node].ValueOf(Key) == Value;

    public override string Actual(Scene scene) =>
        scene.World.Nodes[Node].Node is null ? "the node is down" : $"it is {scene.World.Nodes[Node].ValueOf(Key) ?? "absent"}";
}
