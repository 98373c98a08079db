using DEngine.Core.Members;
using DEngine.Protocol.Identity;
using DEngine.Protocol.Members;
using DEngine.Protocol.Primitives;
using DEngine.Simulation.Contents;
using DEngine.Simulation.Invariants;
using DEngine.Simulation.Plans;
using DEngine.Simulation.Scenarios.Steps;
using DEngine.Simulation.World.Network;
using DEngine.Simulation.World.Nodes;

namespace DEngine.Simulation.World;

/// <summary>The cluster's membership, and the operator's actions on it.</summary>
internal sealed partial class SimulatedWorld
{
    /// <summary>The first membership of a cluster that was formed before the run, or null if the cluster forms during the run.</summary>
    public Membership? Preformed => _plan.IsForming ? null : _formed;

    /// <summary>
    /// Returns the membership that a node is started with. That is the initial configuration that every new data directory gets or, if the cluster was formed
    /// before the run, the membership that the node's log would contain.
    /// </summary>
    private Membership StartupMembershipOf(SimulatedNode node) =>
        node.Truth.Home is { _plan.IsForming: false } home && !node.WasWiped && home._formed.IsMember(node.Id)
            ? home._formed
            : FileOf(node) ?? _configuredMembers;

    /// <summary>Returns the members in a node's configuration file, or null if the run has no addresses and all nodes get the same configuration.</summary>
    public Membership? FileOf(SimulatedNode node) => _plan.HasAddresses ? Addresses.FileOf(node.Position, _configuredMembers) : null;

    /// <summary>Returns the identity of a node's data directory after its disk has been wiped the given number of times.</summary>
    public NodeIdentity IdentityOf(int position, int wipes) => new(1 + (_streams.Of(Concern.Identity, position, wipes).NextUInt64() >> 1));

    /// <summary>
    /// Returns the nonce that distinguishes an incarnation of a node's data directory from others with the same start count. Incarnation 0 is the first in
    /// which the node has run.
    /// </summary>
    public uint NonceOf(int position, int incarnation) => (uint)_streams.Of(Concern.Incarnation, position, incarnation).NextUInt64();

    /// <summary>Returns the lineage ID for a cluster that was formed before the run.</summary>
    private HistoryId FormedHistory()
    {
        ulong root = 1 + (_streams.Of(Concern.History, 0).NextUInt64() >> 1);
        return new HistoryId(0, root, root);
    }

    /// <summary>
    /// The leader's membership or, without a leader, the last committed one. For a cluster that has not been formed, these are the nodes that will form it.
    /// </summary>
    public Membership Members => LeaderOr(-1) is >= 0 and var leader ? _nodes[leader].Node!.Raft.Membership : Checker.CommittedMembership ?? _configuredMembers;

    /// <summary>
    /// Returns whether a node is required to make progress with the others: it is a member, is not permanently broken, and runs on the data directory that the
    /// cluster knows.
    /// </summary>
    public bool TakesPart(SimulatedNode node) => TakesPart(node, Members);

    /// <summary>
    /// Whether a quorum of servers is available to compare digests. Witnesses have no digests, so without such a quorum no state is confirmed, and no digest
    /// mismatch is resolved.
    /// </summary>
    public bool CanCompareDigests => !_nodes.Any(node => node.LacksData)
        || Members.IsQuorum(voter => _nodes[(int)voter.Value - 1] is { LacksData: false } server && TakesPart(server));

    private bool TakesPart(SimulatedNode node, Membership members) =>
        node.FinalState == FinalState.Whole && members.IsMember(node.Id) && IsIntact(node.Id, members);

    /// <summary>
    /// Returns whether the given disks may be wiped. Without them and all previously wiped disks, there must still be a quorum in every configuration that may
    /// take effect. Until the cluster is formed, a majority must keep its first disk. At least one founding node must always keep it, because if all were wiped
    /// and given the same configuration, they would form a new cluster (docs/operating/recovery.md).
    /// </summary>
    public bool MayWipe(params ReadOnlySpan<int> positions)
    {
        var gone = new HashSet<SimulatedNode>();
        foreach (int position in positions) gone.Add(_nodes[position]);
        int wiped = _nodes.Count(node => HasForgotten(node) || gone.Contains(node));
        if (!Checker.IsFormed && wiped > (_configuredMembers.Voters.Length - 1) / 2) return false;
        if (!_nodes.Any(node => _configuredMembers.IsVoter(node.Id) && !HasForgotten(node) && !gone.Contains(node))) return false;
        return IsQuorumOfAll(node => !gone.Contains(node) && !node.IsGivenUp && !(node.IsCorrupted && node.IsMissingAcknowledgedData));
    }

    /// <summary>Returns whether, according to the oracle, the other nodes have everything that a quorum needs.</summary>
    public bool CanDoWithout(int position) =>
        Checker.CommittedMembership is not null && _nodes[position].HasOwnDirectory && IsCommittedLogKeptBy(node => node.Position != position)
        && IsQuorumOfAll(node => node.Position != position && !node.IsMissingAcknowledgedData && !node.IsGivenUp);

    /// <summary>Returns whether the intact nodes that satisfy the predicate are a quorum in every configuration that may still take effect.</summary>
    public bool IsQuorumOfAll(Func<SimulatedNode, bool> isSound) => Checker.PossibleMemberships.All(members => Majorities.Agree(members, voter =>
        IsIntact(voter.Id, members) && _nodes[voter.Id.Value - 1] is { HasDiverged: false, FinalState: not FinalState.Down } node && isSound(node)));

    private bool HasLongBeenEmpty(NodeId id)
    {
        SimulatedNode node = _nodes[(int)id.Value - 1];
        return node.Durable.LastIndex == 0 && Queue.Now - node.EmptySince > _plan.Node.Raft.ElectionTimeoutMax * 4;
    }

    private static bool HasForgotten(SimulatedNode node) => node.WasWiped || !node.HasOwnDirectory;

    /// <summary>
    /// Returns whether a change leaves a quorum of voters whose disks have not been wiped. An operator who knows of a wiped disk would not request a change
    /// that leaves fewer, but the leader may not know of the disk yet.
    /// </summary>
    public bool LeavesIntactQuorum(Membership members, List<MemberChange> changes)
    {
        var voters = new HashSet<NodeId>(members.Voters.ToArray());
        foreach (MemberChange change in changes)
        {
            if (change.Target == MembershipTarget.Voter) voters.Add(_nodes[change.Node].Id);
            else voters.Remove(_nodes[change.Node].Id);
        }

        return voters.Count(voter => IsIntact(voter, members) && !_nodes[voter.Value - 1].IsGivenUp) >= Membership.MajorityOf(voters.Count);
    }

    /// <summary>Returns whether a member runs on its own data directory, and on the one that the configuration records for it, if it records any.</summary>
    public bool IsIntact(NodeId id, Membership members)
    {
        NodeIdentity known = members.IdentityOf(id);
        SimulatedNode node = _nodes[(int)id.Value - 1];
        return (known.IsNone || known == node.Identity) && node.HasOwnDirectory;
    }

    /// <summary>Empties a node's data directory and restarts the node, as an operator would during the final checks.</summary>
    public void Empty(SimulatedNode node) => Wipe(node, TimeSpan.Zero);

    private void Wipe(SimulatedNode node, TimeSpan down)
    {
        Contents.Add(Quantity.Wipes);
        node.Wipe();
        node.EmptySince = Queue.Now;
        Operator.Replacements.OnDirectoryChanged(node);
        Checker.OnWiped(node.Position);
        Queue.After(IsSettled ? TimeSpan.Zero : down, new SimulationEvent(EventKind.Restart, node.Position));
    }

    private void ChangeMembership(SimulatedNode node, MembershipStep step)
    {
        if (node.PausedUntil > Queue.Now) return;
        ChangeMembership(node, [.. step.Changes.Select(change =>
            new MembershipChange(_nodes[change.Node].Id, change.Target, Addresses.Of(change.Node), _plan.AttributesOf(change.Node)))]);
    }

    /// <summary>Converts a step to an admin request, with node ids and addresses instead of positions.</summary>
    private AdminRequest AdminRequestOf(AdminRequestStep step)
    {
        IEnumerable<NodeId> Becoming(MembershipTarget target) => step.Changes.Where(change => change.Target == target).Select(change => IdOf(change.Node));
        return step.Verb switch
        {
            AdminRequestVerb.Join => AdminRequest.Join(IdOf(step.Changes[0].Node), Addresses.Of(step.Changes[0].Node)),
            AdminRequestVerb.Misjoin => AdminRequest.Join(IdOf(step.Changes[0].Node), SimulatedAddresses.Nowhere),
            AdminRequestVerb.Transfer => step.Changes.Count == 0 ? AdminRequest.StepDown(NodeId.None) : AdminRequest.Transfer(IdOf(step.Changes[0].Node)),
            AdminRequestVerb.Change => AdminRequest.Change(Becoming(MembershipTarget.Voter), Becoming(MembershipTarget.Removed)),
            _ => throw new InvalidOperationException($"unknown verb {step.Verb}"),
        };
    }

    /// <summary>Stops a node, and restarts it with the same data directory at a different address.</summary>
    public void Move(SimulatedNode node)
    {
        node.Crash(Unsynced.Stays);
        Addresses.Move(node.Position);
        Queue.After(TimeSpan.Zero, new SimulationEvent(EventKind.Restart, node.Position));
    }

    /// <summary>Asks a running node to change the membership.</summary>
    public void ChangeMembership(SimulatedNode node, MembershipChange[] changes)
    {
        Memberships.OnAsked(node.Position, changes);
        node.ChangeMembership(changes);
    }
}
