using DEngine.Core.Output;
using DEngine.Core.Raft;
using DEngine.Protocol.Messages;
using DEngine.Protocol.Primitives;
using DEngine.Protocol.Wire;

namespace DEngine.Simulation.Invariants.Behavior;

/// <summary>Checks that a node whose disk is idle responds to each valid request from a peer in time. One response may cover several requests.</summary>
internal sealed class ReplyChecker(RaftNode raft, RaftOptions options, DiskWait disk)
{
    private readonly PendingObligations<(NodeId Peer, MessageKind Kind)> _pendingResponses = new();

    /// <summary>The response that was sent while the last frame was being processed. Some responses do not wait for the pass.</summary>
    private (NodeId Peer, MessageKind Kind) _sentImmediately;

    public void BeforeFrame() => _sentImmediately = default;

    /// <summary>Forgets the pending responses, because responses for a term that has ended are not sent.</summary>
    public void OnNewTerm() => _pendingResponses.Clear();

    /// <param name="received">A valid frame that the node has not rejected as impossible.</param>
    /// <param name="before">The node's state before the frame.</param>
    /// <param name="vote">The vote that the node reports having responded with, if the frame came from a candidate.</param>
    public void OnFrame(in ReceivedFrame received, in RoleState before, VoteDecided? vote)
    {
        MessageKind? response = received.Kind switch
        {
            _ when received.IsLeaderMessage && received.Term < before.Term => MessageKind.StaleTerm,
            _ when received.IsLeaderMessage && raft.IsAbandoned => MessageKind.RecoveryNotice,
            MessageKind.AppendRequest when received.As<AppendRequest>().EntryCount > 0 => MessageKind.AppendAccepted,
            MessageKind.Heartbeat when received.As<Heartbeat>().Round != 0 => MessageKind.HeartbeatResponse,
            MessageKind.PreVoteRequest when vote is not null => MessageKind.PreVoteResponse,
            MessageKind.VoteRequest when vote is not null => MessageKind.VoteResponse,
            MessageKind.RecoveryNotice when received.As<RecoveryNotice>().Step == RecoveryStep.Report => MessageKind.RecoveryNotice,
            MessageKind.OrderRequest => MessageKind.OrderResponse,
            MessageKind.ReadIndexRequest when !raft.IsLeader => MessageKind.ReadIndexResponse,
            MessageKind.ForwardedCommand when !raft.IsLeader => MessageKind.ForwardedResult,
            _ => null,
        };
        if (response is { } kind && _sentImmediately != (received.From, kind)) _pendingResponses.Add((received.From, kind));
    }

    public void OnSent(NodeId target, MessageKind kind)
    {
        _sentImmediately = (target, kind);
        _pendingResponses.Remove((target, kind));

        // A response to an append, whether it accepts or rejects it, also echoes the leader's round.
        if (kind is not (MessageKind.AppendAccepted or MessageKind.AppendRejected)) return;
        _pendingResponses.Remove((target, MessageKind.AppendAccepted));
        _pendingResponses.Remove((target, MessageKind.HeartbeatResponse));
    }

    public void OnPass(TimeSpan now)
    {
        if (!disk.IsWriting && _pendingResponses.FindOverdue(now, Bounds.ForMessage(options)) is var (peer, kind))
            throw new ViolationException($"WAIT {raft.Id} has long owed {peer} a {kind}, although its disk is idle");
    }
}
