using DEngine.Core.Output;
using DEngine.Core.Raft;
using DEngine.Protocol.Members;
using DEngine.Protocol.Messages;
using DEngine.Protocol.Primitives;
using DEngine.Protocol.Wire;
using DEngine.Protocol.Wire.Frames;

namespace DEngine.Simulation.Invariants.Conduct;

/// <summary>A valid frame that asks for an answer has it by the end of the first pass in which the node does not wait for its disk.</summary>
internal sealed class ReplyChecker(RaftNode raft, DiskWait disk)
{
    private readonly List<(NodeId Peer, MessageKind Kind)> _owed = [];

    /// <summary>What has left while the last frame was taken in: some answers do not wait for the pass.</summary>
    private (NodeId Peer, MessageKind Kind) _sentAtOnce;
    private OrderAnswer? _orderAnswer;

    public void BeforeFrame() => (_sentAtOnce, _orderAnswer) = (default, null);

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
            MessageKind.AppendRequest => MessageKind.AppendAccepted,
            MessageKind.Heartbeat when heard.As<Heartbeat>().Round != 0 => MessageKind.HeartbeatResponse,
            MessageKind.PreVoteRequest => MessageKind.PreVoteResponse,
            MessageKind.VoteRequest when vote is not null => MessageKind.VoteResponse,
            MessageKind.RecoveryNotice when heard.As<RecoveryNotice>().Step == RecoveryStep.Report => MessageKind.RecoveryNotice,
            MessageKind.AppendAccepted when IsTargetReady(heard) => MessageKind.TimeoutNow,
            MessageKind.OrderRequest => MessageKind.OrderResponse,
            MessageKind.ReadIndexRequest when !raft.IsLeader => MessageKind.ReadIndexResponse,
            MessageKind.ForwardedCommand when !raft.IsLeader => MessageKind.ForwardedResult,
            _ => null,
        };
        if (answer is { } kind && _sentAtOnce != (heard.From, kind) && !_owed.Contains((heard.From, kind))) _owed.Add((heard.From, kind));
    }

    /// <summary>A leader tells how it has answered an order, at the latest when that is final.</summary>
    public void OnOrder(in Heard heard, OrderAnswered? told)
    {
        if (told is null ? _orderAnswer is { IsFinal: true } : told.Answer != _orderAnswer || told.Order != heard.As<OrderRequest>().Order)
            throw new ViolationException($"TOLD {raft.Id} answers an order of {heard.From} with {_orderAnswer?.Status}, and tells '{told}'");
    }

    /// <summary>A transfer has begun: a target that lacks nothing is told at once.</summary>
    public void OnTransfer()
    {
        if (raft.ProgressOf(raft.TransferTarget)?.Match == raft.Log.LastIndex) _owed.Add((raft.TransferTarget, MessageKind.TimeoutNow));
    }

    public void OnSent(NodeId target, ReadOnlySpan<byte> frame)
    {
        MessageKind kind = FrameFormat.KindOf(frame);
        _sentAtOnce = (target, kind);
        if (kind == MessageKind.OrderResponse) _orderAnswer = Heard.Read<OrderResponse>(frame).Answer;
        if (_owed.Count > 0) _owed.Remove((target, kind == MessageKind.AppendRejected ? MessageKind.AppendAccepted : kind));
    }

    public void OnPass()
    {
        if (_owed.Count > 0 && !disk.IsWriting) throw new ViolationException($"WAIT {raft.Id} owes {_owed[0].Peer} a {_owed[0].Kind}, and its disk is idle");
    }

    private bool IsTargetReady(in Heard heard) =>
        heard.From == raft.TransferTarget && heard.Term == raft.Term && heard.As<AppendAccepted>() is { Recovery: 0 } answer && answer.Match == raft.Log.Last
        && raft.ProgressOf(heard.From) is { ForkedInRound: < 0 } peer && peer.CountedMatch == raft.Log.LastIndex;
}
