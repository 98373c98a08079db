using DEngine.Core.Members;
using DEngine.Protocol.Identity;
using DEngine.Simulation.Plans;
using DEngine.Simulation.World;
using DEngine.Simulation.World.Nodes;

namespace DEngine.Simulation.Runs;

/// <summary>
/// In a cluster at peace an operator can change the members: a node loses the vote and gets it back, or the other way round. No other check would notice a node
/// that refuses every change.
/// </summary>
internal static class MembershipJudge
{
    private const int Attempts = 8;

    /// <returns>Which change is not made; empty: all are, or there is no node to try it with.</returns>
    public static string FindRefusal(SimulatedWorld world, RunPlan plan)
    {
        if (FindMember(world) is not { } member) return "";
        bool isVoter = world.Members.IsVoter(member.Id);
        MembershipTarget other = isVoter ? MembershipTarget.Learner : MembershipTarget.Voter;
        MembershipTarget own = isVoter ? MembershipTarget.Voter : MembershipTarget.Learner;
        TimeSpan patience = plan.Node.Raft.ElectionTimeoutMax * 20;
        foreach (MembershipTarget target in (MembershipTarget[])[other, own])
        {
            if (!IsMade(world, member, target, patience)) return $"LIVE {member.Id} is to become a {target}, and is not, at peace: {Phases.Describe(world)}";
        }

        return "";
    }

    /// <summary>A cluster that was formed before the run is at the first feature level. Its leader raises that if all members know more.</summary>
    /// <returns>That the new level is not committed by that leader; empty: it is, none is proposed, or another node leads.</returns>
    public static string FindNoUpgrade(SimulatedWorld world, TimeSpan patience)
    {
        if (world.LeaderOr(-1) is not (>= 0 and var position)) return "";
        SimulatedNode leader = world.Nodes[position];
        FeatureLevel before = world.Members.Level;
        if (!world.TakesPart(leader) || !leader.Upgrade()) return "";
        bool IsOver() => !leader.IsLeader || world.Checker.CommittedMembership?.Level > before;
        return world.RunUntil(world.Queue.Now + patience, IsOver) ? "" : $"LIVE the feature level is not raised, at peace: {Phases.Describe(world)}";
    }

    /// <summary>A node that is up, and whose vote the others can do without.</summary>
    private static SimulatedNode? FindMember(SimulatedWorld world)
    {
        int leader = world.LeaderOr(-1);
        if (leader < 0 || world.Members.IsJoint) return null;

        // A leader whose disk hangs leads until it has something to write.
        if (!world.TakesPart(world.Nodes[leader])) return null;
        Membership members = world.Members;
        foreach (SimulatedNode node in world.Nodes)
        {
            if (node.Position == leader || !IsThere(world, leader, node)) continue;
            if (members.HasWitness && (node.IsWitness != members.IsVoter(node.Id))) continue;
            int there = 0;
            int voters = 0;
            foreach (SimulatedNode other in world.Nodes)
            {
                if (other == node || !members.IsVoter(other.Id)) continue;
                voters++;
                if (other.Position == leader || IsThere(world, leader, other)) there++;
            }

            if (there >= Membership.MajorityOf(voters)) return node;
        }

        return null;
    }

    private static bool IsThere(SimulatedWorld world, int leader, SimulatedNode node) =>
        world.TakesPart(node) && node.Node is not null && !world.Network.IsCut(leader, node.Position) && !world.Network.IsCut(node.Position, leader);

    /// <summary>Asks the leader, and again if nothing has come of it: the leader may have been elected just now.</summary>
    private static bool IsMade(SimulatedWorld world, SimulatedNode member, MembershipTarget target, TimeSpan patience)
    {
        bool IsSo() => world.LeaderOr(-1) >= 0 && world.Members is { IsJoint: false } members && members.IsMember(member.Id)
            && members.IsVoter(member.Id) == (target == MembershipTarget.Voter);
        for (int attempt = 0; attempt < Attempts; attempt++)
        {
            if (!world.RunUntil(world.Queue.Now + patience, () => world.LeaderOr(-1) >= 0)) return false;
            world.ChangeMembership(world.Nodes[world.LeaderOr(-1)], [new MembershipChange(member.Id, target)]);
            if (world.RunUntil(world.Queue.Now + patience, IsSo)) return true;
        }

        return false;
    }
}
