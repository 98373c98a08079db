using DEngine.Core.Members;
using DEngine.Protocol.Primitives;
using DEngine.Simulation.Nemesis;
using DEngine.Simulation.Plans;
using DEngine.Simulation.World;
using DEngine.Simulation.World.Nodes;

namespace DEngine.Simulation.Runs;

/// <summary>
/// Checks that, after the faults have ended, an operator can restore the membership of a node whose disk was wiped. Other nodes are then isolated so that the
/// node's vote is needed, and a write must still commit. A node that needs no replacement must stay unchanged.
/// </summary>
internal static class ReplacementOutcomeChecker
{
    private const int Attempts = 8;

    /// <param name="world">A cluster whose faults have ended.</param>
    /// <param name="timeout">How long the slowest node may take to catch up, and to reach the leader.</param>
    /// <returns>
    /// A description of a node that is not replaced or does not count toward the quorum afterward. An empty string if the check passes or there is no suitable
    /// node.
    /// </returns>
    public static string FindUnreplaced(SimulatedWorld world, TimeSpan timeout)
    {
        foreach (SimulatedNode node in world.Nodes)
        {
            int leader = world.LeaderOr(-1);
            if (leader < 0 || !world.TakesPart(world.Nodes[leader])) return "";
            if (node.Node is null || node.Aftermath != Aftermath.Whole || node.Position == leader || world.Network.IsCut(leader, node.Position)) continue;
            bool hasVote = world.Members.IsVoter(node.Id) && world.TakesPart(node);
            if (!hasVote && !node.WasWiped && node.HasOwnDirectory) continue;

            // Skip the node if witnesses would be a majority during or after its replacement. An operator has to change the other members first.
            NodeId[] others = [.. world.Members.Voters.ToArray().Where(voter => voter != node.Id)];
            int witnesses = others.Count(world.Members.IsWitness);
            if (2 * witnesses > others.Length || (node.IsWitness && 2 * (witnesses + 1) > others.Length + 1)) continue;
            if (!node.HasOwnDirectory) world.Empty(node);
            Membership before = world.Members;
            ReplacementStep outcome = RequestReplacement(world, node, timeout);

            // A fault that makes the node's state diverge was waiting for its first command, and the node has now correctly stopped because of it.
            if (node.Aftermath == Aftermath.Down) continue;

            // The node may have been replaced by a leader that lost leadership before it could respond, and may have been elected since. The next response is
            // then that there is nothing to replace.
            bool isThere = hasVote || (world.Members.IsVoter(node.Id) && world.TakesPart(node));
            bool isRight = outcome.Stage == ReplacementStage.Done || (isThere && outcome.Reason is ReplacementReason.NotReplaced or ReplacementReason.IsLeader);
            if (!isRight) return $"LIVE {node.Id} should be replaced, but is not, even without faults ({outcome}): {Phases.Describe(world)}";

            // Compare only this member, because the leader may record another node's new incarnation in the meantime.
            if (hasVote && world.Members.Find(node.Id) != before.Find(node.Id))
                return $"LIVE {node.Id} needs no replacement, but its membership has changed from {before}: {Phases.Describe(world)}";
            if (!hasVote && CheckCommitWithNodeVote(world, node, timeout) is { Length: > 0 } silence) return silence;
        }

        return "";
    }

    /// <summary>Requests the replacement, and retries while the leader still receives delayed messages from the node's previous data directory.</summary>
    private static ReplacementStep RequestReplacement(SimulatedWorld world, SimulatedNode node, TimeSpan timeout)
    {
        ReplacementStep outcome = default;
        for (int attempt = 0; attempt < Attempts; attempt++)
        {
            world.Operator.Replace(node.Position, timeout);
            world.RunUntil(
                world.Queue.Now + timeout, () => world.Operator.OutcomeOf(node.Position).Stage != ReplacementStage.Waits || node.Aftermath == Aftermath.Down);
            outcome = world.Operator.OutcomeOf(node.Position);
            world.Operator.GiveUp();

            // The leader relies on the last message that it received from the node, which may have come from an old release.
            if (outcome.Reason is not (ReplacementReason.WrongDirectory or ReplacementReason.Outdated)) break;
            world.RunUntil(world.Queue.Now + (timeout / Attempts));
        }

        return outcome;
    }

    /// <summary>Isolates as many other voters as possible while leaving a quorum that includes the node, and checks that a write still commits.</summary>
    private static string CheckCommitWithNodeVote(SimulatedWorld world, SimulatedNode node, TimeSpan timeout)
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
        bool isCommitted = world.RunUntil(world.Queue.Now + timeout, () => world.Checker.CommittedCount > before);
        string found = isCommitted ? "" : $"LIVE {node.Id} has been replaced, but nothing is committed with its vote: {Phases.Describe(world)}";
        world.Network.Heal(cut);
        return found;
    }
}
