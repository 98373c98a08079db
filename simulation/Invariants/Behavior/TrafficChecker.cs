using DEngine.Core.Raft;
using DEngine.Core.Snapshots;
using DEngine.Protocol.Messages;
using DEngine.Protocol.Primitives;
using DEngine.Protocol.Wire;
using DEngine.Protocol.Wire.Frames;

namespace DEngine.Simulation.Invariants.Behavior;

/// <summary>
/// Checks that a leader lets no peer's election timeout expire, and sends a peer neither entries nor a snapshot for what the peer has already acknowledged.
/// </summary>
internal sealed class TrafficChecker(RaftNode raft, RaftOptions options, PeerViews peers)
{
    public void OnSent(NodeId target, ReadOnlySpan<byte> frame, TimeSpan now)
    {
        MessageKind kind = FrameFormat.KindOf(frame);
        if (kind is not (MessageKind.AppendRequest or MessageKind.Heartbeat or MessageKind.SnapshotChunk) || peers.Find(target) is not { } peer) return;
        peer.SentAt = now;
        if (kind != MessageKind.AppendRequest || peer.IsDoubtful) return;
        AppendRequest append = ReceivedFrame.Read<AppendRequest>(frame);
        if (append.EntryCount > 0 && append.Previous.Index < peer.Acknowledged)
        {
            throw new ViolationException(
                $"COST {raft.Id} sends {target} entry {append.Previous.Index + 1}, although that peer has acknowledged {peer.Acknowledged}");
        }
    }

    /// <summary>Checks a leader that asks its disk for a snapshot chunk to send.</summary>
    public void OnSnapshotRead(SnapshotRequest.Read read)
    {
        if (read.Term == raft.Term && peers.Find(read.Peer) is { IsDoubtful: false, Acknowledged: > 0 } peer && peer.Acknowledged >= raft.Log.Base.Index
            && !peer.Progress.IsUnderRepair)
            throw new ViolationException(
                $"COST {raft.Id} sends {read.Peer} a snapshot, although its log continues from entry {peer.Acknowledged}, which that peer has");
    }

    /// <summary>Checks at the end of a leader's pass that no peer goes too long without a heartbeat.</summary>
    public void OnPass(TimeSpan now)
    {
        TimeSpan deadline = raft.NextDeadline;
        foreach (PeerView peer in peers.All)
        {
            peer.SentAt ??= now;
            TimeSpan silence = (deadline > now ? deadline : now) - peer.SentAt.Value;
            if (silence > Bounds.ForMessage(options))
                throw new ViolationException($"WAIT {raft.Id} leaves {peer.Progress.Id} without a heartbeat for {silence.TotalMilliseconds} ms");
        }
    }
}
