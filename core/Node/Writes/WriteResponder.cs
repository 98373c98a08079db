using DEngine.Core.Nodes;
using DEngine.Core.Output;
using DEngine.Core.Raft;
using DEngine.Protocol.Messages;
using DEngine.Protocol.Primitives;

namespace DEngine.Core.Writes;

/// <summary>Routes the response to a write: to a client, to the follower that forwarded it, or to the node's own session.</summary>
internal sealed class WriteResponder(RaftNode raft, IReplySink replies, MessageSender sender, OwnSession ownSession, RejectionCounter rejections)
{
    public void Respond(ReplyTarget target, CommandStatus status, ReadOnlySpan<byte> reply, TimeSpan now)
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

    /// <summary>Responds that the outcome is unknown: the write may have been applied, or may still be (X4).</summary>
    public void RespondUnknown(ReplyTarget target, TimeSpan now) => Respond(target, CommandStatus.Unknown, default, now);

    /// <summary>Rejects a write that certainly was not applied, for a reason that lies with the node, and counts the rejection.</summary>
    public void Reject(ReplyTarget target, Rejection rejection, TimeSpan now)
    {
        rejections.Add(rejection.Status, now);
        RejectWithoutCounting(target, rejection, now);
    }

    /// <summary>Rejects a write without counting the rejection, which is meant for a caller's own error.</summary>
    public void RejectWithoutCounting(ReplyTarget target, Rejection rejection, TimeSpan now) =>
        Respond(target, rejection.Status, rejection.At(raft.Id).Encode(), now);
}
