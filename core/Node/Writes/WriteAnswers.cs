using DEngine.Core.Nodes;
using DEngine.Core.Output;
using DEngine.Core.Raft;
using DEngine.Protocol.Messages;
using DEngine.Protocol.Primitives;

namespace DEngine.Core.Writes;

/// <summary>Brings the answer to a write back: to a client, to the follower that has forwarded it, or to the node's own session.</summary>
internal sealed class WriteAnswers(RaftNode raft, IReplySink replies, MessageSender sender, OwnSession ownSession, RefusalCount refusals)
{
    public void Answer(ReplyTarget target, CommandStatus status, ReadOnlySpan<byte> reply, TimeSpan now)
    {
        switch (target.Route)
        {
            case ReplyRoute.Sink:
                replies.OnCommandResult(target.Id, status, raft.Leader, reply);
                break;
            case ReplyRoute.Peer:
                sender.Send(target.Peer, new ForwardedResult(target.Id, status), new(reply));
                break;
            case ReplyRoute.OwnSession:
                ownSession.OnResult(target.Id, status, reply, now);
                break;
            case ReplyRoute.Nobody:
                break;
            default:
                Invariant.Broken($"unknown route {target.Route}");
                break;
        }
    }

    /// <summary>The write may have been applied, or may still be (X4).</summary>
    public void AnswerUnknown(ReplyTarget target, TimeSpan now) => Answer(target, CommandStatus.Unknown, default, now);

    /// <summary>The write is certainly not applied, and the node is the reason.</summary>
    public void Refuse(ReplyTarget target, Refusal refusal, TimeSpan now)
    {
        refusals.Add(refusal.Status, now);
        Explain(target, refusal, now);
    }

    /// <summary>The same without counting it, for a caller's own mistake. A program before 0.5 gets the status without the cause.</summary>
    public void Explain(ReplyTarget target, Refusal refusal, TimeSpan now)
    {
        ReadOnlySpan<byte> reply = refusal.At(raft.Id).Encode();
        bool knowsCauses = raft.KnowsCauses(target.Route == ReplyRoute.Peer ? target.Peer : raft.Id);
        Answer(target, refusal.Status, knowsCauses ? reply : RefusalCodec.ForRelease(refusal.Status, reply), now);
    }
}
