using DEngine.Core.Members;
using DEngine.Core.Orders;
using DEngine.Protocol.Members;
using DEngine.Protocol.Primitives;
using DEngine.Simulation.Plans;
using DEngine.Simulation.World;
using DEngine.Simulation.World.Nodes;

namespace DEngine.Simulation.Invariants.Responses;

/// <summary>
/// Checks what operators are told, and whether a leader's membership changes are justified. If an admin request is reported as done, that was true of a
/// committed membership while the request was pending. A finished request has no later effect, unless its outcome was unknown, and a request that is reported
/// to have changed nothing never takes effect (Z12). A removed node stays removed (Z13).
/// </summary>
internal sealed class AdminRequestChecker(SimulatedWorld world, RunPlan plan)
{
    private readonly List<Given> _open = [];
    private readonly List<AdminRequest> _uncertain = [];
    private readonly Dictionary<NodeId, TimeSpan> _firstAddedAt = [];

    /// <summary>Whether a process that received an admin request is still running and has not finished it.</summary>
    public bool IsAnyPending => _open.Exists(given => given.Node.IncarnationNumber == given.IncarnationNumber);

    public void OnGiven(SimulatedNode node, AdminRequest adminRequest, PendingAdminRequest pending) =>
        _open.Add(new Given(node, adminRequest, pending, world.Checker.CommittedMemberships.Count(), node.HasForeignDirectory));

    /// <summary>Checks the admin requests that have finished. Call it after each event at a node.</summary>
    public void Observe(SimulatedNode node)
    {
        for (int i = _open.Count - 1; i >= 0; i--)
        {
            Given given = _open[i];
            if (node.IsLeader) given.Leaders.Add(node.Id);
            if (given.Pending.Result is not { } result) continue;
            _open.RemoveAt(i);
            if (!given.IsEstranged) Check(given, result);
        }
    }

    /// <summary>Checks a membership change that a leader has appended to its log in the given term.</summary>
    public void OnProposed(SimulatedNode leader, long term, ChangeProposed proposed)
    {
        if (proposed.Order is { Kind: not AdminRequestKind.JoinSelf } adminRequest && !_uncertain.Contains(adminRequest))
        {
            List<Given> givers = _open.FindAll(given => given.AdminRequest == adminRequest);

            // A deposed leader may still have a copy of the request in its inbox. What it appends after a later term has committed can never be committed.
            bool isSuperseded = term < world.States.Last.Term;
            if (givers.Count == 0 && !isSuperseded) throw new ViolationException($"OPR {leader.Id} executes {adminRequest}, which has already ended");
            if (givers.Count == 1) givers[0].HasActed = true;
        }

        foreach (MembershipChange change in proposed.Changes)
        {
            if (FindChangeError(change, proposed) is { } wrong) throw new ViolationException($"OPR {leader.Id} makes {change.Node} {change.Target}, {wrong}");
            _firstAddedAt.TryAdd(change.Node, world.Queue.Now);
        }
    }

    private string? FindChangeError(in MembershipChange change, ChangeProposed proposed)
    {
        int position = (int)change.Node.Value - 1;
        MemberAttributes wanted = world.Addresses.OwnEntryOf(position) is { IsVoter: false } own ? own.Attributes : MemberAttributes.Promotable;
        wanted |= plan.AttributesOf(position);
        Member? before = proposed.Before.Find(change.Node);

        // No other node can verify the address of the only voter.
        if (change.Address is { } address && address != world.Addresses.Of(position) && !proposed.Before.IsAlone(change.Node))
            return $"at {address}, which is not its address";
        if (before is null && change.Attributes != wanted) return $"as {change.Attributes}; its configuration specifies {wanted}";
        if (before is { Attributes: MemberAttributes.ReadOnly } && change.Target == MembershipTarget.Voter) return "though it is read-only";
        if (proposed.Order is { Kind: AdminRequestKind.JoinSelf } && proposed.Before.Removed.Contains(change.Node)) return "though it was removed";
        if (change is { Target: MembershipTarget.Removed, StaysOut: false }) return "but allows it to rejoin";
        if (proposed.Order is not null) return null;
        if (!wanted.HasFlag(MemberAttributes.Promotable) || before is not { IsVoter: false }) return "without an admin request";
        TimeSpan addedAt = _firstAddedAt.GetValueOrDefault(change.Node);
        return change.Target == MembershipTarget.Removed && world.IsSooner(plan.Node.Raft.StaleLearnerTimeout, addedAt)
            ? $"as stale, {(world.Queue.Now - addedAt).TotalSeconds:F3} s after it has joined" : null;
    }

    private void Check(Given given, AdminResult result)
    {
        string prefix = $"OPR {given.Node.Id} reports for {given.AdminRequest}: {result.Answer.Status}";
        if (given.HasActed && !result.MayHaveActed)
            throw new ViolationException($"{prefix}, and that nothing has changed, but a leader has executed the request");
        if (result.MayHaveActed && result.Answer.Status != AdminStatus.Done) _uncertain.Add(given.AdminRequest);
        if (!result.Answer.IsFinal) return;
        Membership[] meanwhile = [.. world.Checker.CommittedMemberships.Skip(given.CommittedBefore - 1)];
        if (!meanwhile.Any(members => IsResponseCorrect(given, result.Answer, members)))
            throw new ViolationException($"{prefix} {result.Answer.Node}; the members were {string.Join<Membership>(", ", meanwhile)}");
    }

    private bool IsResponseCorrect(Given given, in AdminResponse response, Membership members) => (response.Status, given.AdminRequest) switch
    {
        (AdminStatus.Done, { Kind: AdminRequestKind.Join } join) => members.Find(join.Node) is { } member && member.Address == (join.Address ?? member.Address),
        (AdminStatus.Done, { Kind: AdminRequestKind.Change } change) =>
            !members.IsJoint && change.Promoted.ToArray().All(members.IsVoter) && !change.Removed.ToArray().Any(members.IsMember),
        (AdminStatus.Done, { Kind: AdminRequestKind.Transfer } transfer) => given.Leaders.Contains(transfer.Node),
        (AdminStatus.Done, _) => given.Leaders.Count > 1,
        (AdminStatus.Outdated, _) => response.Level == members.Level && world.Levels.HasRunBelow(response.Node, response.Level),
        (AdminStatus.Unchecked or AdminStatus.Unauthenticated or AdminStatus.Denied, _) =>
            world.Branches.All.Any(static branch => branch.Access.WasEverEnabled),
        (AdminStatus.Witness, _) => members.IsWitness(response.Node),
        (AdminStatus.NotMember, _) => !members.IsMember(response.Node),
        (AdminStatus.NotVoter or AdminStatus.ReadOnly, _) => members.IsMember(response.Node) && !members.IsVoter(response.Node),
        (AdminStatus.NumberTaken or AdminStatus.AddressTaken, _) => members.Find(response.Node)?.Address == response.Address,
        (AdminStatus.LastVoter, var adminRequest) => IsShortOfServers(adminRequest, members),
        (AdminStatus.OtherAddress, var adminRequest) => adminRequest.Address != response.Address,
        _ => false,
    };

    private static bool IsShortOfServers(AdminRequest adminRequest, Membership members)
    {
        NodeId[] left = [.. members.Voters.ToArray().Union(adminRequest.Promoted.ToArray()).Except(adminRequest.Removed.ToArray())];
        int servers = left.Count(voter => !members.IsWitness(voter));
        return adminRequest.Kind == AdminRequestKind.Change ? servers == 0 || servers < left.Length - servers : servers == 1;
    }

    private sealed record Given(SimulatedNode Node, AdminRequest AdminRequest, PendingAdminRequest Pending, int CommittedBefore, bool IsEstranged)
    {
        /// <summary>The nodes that have been the leader since the request was submitted.</summary>
        public HashSet<NodeId> Leaders { get; } = [];

        public int IncarnationNumber { get; } = Node.IncarnationNumber;

        public bool HasActed { get; set; }
    }
}
