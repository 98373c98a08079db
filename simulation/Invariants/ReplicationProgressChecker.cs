using DEngine.Core.Nodes;
using DEngine.Core.Raft;
using DEngine.Core.Replication;
using DEngine.Protocol.Primitives;

namespace DEngine.Simulation.Invariants;

/// <summary>
/// Compares what a node believes with the truth: about its own disk and, while it is the leader, about the other nodes' logs. An error is detected here
/// immediately, long before any node acts on it.
/// </summary>
internal sealed class ReplicationProgressChecker(SafetyChecker checker)
{
    /// <summary>Checks a node after an event. The <see cref="SafetyChecker"/> must already know everything that happened before the event.</summary>
    public void Check(int position, Node node)
    {
        RaftNode raft = node.Raft;
        if (raft.DurableIndex > raft.Log.LastIndex)
            throw new ViolationException($"ACC {node.Id} considers its log durable up to {raft.DurableIndex}, but the log ends at {raft.Log.Last}");
        if (!IsHeld(checker.DiskOf(position), raft, raft.DurableIndex))
            throw new ViolationException($"ACC {node.Id} considers its log durable up to {raft.DurableIndex}, but its disk does not have that entry");
        if (!raft.IsLeader) return;
        foreach (PeerProgress peer in raft.Peers) CheckPeer(node, peer);
        CheckCommit(raft);
    }

    /// <summary>
    /// Checks, after a frame has raised a node's commit index, that a follower has verified its log against the leader's up to that index (C3).
    /// </summary>
    public static void OnCommitted(RaftNode raft)
    {
        if (!raft.IsLeader && raft.CommitIndex > raft.AgreedIndex)
        {
            throw new ViolationException(
                $"ACC {raft.Id} commits up to {raft.CommitIndex}, but has compared its log with the leader's only up to {raft.AgreedIndex}");
        }
    }

    /// <summary>
    /// Checks that a leader has committed every entry that it knows a quorum holds, because no further message may arrive to trigger the commit.
    /// </summary>
    private static void CheckCommit(RaftNode raft)
    {
        if (!raft.HasCommittedInTerm || raft.CommitIndex == raft.Log.LastIndex || raft.MembershipIndex > raft.CommitIndex || raft.IsRecovering) return;
        int holders = raft.DurableIndex > raft.CommitIndex && raft.Membership.IsVoter(raft.Id) ? 1 : 0;
        foreach (PeerProgress peer in raft.Peers) holders += peer.CountedMatch > raft.CommitIndex && raft.Membership.IsVoter(peer.Id) ? 1 : 0;
        if (holders > raft.Membership.Voters.Length / 2)
            throw new ViolationException($"ACC {raft.Id} knows that {holders} voters hold entry {raft.CommitIndex + 1}, but has not committed it");
    }

    /// <summary>
    /// Checks the leader's progress record for a peer. The peer must hold what it has acknowledged in this leader's term, unless a later leader may have
    /// truncated it.
    /// </summary>
    private void CheckPeer(Node node, PeerProgress peer)
    {
        RaftNode raft = node.Raft;
        if (peer.Match >= peer.Next || peer.Next > raft.Log.LastIndex + 1)
        {
            throw new ViolationException(
                $"ACC {node.Id} records that {peer.Id} has {peer.Match} entries, and sends {peer.Next} next; its own log ends at {raft.Log.Last}");
        }

        if (peer is { IsReplaced: true, Transfer: not null })
            throw new ViolationException($"ACC {node.Id} keeps a transfer to {peer.Id}, although it knows that the peer's directory is gone");
        if (peer.ConfirmedRound > raft.Round)
        {
            throw new ViolationException(
                $"ACC {node.Id} assumes that {peer.Id} has confirmed round {peer.ConfirmedRound}, but the last round that it started is {raft.Round}");
        }

        // Only pipelined messages are counted as in flight, and each of them carries at least one entry.
        long underWayMax = peer.State == ReplicationState.Probe ? 0 : peer.Next - 1 - peer.Match;
        if (peer.Inflight.Count > underWayMax)
        {
            throw new ViolationException(
                $"ACC {node.Id} counts {peer.Inflight.Count} messages to {peer.Id} as in flight in {peer.State}; at most {underWayMax} can be");
        }

        DurableShadow disk = checker.DiskOf((int)peer.Id.Value - 1);
        if (disk.HardState.Term > raft.Term || IsHeld(disk, raft, peer.Match)) return;
        if (!WasHeld(disk, raft, peer.Match))
            throw new ViolationException($"ACC {node.Id} leads term {raft.Term} and wrongly assumes that {peer.Id} has {peer.Match} entries of its log");
    }

    /// <summary>Returns true if the disk once held the entry at <paramref name="index"/>, but has since lost it.</summary>
    private static bool WasHeld(DurableShadow disk, RaftNode raft, long index) =>
        raft.Log.TryTermAt(index, out long term) && disk.HasLost(new LogPosition(term, index));

    private static bool IsHeld(DurableShadow disk, RaftNode raft, long index) =>
        index <= raft.Log.Base.Index || (raft.Log.TryTermAt(index, out long term) && disk.Holds(new LogPosition(term, index)));
}
