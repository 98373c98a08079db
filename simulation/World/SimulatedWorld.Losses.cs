using DEngine.Core.Members;
using DEngine.Protocol.Messages;
using DEngine.Simulation.Invariants;
using DEngine.Simulation.Plans;
using DEngine.Simulation.World.Nodes;

namespace DEngine.Simulation.World;

/// <summary>What an operator does when a majority has lost data, and what that would cost.</summary>
internal sealed partial class SimulatedWorld
{
    /// <summary>An operator has given up what may be lost, so that the cluster could go on.</summary>
    public bool HasAcceptedLoss { get; private set; }

    /// <summary>
    /// Where a majority of the voters, by the members as some log has them, committed or not, lacks what it has acknowledged, an operator orders the nodes that
    /// are there to go on with what there is.
    /// </summary>
    public void AcceptLosses()
    {
        bool Counts(Member member) => _nodes[member.Id.Value - 1] is { IsIncomplete: false, IsGivenUp: false, Aftermath: not Aftermath.Down } node
            && node.Identity == member.Identity && node.Node?.Raft.Recovery != RecoveryReason.Superseded;

        // So too where a server says that a witness is ahead of it: the one that has the entries may be recovering.
        bool isWitnessAhead = _nodes.Any(node => node.SaysWitnessIsAhead);
        if (!isWitnessAhead && Checker.PossibleMemberships.All(members => Majorities.Agree(members, Counts))) return;
        foreach (SimulatedNode node in _nodes)
        {
            if (node.Node is { Raft.IsRecovering: true } && !node.HasLeftLoop) AcceptLoss(node);
        }
    }

    /// <summary>An operator empties the directories of nodes that hold what was given up, as docs/operating/recovery.md says.</summary>
    public void EmptyAbandoned()
    {
        foreach (SimulatedNode node in _nodes)
        {
            if (node.Node is not { Raft.IsAbandoned: true }) continue;
            if (!HasAcceptedLoss) throw new ViolationException($"REC {node.Id} is abandoned, and no operator has accepted a loss");
            Empty(node);
        }
    }

    /// <summary>Whether all that is committed is on the disk of a server that has not lost it since, and that may lead.</summary>
    /// <param name="counts">Which nodes are asked.</param>
    public bool IsKeptBy(Func<SimulatedNode, bool> counts) => Checker.CommittedMembership is not { } members || States.LastIndex == 0
        || _nodes.Any(node => counts(node) && IsServer(node, members) && node is { IsGivenUp: false, HasGoneWrong: false, Aftermath: not Aftermath.Down }
            && node.Durable.Holds(States.Last) && !node.Durable.HasRegained(States.Last) && !node.MayHaveLostMore);

    /// <summary>Whether a node cannot answer another one now.</summary>
    public bool IsAway(SimulatedNode node, SimulatedNode from) => node != from
        && (!node.ShowsLife(Queue.Now) || Network.IsCut(node.Position, from.Position) || Network.IsCut(from.Position, node.Position));

    private void OnForked()
    {
        Commands.OnForked();
        Counters.OnForked(States);
    }

    private bool IsServer(SimulatedNode node, Membership members) => members.IsVoter(node.Id) && !members.IsWitness(node.Id) && IsIntact(node.Id, members);

    /// <summary>The order names the nodes that are away, and those that cannot lead by the log of either. It is refused if it would give up more.</summary>
    private void AcceptLoss(SimulatedNode node)
    {
        SimulatedNode[] named = Array.FindAll(_nodes, other => IsAway(other, node) || other.Node!.Raft.IsAbandoned
            || !IsServer(other, node.Node!.Raft.Membership) || !IsServer(other, other.Node.Raft.Membership) || other.Node.Raft.Membership.IsInitial);
        if (!node.AcceptLoss([.. named.Select(other => other.Id)])) return;
        foreach (SimulatedNode other in named) other.OnGivenUp();
        HasAcceptedLoss = true;
    }
}
