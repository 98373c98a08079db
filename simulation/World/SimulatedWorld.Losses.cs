using DEngine.Core.Members;
using DEngine.Core.Recovery;
using DEngine.Protocol.Messages;
using DEngine.Protocol.Primitives;
using DEngine.Simulation.Invariants;
using DEngine.Simulation.Plans;
using DEngine.Simulation.World.Nodes;

namespace DEngine.Simulation.World;

/// <summary>The operator's actions when a majority of the nodes has lost data, and the checks of whether the committed entries have survived.</summary>
internal sealed partial class SimulatedWorld
{
    /// <summary>Whether an operator has accepted a possible data loss so that the cluster could continue.</summary>
    public bool HasAcceptedLoss { get; private set; }

    /// <summary>
    /// Whether a majority of the voters is missing acknowledged data, by the membership in any log, or a witness is ahead of a server. The server that has the
    /// witness's entries may be recovering.
    /// </summary>
    public bool HasMajorityLostData => _nodes.Any(node => node.ReportsWitnessAhead) || !Checker.PossibleMemberships.All(members => Majorities.Agree(
        members, member => _nodes[member.Id.Value - 1] is { IsIncomplete: false, IsGivenUp: false, FinalState: not FinalState.Down } node
            && node.Identity == member.Identity && node.Node?.Raft.Recovery != RecoveryReason.Superseded));

    /// <summary>Tells the recovering nodes to continue with the data that remains.</summary>
    public void AcceptLosses()
    {
        foreach (SimulatedNode node in _nodes)
        {
            if (node.Node is { Raft.IsRecovering: true } && !node.HasLeftLoop) AcceptLoss(node);
        }
    }

    /// <summary>Returns whether everything that is committed is on the disk of a server that has not lost it since, and that can become the leader.</summary>
    /// <param name="counts">Selects the nodes to consider.</param>
    public bool IsCommittedLogKeptBy(Func<SimulatedNode, bool> counts) => Checker.CommittedMembership is not { } members || States.LastIndex == 0
        || _nodes.Any(node => counts(node) && IsServer(node, members) && node is { IsGivenUp: false, HasDiverged: false, FinalState: not FinalState.Down }
            && node.Durable.Holds(States.Last) && !node.Durable.HasRegained(States.Last) && !node.MayHaveLostMore);

    /// <summary>Returns whether a node is currently unable to respond to another node.</summary>
    public bool IsUnreachable(SimulatedNode node, SimulatedNode from) => node != from
        && (!node.IsResponsiveAt(Queue.Now) || Network.IsCut(node.Position, from.Position) || Network.IsCut(from.Position, node.Position));

    private void OnForked()
    {
        Commands.OnForked();
        Counters.OnForked(States);
    }

    private bool IsServer(SimulatedNode node, Membership members) => members.IsVoter(node.Id) && !members.IsWitness(node.Id) && IsIntact(node.Id, members);

    /// <summary>
    /// Sends an accept-loss request that names the unreachable nodes, and the nodes that cannot become leader according to their own log or the receiver's. The
    /// node rejects the request if it would give up more than those.
    /// </summary>
    private void AcceptLoss(SimulatedNode node)
    {
        SimulatedNode[] named = Array.FindAll(_nodes, other => IsUnreachable(other, node) || other.Node!.Raft.IsAbandoned
            || !IsServer(other, node.Node!.Raft.Membership) || !IsServer(other, other.Node.Raft.Membership) || other.Node.Raft.Membership.IsInitial);
        NodeId[] givenUp = [.. named.Select(other => other.Id)];
        LossOutcome preview = node.Node!.PreviewLoss(givenUp).Answer.Outcome;
        bool isAccepted = node.AcceptLoss(givenUp);
        if (isAccepted != (preview == LossOutcome.Accepted))
            throw new ViolationException($"REC {node.Id} previews a request to accept a loss as {preview}, and then does the opposite");
        if (!isAccepted) return;
        foreach (SimulatedNode other in named) other.OnGivenUp();
        HasAcceptedLoss = true;
    }
}
