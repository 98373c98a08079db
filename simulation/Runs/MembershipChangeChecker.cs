using DEngine.Core.Members;
using DEngine.Protocol.Identity;
using DEngine.Simulation.Plans;
using DEngine.Simulation.World;
using DEngine.Simulation.World.Nodes;

namespace DEngine.Simulation.Runs;

/// <summary>
/// Checks that an operator can change the membership after the faults have ended: a voter is demoted and promoted again, or a learner is promoted and demoted
/// again. No other check would notice a node that rejects every change.
/// </summary>
internal static class MembershipChangeChecker
{
    private const int Attempts = 8;

    /// <returns>A description of the change that was not made, or an empty string if all were made or there is no suitable node to try them on.</returns>
    public static string FindRejectedChange(SimulatedWorld world, RunPlan plan)
    {
        if (FindMember(world) is not { } member) return "";
        bool isVoter = world.Members.IsVoter(member.Id);
        MembershipTarget other = isVoter ? MembershipTarget.Learner : MembershipTarget.Voter;
        MembershipTarget own = isVoter ? MembershipTarget.Voter : MembershipTarget.Learner;
        TimeSpan timeout = plan.Node.Raft.ElectionTimeoutMax * 20;
        foreach (MembershipTarget target in (MembershipTarget[])[other, own])
        {
            if (!TryMakeChange(world, member, target, timeout))
                return $"LIVE {member.Id} should become a {target}, but does not, even without faults: {Phases.Describe(world)}";
        }

        return "";
    }

    /// <summary>
    /// Checks that the leader can raise the feature level. A cluster that was formed before the run is at the first level, and its leader raises the level if
    /// all members support a higher one.
    /// </summary>
    /// <returns>
    /// A failure message if that leader does not commit the new level. An empty string if it does, if no upgrade is proposed, or if it loses leadership.
    /// </returns>
    public static string FindNoUpgrade(SimulatedWorld world, TimeSpan timeout)
    {
        if (world.LeaderOr(-1) is not (>= 0 and var position)) return "";
        SimulatedNode leader = world.Nodes[position];
        FeatureLevel before = world.Members.Level;
        if (!world.TakesPart(leader) || !leader.Upgrade()) return "";
        bool IsOver() => !leader.IsLeader || world.Checker.CommittedMembership?.Level > before;
        return world.RunUntil(world.Queue.Now + timeout, IsOver) ? "" : $"LIVE the feature level is not raised, even without faults: {Phases.Describe(world)}";
    }

    /// <summary>Returns a running node whose vote the others do not need for a quorum, or null if there is none.</summary>
    private static SimulatedNode? FindMember(SimulatedWorld world)
    {
        int leader = world.LeaderOr(-1);
        if (leader < 0 || world.Members.IsJoint) return null;

        // A leader whose disk hangs remains the leader until it has something to write.
        if (!world.TakesPart(world.Nodes[leader])) return null;
        Membership members = world.Members;
        foreach (SimulatedNode node in world.Nodes)
        {
            if (node.Position == leader || !IsReachable(world, leader, node)) continue;
            if (members.HasWitness && (node.IsWitness != members.IsVoter(node.Id))) continue;
            int there = 0;
            int voters = 0;
            foreach (SimulatedNode other in world.Nodes)
            {
                if (other == node || !members.IsVoter(other.Id)) continue;
                voters++;
                if (other.Position == leader || IsReachable(world, leader, other)) there++;
            }

            if (there >= Membership.MajorityOf(voters)) return node;
        }

        return null;
    }

    private static bool IsReachable(SimulatedWorld world, int leader, SimulatedNode node) =>
        world.TakesPart(node) && node.Node is not null && !world.Network.IsCut(leader, node.Position) && !world.Network.IsCut(node.Position, leader);

    /// <summary>
    /// Asks the leader for the change and returns whether it was made. The request is retried if it has no effect, because the leader may have just been
    /// elected.
    /// </summary>
    private static bool TryMakeChange(SimulatedWorld world, SimulatedNode member, MembershipTarget target, TimeSpan timeout)
    {
        bool IsSo() => world.LeaderOr(-1) >= 0 && world.Members is { IsJoint: false } members && members.IsMember(member.Id)
            && members.IsVoter(member.Id) == (target == MembershipTarget.Voter);
        for (int attempt = 0; attempt < Attempts; attempt++)
        {
            if (!world.RunUntil(world.Queue.Now + timeout, () => world.LeaderOr(-1) >= 0)) return false;
            world.ChangeMembership(world.Nodes[world.LeaderOr(-1)], [new MembershipChange(member.Id, target)]);
            if (world.RunUntil(world.Queue.Now + timeout, IsSo)) return true;
        }

        return false;
    }
}
