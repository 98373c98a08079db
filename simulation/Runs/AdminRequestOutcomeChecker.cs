using DEngine.Core.Identity;
using DEngine.Core.Members;
using DEngine.Core.Orders;
using DEngine.Protocol.Members;
using DEngine.Simulation.Plans;
using DEngine.Simulation.World;
using DEngine.Simulation.World.Nodes;

namespace DEngine.Simulation.Runs;

/// <summary>
/// Checks that, after the faults have ended, eligible nodes join and admin requests complete. No other check would notice a leader that just keeps waiting.
/// </summary>
internal static class AdminRequestOutcomeChecker
{
    /// <returns>
    /// A failure message, or an empty string if all admin requests have ended and each spare node either has the role that its configuration file asks for
    /// or has been removed.
    /// </returns>
    public static string FindUnsettled(SimulatedWorld world, RunPlan plan, TimeSpan timeout)
    {
        SimulatedNode[] nodes = world.Nodes.ToArray();
        bool CanJoin(SimulatedNode node) => IsHealthy(world, node) && nodes.SkipLast(plan.Spares).Any(world.TakesPart)
            && !world.Members.IsMember(node.Id) && !world.Members.WasRemoved(node.Id) && node.Node is { Raft.Membership.IsInitial: true };
        bool AwaitsVote(SimulatedNode node) => world.Members.Find(node.Id) is { Attributes: MemberAttributes.Promotable }
            && (world.TakesPart(node) || plan.Node.Raft.StaleLearnerTimeout * 2 < timeout);
        bool IsSettled() => !world.AdminRequests.IsAnyPending && !nodes.TakeLast(plan.Spares).Any(CanJoin) && !nodes.Any(AwaitsVote);
        return world.RunUntil(world.Queue.Now + timeout, IsSettled) ? "" : $"LIVE an order, a join or a promotion does not end: {Phases.Describe(world)}";
    }

    /// <summary>In a cluster with at least three healthy voters, moves a follower to a new address, and then removes the leader and adds it again.</summary>
    /// <returns>A description of the step that failed, or an empty string if all steps succeeded or the cluster is not suitable.</returns>
    public static string FindUndone(SimulatedWorld world, RunPlan plan, TimeSpan timeout)
    {
        bool Until(Func<bool> isSo) => world.RunUntil(world.Queue.Now + timeout, isSo);
        string Undone(string what) => $"LIVE {what}, without faults: {Phases.Describe(world)}";
        bool IsDone(SimulatedNode at, MemberOrder adminRequest)
        {
            PendingOrder pending = at.SubmitAdminRequest(adminRequest, timeout);
            return Until(() => pending.Result is not null) && pending.Result!.Value.Answer.Status == OrderStatus.Done;
        }

        // The replacement of a voter can let a waiting witness be promoted, which would change the voters during the following steps.
        Until(() => !world.Nodes.ToArray().Any(node => world.TakesPart(node) && world.Members.Find(node.Id) is { IsPromotable: true }));
        if (!Until(() => world.LeaderOr(-1) >= 0 && world.Members.Equals(world.Checker.CommittedMembership))) return Undone("the members are not committed");
        SimulatedNode leader = world.Nodes[world.LeaderOr(-1)];
        SimulatedNode[] voters = [.. world.Nodes.ToArray().Where(node => world.Members.IsVoter(node.Id))];
        if (voters.Length < 3 || voters.Count(node => node.IsWitness) * 2 >= voters.Length
            || !voters.All(node => world.TakesPart(node) && IsHealthy(world, node))) return "";

        // A witness stores no users, so it accepts no admin requests while authentication is on.
        SimulatedNode follower = voters.Last(node => node != leader && !(node.IsWitness && world.States.Access.IsEnabled));
        if (AdminResponseChecker.FindWrong(world, leader, follower, timeout) is { } wrong) return $"OPR {wrong}, without faults: {Phases.Describe(world)}";
        world.Move(follower);
        if (!IsDone(leader, MemberOrder.Join(follower.Id, world.Addresses.Of(follower.Position)))) return Undone($"{follower.Id} does not get its new address");
        if (!world.Members.IsVoter(follower.Id)) return Undone($"{follower.Id} has lost its vote with its old address");
        if (!IsDone(follower, MemberOrder.Change([], [leader.Id]))) return Undone($"{leader.Id} is not removed");
        if (!Until(() => leader.Node!.Raft.Standing == DirectoryStanding.Removed)) return Undone($"{leader.Id} does not learn that it is removed");
        world.RunUntil(world.Queue.Now + (plan.Node.Raft.ElectionTimeoutMax * 12));
        if (!IsDone(follower, MemberOrder.Join(leader.Id, world.Addresses.Of(leader.Position)))) return Undone($"{leader.Id} is not added again");
        return Until(() => leader.Node!.Raft.IsMember || world.Members.WasRemoved(leader.Id)) ? "" : Undone($"{leader.Id} does not learn that it is a member");
    }

    /// <summary>Returns whether the node is running on its own data directory, and its configuration file has its current address.</summary>
    private static bool IsHealthy(SimulatedWorld world, SimulatedNode node) =>
        node is { Aftermath: Aftermath.Whole, HasOwnDirectory: true, Node: not null }
        && world.Addresses.OwnEntryOf(node.Position).Address == world.Addresses.Of(node.Position);
}
