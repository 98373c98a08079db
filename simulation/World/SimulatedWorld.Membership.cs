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

/// <summary>The members of the cluster, and what an operator does about them.</summary>
internal sealed partial class SimulatedWorld
{
    /// <summary>
    /// What a node is started with: what every new directory is told; but where its cluster has been formed before the run, what its log would say.
    /// </summary>
    private Membership StartOf(SimulatedNode node) =>
        node.Truth.Home is { _plan.IsForming: false } home && !node.WasWiped && home._formed.IsMember(node.Id) ? home._formed : FileOf(node) ?? _told;

    /// <summary>What a node's configuration file lists; null: the run has no addresses, and all are told the same.</summary>
    public Membership? FileOf(SimulatedNode node) => _plan.HasAddresses ? Addresses.FileOf(node.Position, _told) : null;

    /// <summary>Which directory a node has when its disk has been replaced so many times.</summary>
    public NodeIdentity IdentityOf(int position, int wipes) => new(1 + (_draws.Of(Concern.Identity, position, wipes).NextUInt64() >> 1));

    /// <summary>What tells a life of a node's directory from others of the same count; life 0: the first in which it has run.</summary>
    public uint NonceOf(int position, int life) => (uint)_draws.Of(Concern.Incarnation, position, life).NextUInt64();

    /// <summary>The history of a cluster that was formed before the run.</summary>
    private HistoryId FormedHistory()
    {
        ulong root = 1 + (_draws.Of(Concern.History, 0).NextUInt64() >> 1);
        return new HistoryId(0, root, root);
    }

    /// <summary>
    /// The members, as the leader has them, or as they were last committed; of a cluster that has not been formed the nodes that are to form it.
    /// </summary>
    public Membership Members => LeaderOr(-1) is >= 0 and var leader ? _nodes[leader].Node!.Raft.Membership : Checker.CommittedMembership ?? _told;

    /// <summary>Whether a node is one that has to get on with the others: not broken for good, a member, on the directory that the members know.</summary>
    public bool TakesPart(SimulatedNode node) => TakesPart(node, Members);

    /// <summary>Witnesses have no digests: without a quorum of servers no state is confirmed, and no doubt ends.</summary>
    public bool CanCompareDigests => !_nodes.Any(node => node.LacksData)
        || Members.IsQuorum(voter => _nodes[(int)voter.Value - 1] is { LacksData: false } server && TakesPart(server));

    private bool TakesPart(SimulatedNode node, Membership members) =>
        node.Aftermath == Aftermath.Whole && members.IsMember(node.Id) && IsIntact(node.Id, members);

    /// <summary>
    /// Whether disks may be wiped: without them, and all that have been wiped before, there is a quorum in whatever configuration may yet be in effect. As long
    /// as there is none at all, most nodes still have the first disk. And one of the nodes that formed the cluster always has it: if all of them were wiped and
    /// told the same again, they would form another one (docs/operating/recovery.md).
    /// </summary>
    public bool MayWipe(params ReadOnlySpan<int> positions)
    {
        var gone = new HashSet<SimulatedNode>();
        foreach (int position in positions) gone.Add(_nodes[position]);
        int wiped = _nodes.Count(node => HasForgotten(node) || gone.Contains(node));
        if (!Checker.IsFormed && wiped > (_told.Voters.Length - 1) / 2) return false;
        if (!_nodes.Any(node => _told.IsVoter(node.Id) && !HasForgotten(node) && !gone.Contains(node))) return false;
        return IsQuorumOfAll(node => !gone.Contains(node) && !node.IsGivenUp && !(node.IsRotten && node.IsHurt));
    }

    /// <summary>Whether the others lack nothing that a quorum needs, by the oracle.</summary>
    public bool CanDoWithout(int position) =>
        Checker.CommittedMembership is not null && _nodes[position].HasOwnDirectory && IsKeptBy(node => node.Position != position)
        && IsQuorumOfAll(node => node.Position != position && !node.IsHurt && !node.IsGivenUp);

    /// <summary>In whatever configuration may yet be in effect.</summary>
    public bool IsQuorumOfAll(Func<SimulatedNode, bool> isSound) => Checker.PossibleMemberships.All(members => Majorities.Agree(members, voter =>
        IsIntact(voter.Id, members) && _nodes[voter.Id.Value - 1] is { HasGoneWrong: false, Aftermath: not Aftermath.Down } node && isSound(node)));

    private bool HasLongBeenEmpty(NodeId id)
    {
        SimulatedNode node = _nodes[(int)id.Value - 1];
        return node.Durable.LastIndex == 0 && Queue.Now - node.EmptySince > _plan.Node.Raft.ElectionTimeoutMax * 4;
    }

    private static bool HasForgotten(SimulatedNode node) => node.WasWiped || !node.HasOwnDirectory;

    /// <summary>
    /// Whether a change leaves a quorum of voters whose disks have not been wiped. An operator who knows of a wiped disk does not ask for less; the leader may
    /// not know of it yet.
    /// </summary>
    public bool IsSensible(Membership members, List<MemberChange> changes)
    {
        var voters = new HashSet<NodeId>(members.Voters.ToArray());
        foreach (MemberChange change in changes)
        {
            if (change.Target == MembershipTarget.Voter) voters.Add(_nodes[change.Node].Id);
            else voters.Remove(_nodes[change.Node].Id);
        }

        return voters.Count(voter => IsIntact(voter, members) && !_nodes[voter.Value - 1].IsGivenUp) >= Membership.MajorityOf(voters.Count);
    }

    /// <summary>A member of a configuration has the directory that the configuration knows, if it knows one.</summary>
    public bool IsIntact(NodeId id, Membership members)
    {
        NodeIdentity known = members.IdentityOf(id);
        SimulatedNode node = _nodes[(int)id.Value - 1];
        return (known.IsNone || known == node.Identity) && node.HasOwnDirectory;
    }

    /// <summary>An operator empties a node's directory and starts the node, when the run is being judged.</summary>
    public void Empty(SimulatedNode node) => Wipe(node, TimeSpan.Zero);

    private void Wipe(SimulatedNode node, TimeSpan down)
    {
        Contents.Add(Quantity.Wipes);
        node.Wipe();
        node.EmptySince = Queue.Now;
        Operator.OnDirectoryChanged(node);
        Checker.OnWiped(node.Position);
        Queue.After(IsSettled ? TimeSpan.Zero : down, new SimulationEvent(EventKind.Restart, node.Position));
    }

    private void ChangeMembership(SimulatedNode node, MembershipStep step)
    {
        if (node.PausedUntil > Queue.Now) return;
        ChangeMembership(node, [.. step.Changes.Select(change =>
            new MembershipChange(_nodes[change.Node].Id, change.Target, Addresses.Of(change.Node), _plan.AttributesOf(change.Node)))]);
    }

    /// <summary>The order of a step, with numbers and addresses in place of positions.</summary>
    private MemberOrder OrderOf(OrderStep step)
    {
        IEnumerable<NodeId> Becoming(MembershipTarget target) => step.Changes.Where(change => change.Target == target).Select(change => IdOf(change.Node));
        return step.Verb switch
        {
            OrderVerb.Join => MemberOrder.Join(IdOf(step.Changes[0].Node), Addresses.Of(step.Changes[0].Node)),
            OrderVerb.Misjoin => MemberOrder.Join(IdOf(step.Changes[0].Node), SimulatedAddresses.Nowhere),
            OrderVerb.Transfer => step.Changes.Count == 0 ? MemberOrder.StepDown(NodeId.None) : MemberOrder.Transfer(IdOf(step.Changes[0].Node)),
            OrderVerb.Change => MemberOrder.Change(Becoming(MembershipTarget.Voter), Becoming(MembershipTarget.Removed)),
            _ => throw new InvalidOperationException($"unknown verb {step.Verb}"),
        };
    }

    /// <summary>An operator stops a node, and starts it with its directory at another address.</summary>
    public void Move(SimulatedNode node)
    {
        node.Crash(Unsynced.Stays);
        Addresses.Move(node.Position);
        Queue.After(TimeSpan.Zero, new SimulationEvent(EventKind.Restart, node.Position));
    }

    /// <summary>An operator asks a node that runs.</summary>
    public void ChangeMembership(SimulatedNode node, MembershipChange[] changes)
    {
        Memberships.OnAsked(node.Position, changes);
        node.ChangeMembership(changes);
    }
}
