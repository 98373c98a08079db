using DEngine.Core.Nodes;
using DEngine.Core.Output;
using DEngine.Core.Raft;
using DEngine.Protocol.Client;
using DEngine.Protocol.Messages;
using DEngine.Protocol.Primitives;

namespace DEngine.Core.Writes;

/// <summary>
/// Forwards a follower's writes to its leader, and returns the responses to the callers. A write that cannot reach the leader is rejected before it is sent,
/// while its outcome is still certain.
/// </summary>
internal sealed class Forwarder(
    RaftNode raft, ServingCondition condition, PendingWriteTracker pendingWrites,
    WriteResponder responder, MessageSender sender, INetwork network, TimeSpan timeout, ulong firstId)
{
    /// <summary>The longest wait for the leader's response, as a multiple of the timeout.</summary>
    private const int BackoffMax = 8;

    /// <summary>The table's deadlines are the times of sending, because the wait changes for all writes together.</summary>
    private readonly WaitingTable<Forwarded> _waiting = new(firstId);

    /// <summary>
    /// Doubles when writes time out, until one is applied in time. A slow leader cannot be told from a lost frame, and with a fixed wait, every attempt would
    /// be given up before its response while the retries keep the leader's queue long.
    /// </summary>
    private int _backoff = 1;

    public int Count => _waiting.Count;

    /// <summary>When <see cref="Expire"/> next has work to do, or null if no write is waiting.</summary>
    public TimeSpan? NextDeadline => _waiting.NextDeadline + Wait;

    private TimeSpan Wait => TimeSpan.FromTicks(timeout.Ticks * _backoff);

    public void Forward(in Write write, TimeSpan now)
    {
        if (!pendingWrites.TryEnter(write))
        {
            responder.Reject(write.Target, condition.Serves ? Rejection.TooManyWrites : Rejection.NoLeader, now);
        }
        else if (!condition.Serves || raft.Leader.IsNone || !network.IsConnected(raft.Leader))
        {
            pendingWrites.Remove(write.Bytes);
            responder.Reject(write.Target, Rejection.NoLeader, now);
        }
        else
        {
            ulong id = _waiting.Add(new Forwarded(write.Target, raft.Leader, raft.CommitIndex, write.Bytes, now), now);
            sender.Send(raft.Leader, new ForwardedCommand(id, write.Command.Kind, raft.Term), new(write.Command.Payload.Span));
        }
    }

    public void OnResult(NodeId from, in ForwardedResult result, ReadOnlySpan<byte> reply, TimeSpan now)
    {
        if (!_waiting.TryFind(result.Id, out Forwarded forwarded)) return;
        if (from != forwarded.Asked)
        {
            raft.ReportWrongResponder(from, forwarded.Asked);
            return;
        }

        _waiting.TryRemove(result.Id, out _);
        pendingWrites.Remove(forwarded.Bytes);
        if (result.Status == CommandStatus.Applied && now - forwarded.SentAt < timeout) _backoff = 1;

        // A frame may arrive twice, and the session's status describes only one copy. Another copy may have been applied before the session expired, or may
        // arrive after the session's window has advanced (X4).
        bool isOfOneCopy = result.Status == CommandStatus.SessionWindowExceeded
            || (result.Status == CommandStatus.SessionExpired && !IsRejectedInEveryCopy(forwarded, reply));
        responder.Respond(forwarded.Target, isOfOneCopy ? CommandStatus.Unknown : result.Status, reply, now);
    }

    public void OnTermEnded(TimeSpan now)
    {
        while (_waiting.TryRemoveOldest(out Forwarded forwarded)) GiveUp(forwarded, now);
        _backoff = 1;
    }

    public void Expire(TimeSpan now)
    {
        if (!(NextDeadline <= now)) return;
        while (_waiting.TryRemoveExpired(now - Wait, out Forwarded forwarded)) GiveUp(forwarded, now);
        _backoff = Math.Min(2 * _backoff, BackoffMax);
    }

    /// <summary>
    /// Whether no copy of a command can have been applied before its session expired. An applied copy would come after the index that was committed when the
    /// command left this node. The rejection names an index that is above every use of the session, so if the session was last used at or before that commit
    /// index, no copy was applied. A non-member knows no such commit index.
    /// </summary>
    private bool IsRejectedInEveryCopy(in Forwarded forwarded, ReadOnlySpan<byte> reply) =>
        raft.IsMember && SessionReply.TryReadLastUseBefore(reply, out long index) && index <= forwarded.CommitIndex + 1;

    private void GiveUp(in Forwarded forwarded, TimeSpan now)
    {
        pendingWrites.Remove(forwarded.Bytes);
        responder.RespondUnknown(forwarded.Target, now);
    }

    /// <summary>A write that was sent to the leader, with this node's commit index at that time.</summary>
    private readonly record struct Forwarded(ReplyTarget Target, NodeId Asked, long CommitIndex, int Bytes, TimeSpan SentAt);
}
