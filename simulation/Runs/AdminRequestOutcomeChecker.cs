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
    /// <summary>Finds an admin request that has not ended, or a spare node that neither has the role that it asks for nor has been removed.</summary>
    public static string? FindUnsettled(SimulatedWorld world, RunPlan plan)
    {
        if (!plan.HasAddresses) return null;
        SimulatedNode[] nodes = world.Nodes.ToArray();
        bool CanJoin(SimulatedNode node) => IsHealthy(world, node) && nodes.SkipLast(plan.Spares).Any(world.TakesPart)
            && !world.Members.IsMember(node.Id) && !world.Members.WasRemoved(node.Id) && node.Node is { Raft.Membership.IsInitial: true };
        bool AwaitsVote(SimulatedNode node) => world.Members.Find(node.Id) is { Attributes: MemberAttributes.Promotable }
            && (world.TakesPart(node) || plan.Node.Raft.StaleLearnerTimeout < plan.Node.Raft.ElectionTimeoutMax * 100);
        return world.AdminRequests.IsAnyPending || nodes.TakeLast(plan.Spares).Any(CanJoin) || nodes.Any(AwaitsVote)
            ? "LIVE an order, a join or a promotion does not end"
            : null;
    }

    /// <summary>In a cluster with at least three healthy voters, moves a follower to a new address, and then removes the leader and adds it again.</summary>
    public static void MoveAndRemove(SimulatedWorld world, RunPlan plan, RecoveryDeadline deadline)
    {
        void Await(Func<bool> isSo, string otherwise) => deadline.Await(() => isSo() ? null : $"LIVE {otherwise}");
        void Request(SimulatedNode at, AdminRequest request, string otherwise)
        {
            PendingAdminRequest pending = at.SubmitAdminRequest(request, deadline.Limit);
            Await(() => pending.Result?.Answer.Status == AdminStatus.Done, otherwise);
        }

        Await(() => world.LeaderOr(-1) >= 0 && world.Members.Equals(world.Checker.CommittedMembership), "the members are not committed");
        SimulatedNode leader = world.Nodes[world.LeaderOr(-1)];
        SimulatedNode[] voters = [.. world.Nodes.ToArray().Where(node => world.Members.IsVoter(node.Id))];
        if (voters.Length < 3 || voters.Count(node => node.IsWitness) * 2 >= voters.Length
            || !voters.All(node => world.TakesPart(node) && IsHealthy(world, node))) return;

        // A witness stores no users, so it accepts no admin requests while authentication is on.
        SimulatedNode follower = voters.Last(node => node != leader && !(node.IsWitness && world.States.Access.IsEnabled));
        if (AdminResponseChecker.FindWrong(world, leader, follower, deadline.Limit) is { } wrong)
            throw new StuckException($"OPR {wrong}, without faults: {Phases.Describe(world)}");
        world.Move(follower);
        Request(leader, AdminRequest.Join(follower.Id, world.Addresses.Of(follower.Position)), $"{follower.Id} does not get its new address");
        if (!world.Members.IsVoter(follower.Id)) throw new StuckException($"LIVE {follower.Id} has lost its vote with its old address");
        Request(follower, AdminRequest.Change([], [leader.Id]), $"{leader.Id} is not removed");
        Await(() => leader.Node!.Raft.Standing == DirectoryStatus.Removed, $"{leader.Id} does not learn that it is removed");
        world.RunFor(plan.Node.Raft.ElectionTimeoutMax * 12);
        Request(follower, AdminRequest.Join(leader.Id, world.Addresses.Of(leader.Position)), $"{leader.Id} is not added again");
        Await(() => leader.Node!.Raft.IsMember || world.Members.WasRemoved(leader.Id), $"{leader.Id} does not learn that it is a member");
    }

    /// <summary>Returns whether the node is running on its own data directory, and its configuration file has its current address.</summary>
    private static bool IsHealthy(SimulatedWorld world, SimulatedNode node) =>
        node is { FinalState: FinalState.Whole, HasOwnDirectory: true, Node: not null }
        && world.Addresses.OwnEntryOf(node.Position).Address == world.Addresses.Of(node.Position);
}
