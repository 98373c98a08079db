using DEngine.Core.Output;
using DEngine.Core.Raft;
using DEngine.Protocol.Messages;
using DEngine.Protocol.Primitives;
using DEngine.Protocol.Wire;

namespace DEngine.Simulation.Invariants.Conduct;

/// <summary>A node whose disk is idle answers each valid request of a peer in time. One answer may stand for several requests.</summary>
internal sealed class ReplyChecker(RaftNode raft, RaftOptions options, DiskWait disk)
{
    private readonly Debts<(NodeId Peer, MessageKind Kind)> _owed = new();

    /// <summary>What has left while the last frame was taken in: some answers do not wait for the pass.</summary>
    private (NodeId Peer, MessageKind Kind) _sentAtOnce;

    public void BeforeFrame() => _sentAtOnce = default;

    /// <summary>What was to be said in a term that is over is not said.</summary>
    public void OnNewTerm() => _owed.Clear();

    /// <param name="heard">A valid frame that the node has not refused as impossible.</param>
    /// <param name="before">The node before it.</param>
    /// <param name="vote">What it says that it has answered, if that was a candidate's.</param>
    public void OnFrame(in Heard heard, in Stance before, VoteAnswered? vote)
    {
        MessageKind? answer = heard.Kind switch
        {
            _ when heard.IsOfLeader && heard.Term < before.Term => MessageKind.StaleTerm,
            _ when heard.IsOfLeader && raft.IsAbandoned => MessageKind.RecoveryNotice,
            MessageKind.AppendRequest when heard.As<AppendRequest>().EntryCount > 0 => MessageKind.AppendAccepted,
            MessageKind.Heartbeat when heard.As<Heartbeat>().Round != 0 => MessageKind.HeartbeatResponse,
            MessageKind.PreVoteRequest when vote is not null => MessageKind.PreVoteResponse,
            MessageKind.VoteRequest when vote is not null => MessageKind.VoteResponse,
            MessageKind.RecoveryNotice when heard.As<RecoveryNotice>().Step == RecoveryStep.Report => MessageKind.RecoveryNotice,
            MessageKind.OrderRequest => MessageKind.OrderResponse,
            MessageKind.ReadIndexRequest when !raft.IsLeader => MessageKind.ReadIndexResponse,
            MessageKind.ForwardedCommand when !raft.IsLeader => MessageKind.ForwardedResult,
            _ => null,
        };
        if (answer is { } kind && _sentAtOnce != (heard.From, kind)) _owed.Add((heard.From, kind));
    }

    public void OnSent(NodeId target, MessageKind kind)
    {
        _sentAtOnce = (target, kind);
        _owed.Remove((target, kind));

        // An answer to entries, yes or no, repeats the leader's round as well.
        if (kind is not (MessageKind.AppendAccepted or MessageKind.AppendRejected)) return;
        _owed.Remove((target, MessageKind.AppendAccepted));
        _owed.Remove((target, MessageKind.HeartbeatResponse));
    }

    public void OnPass(TimeSpan now)
    {
        if (!disk.IsWriting && _owed.FindOverdue(now, Bounds.ForMessage(options)) is var (peer, kind))
            throw new ViolationException($"WAIT {raft.Id} has long owed {peer} a {kind}, and its disk is idle");
    }
}
