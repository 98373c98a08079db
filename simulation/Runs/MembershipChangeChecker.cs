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
    public static void ChangeRole(SimulatedWorld world, RunPlan plan, RecoveryDeadline deadline)
    {
        if (FindMember(world) is not { } member) return;
        bool wasVoter = world.Members.IsVoter(member.Id);
        foreach (bool votes in (bool[])[!wasVoter, wasVoter])
        {
            MembershipTarget target = votes ? MembershipTarget.Voter : MembershipTarget.Learner;
            bool IsSo() => world.LeaderOr(-1) >= 0 && world.Members is { IsJoint: false } members && members.IsMember(member.Id)
                && members.IsVoter(member.Id) == votes;

            // A leader that has just been elected ignores the request, so it is repeated.
            deadline.Await(() =>
            {
                if (world.LeaderOr(-1) is >= 0 and var leader) world.ChangeMembership(world.Nodes[leader], [new MembershipChange(member.Id, target)]);
                return world.RunUntil(world.Queue.Now + (plan.Node.Raft.ElectionTimeoutMax * 5), IsSo) ? null : $"LIVE {member.Id} should become a {target}";
            });
        }
    }

    /// <summary>Checks that the leader raises the feature level on request, if all members support a higher one and it remains the leader.</summary>
    public static void Upgrade(SimulatedWorld world, RecoveryDeadline deadline)
    {
        if (world.LeaderOr(-1) is not (>= 0 and var position)) return;
        SimulatedNode leader = world.Nodes[position];
        FeatureLevel before = world.Members.Level;
        if (world.TakesPart(leader) && leader.Upgrade())
            deadline.Await(() => !leader.IsLeader || world.Checker.CommittedMembership?.Level > before ? null : "LIVE the feature level is not raised");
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
}
