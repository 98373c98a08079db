using DEngine.Core.Members;
using DEngine.Core.Orders;
using DEngine.Protocol.Members;
using DEngine.Protocol.Primitives;
using DEngine.Simulation.World;
using DEngine.Simulation.World.Network;
using DEngine.Simulation.World.Nodes;

namespace DEngine.Simulation.Runs;

/// <summary>
/// Checks that an admin request that is already satisfied, or cannot be satisfied, gets exactly the response that says so, and changes nothing. Under faults
/// such a request may simply wait, so the check needs a healthy cluster.
/// </summary>
internal static class AdminResponseChecker
{
    private const int AdminRequestsMax = 16;

    private static readonly NodeId NonMember = new(99);

    /// <param name="world">A cluster whose faults have ended, and whose nodes have addresses.</param>
    /// <param name="leader">The cluster's leader.</param>
    /// <param name="follower">A healthy voter, which receives the admin requests.</param>
    /// <param name="timeout">The timeout for each admin request.</param>
    /// <returns>A description of the request that got a wrong response, or null if all responses were correct.</returns>
    public static string? FindWrong(SimulatedWorld world, SimulatedNode leader, SimulatedNode follower, TimeSpan timeout)
    {
        Membership before = world.Members;
        long term = world.HighestTerm();
        foreach ((AdminRequest adminRequest, AdminStatus expected) in AdminRequests(world, leader, follower))
        {
            PendingAdminRequest pending = follower.SubmitAdminRequest(adminRequest, timeout);
            world.RunUntil(world.Queue.Now + (timeout * 2), () => pending.Result is not null);

            // Slow disks or links can end a term even without faults. The responses then come from a different leader.
            if (world.HighestTerm() != term)
                return world.Exemptions.ExemptsElections(world.HighestTerm() - term) ? null : $"{adminRequest} has ended term {term}";
            if (pending.Result?.Answer.Status != expected) return $"{adminRequest} gets the response {pending.Result?.Answer.Status} instead of {expected}";
            if (!world.Members.Voters.SequenceEqual(before.Voters)) return $"{adminRequest} has changed the voters";
        }

        return FindUnlimited(world, follower, AdminRequest.Change([follower.Id], []), timeout);
    }

    /// <summary>
    /// Checks that a node accepts only a limited number of concurrent admin requests, and rejects the next one. Returns a description of the failure, or null.
    /// </summary>
    private static string? FindUnlimited(SimulatedWorld world, SimulatedNode node, AdminRequest adminRequest, TimeSpan timeout)
    {
        PendingAdminRequest[] given = [.. Enumerable.Range(0, AdminRequestsMax + 1).Select(_ => node.SubmitAdminRequest(adminRequest, timeout))];

        // The node's own join request may occupy one slot.
        if (given[^3].Result is not null || given[^1].Result != new AdminResult(new AdminResponse(AdminStatus.Busy), MayHaveActed: false))
            return $"{node.Id} does not accept up to {AdminRequestsMax} admin requests and reject further ones";
        bool isOver = world.RunUntil(world.Queue.Now + (timeout * 2), () => given.All(pending => pending.Result is not null));
        return isOver ? null : $"{node.Id} does not complete {AdminRequestsMax} admin requests";
    }

    private static IEnumerable<(AdminRequest, AdminStatus)> AdminRequests(SimulatedWorld world, SimulatedNode leader, SimulatedNode follower)
    {
        Membership members = world.Members;
        yield return (AdminRequest.Transfer(leader.Id), AdminStatus.Done);
        yield return (AdminRequest.Transfer(NonMember), AdminStatus.NotMember);
        yield return (AdminRequest.Change([follower.Id], []), AdminStatus.Done);
        yield return (AdminRequest.Change([], [NonMember]), AdminStatus.NotMember);
        yield return (AdminRequest.Change([], members.Voters.ToArray()), AdminStatus.LastVoter);
        yield return (AdminRequest.Join(follower.Id, address: null), AdminStatus.Done);
        yield return (AdminRequest.Join(follower.Id, members.FindOrDefault(follower.Id).Address), AdminStatus.Done);
        yield return (AdminRequest.Join(follower.Id, members.FindOrDefault(leader.Id).Address), AdminStatus.AddressTaken);
        yield return (AdminRequest.Join(leader.Id, SimulatedAddresses.Nowhere), AdminStatus.NumberTaken);
        yield return (AdminRequest.JoinSelf(follower.Id, SimulatedAddresses.Nowhere), AdminStatus.NumberTaken);
        foreach (Member member in members.Members.ToArray())
        {
            if (member.IsVoter && member.IsWitness) yield return (AdminRequest.Transfer(member.Id), AdminStatus.Witness);
            if (member.Attributes != MemberAttributes.ReadOnly) continue;
            yield return (AdminRequest.Transfer(member.Id), AdminStatus.NotVoter);
            yield return (AdminRequest.Change([member.Id], []), AdminStatus.ReadOnly);
        }
    }
}
