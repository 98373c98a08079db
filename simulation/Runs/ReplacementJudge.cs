using DEngine.Core.Members;
using DEngine.Protocol.Primitives;
using DEngine.Simulation.Nemesis;
using DEngine.Simulation.Plans;
using DEngine.Simulation.World;
using DEngine.Simulation.World.Nodes;

namespace DEngine.Simulation.Runs;

/// <summary>
/// In a cluster at peace an operator can have a node take its place again whose disk was wiped. Then its vote is needed, because others are cut off: a write is
/// committed all the same. A node that needs no replacement stays what it is.
/// </summary>
internal static class ReplacementJudge
{
    private const int Attempts = 8;

    /// <param name="world">At peace.</param>
    /// <param name="patience">How long the slowest node may take to catch up, and to be heard.</param>
    /// <returns>A node that is not replaced, or does not count then; empty: all is well, or there is no node to try it with.</returns>
    public static string FindUnreplaced(SimulatedWorld world, TimeSpan patience)
    {
        foreach (SimulatedNode node in world.Nodes)
        {
            int leader = world.LeaderOr(-1);
            if (leader < 0 || !world.TakesPart(world.Nodes[leader])) return "";
            if (node.Node is null || node.Aftermath != Aftermath.Whole || node.Position == leader || world.Network.IsCut(leader, node.Position)) continue;
            bool hasVote = world.Members.IsVoter(node.Id) && world.TakesPart(node);
            if (!hasVote && !node.WasWiped && node.HasOwnDirectory) continue;

            // The witnesses would be a majority in between, or with it: an operator has to change the other members first.
            NodeId[] others = [.. world.Members.Voters.ToArray().Where(voter => voter != node.Id)];
            int witnesses = others.Count(world.Members.IsWitness);
            if (2 * witnesses > others.Length || (node.IsWitness && 2 * (witnesses + 1) > others.Length + 1)) continue;
            if (!node.HasOwnDirectory) world.Empty(node);
            Membership before = world.Members;
            ReplacementStep outcome = Ask(world, node, patience);

            // A wrong effect has waited for its first command, and the node has stopped for it, as it should.
            if (node.Aftermath == Aftermath.Down) continue;

            // Replaced by a leader that had to go before it could say so, and has been elected since: the next answer is that there is nothing to replace.
            bool isThere = hasVote || (world.Members.IsVoter(node.Id) && world.TakesPart(node));
            bool isRight = outcome.Stage == ReplacementStage.Done || (isThere && outcome.Reason is ReplacementReason.NotReplaced or ReplacementReason.IsLeader);
            if (!isRight) return $"LIVE {node.Id} is to be replaced, and is not, at peace ({outcome}): {Phases.Describe(world)}";

            // The leader may enter another node's new life meanwhile.
            if (hasVote && world.Members.Find(node.Id) != before.Find(node.Id))
                return $"LIVE {node.Id} has nothing to be replaced, and the members were {before}: {Phases.Describe(world)}";
            if (!hasVote && FindSilence(world, node, patience) is { Length: > 0 } silence) return silence;
        }

        return "";
    }

    /// <summary>Asks again where the directory of before is still heard: what it has sent may be late.</summary>
    private static ReplacementStep Ask(SimulatedWorld world, SimulatedNode node, TimeSpan patience)
    {
        ReplacementStep outcome = default;
        for (int attempt = 0; attempt < Attempts; attempt++)
        {
            world.Operator.Replace(node.Position, patience);
            world.RunUntil(
                world.Queue.Now + patience, () => world.Operator.OutcomeOf(node.Position).Stage != ReplacementStage.Waits || node.Aftermath == Aftermath.Down);
            outcome = world.Operator.OutcomeOf(node.Position);
            world.Operator.GiveUp();

            // The leader goes by what it has last heard of the node, which may be an old program.
            if (outcome.Reason is not (ReplacementReason.WrongDirectory or ReplacementReason.Outdated)) break;
            world.RunUntil(world.Queue.Now + (patience / Attempts));
        }

        return outcome;
    }

    /// <summary>Cuts off as many others as a quorum can do without when it has the node.</summary>
    private static string FindSilence(SimulatedWorld world, SimulatedNode node, TimeSpan patience)
    {
        int leader = world.LeaderOr(-1);
        if (leader < 0) return "";
        int needed = world.Members.Majority - (leader == node.Position ? 1 : 2);
        var aside = new HashSet<int>();
        foreach (SimulatedNode other in world.Nodes)
        {
            if (other == node || other.Position == leader || !world.Members.IsVoter(other.Id)) continue;
            bool isThere = other.Node is not null && world.TakesPart(other) && !world.Network.IsCut(leader, other.Position);
            if (!isThere || needed-- <= 0) aside.Add(other.Position);
        }

        if (needed > 0) return "";
        int cut = world.Network.Cut(Shapes.Between(world.Nodes.Length, aside.Contains));
        long before = world.Checker.CommittedCount;
        world.Nodes[leader].Propose(1);
        bool isCommitted = world.RunUntil(world.Queue.Now + patience, () => world.Checker.CommittedCount > before);
        string found = isCommitted ? "" : $"LIVE {node.Id} has been replaced, and nothing is committed with its vote: {Phases.Describe(world)}";
        world.Network.Heal(cut);
        return found;
    }
}
