using DEngine.Core.Nodes;
using DEngine.Core.Raft;
using DEngine.Core.Replication;
using DEngine.Protocol.Primitives;

namespace DEngine.Simulation.Invariants;

/// <summary>
/// Compares what a node holds to be true with what is: of its own disk, and, while it leads, of the logs of the others. A mistake shows here at once, long
/// before any node acts on it.
/// </summary>
internal sealed class AccountChecker(SafetyChecker checker)
{
    /// <summary>After an event, with everything before it known to the <see cref="SafetyChecker"/>.</summary>
    public void Check(int position, Node node)
    {
        RaftNode raft = node.Raft;
        if (raft.DurableIndex > raft.Log.LastIndex)
            throw new ViolationException($"ACC {node.Id} holds its log to be durable up to {raft.DurableIndex}; it ends at {raft.Log.Last}");
        if (!IsHeld(checker.DiskOf(position), raft, raft.DurableIndex))
            throw new ViolationException($"ACC {node.Id} holds its log to be durable up to {raft.DurableIndex}, and its disk does not have that entry");
        if (!raft.IsLeader) return;
        foreach (PeerProgress peer in raft.Peers) CheckPeer(node, peer);
        CheckCommit(raft);
    }

    /// <summary>A frame has raised a node's commit index: a follower knows its log to be the leader's that far (C3).</summary>
    public static void OnCommitted(RaftNode raft)
    {
        if (!raft.IsLeader && raft.CommitIndex > raft.AgreedIndex)
            throw new ViolationException($"ACC {raft.Id} commits up to {raft.CommitIndex}, and has compared its log with the leader's up to {raft.AgreedIndex}");
    }

    /// <summary>What a leader knows a quorum to hold, it has committed: no further message may come.</summary>
    private static void CheckCommit(RaftNode raft)
    {
        if (!raft.HasCommittedInTerm || raft.CommitIndex == raft.Log.LastIndex || raft.MembershipIndex > raft.CommitIndex || raft.IsRecovering) return;
        int holders = raft.DurableIndex > raft.CommitIndex && raft.Membership.IsVoter(raft.Id) ? 1 : 0;
        foreach (PeerProgress peer in raft.Peers) holders += peer.CountedMatch > raft.CommitIndex && raft.Membership.IsVoter(peer.Id) ? 1 : 0;
        if (holders > raft.Membership.Voters.Length / 2)
            throw new ViolationException($"ACC {raft.Id} knows that {holders} voters hold entry {raft.CommitIndex + 1}, and has not committed it");
    }

    /// <summary>What a peer has promised in this leader's term, it holds; a later leader may have cut it.</summary>
    private void CheckPeer(Node node, PeerProgress peer)
    {
        RaftNode raft = node.Raft;
        if (peer.Match >= peer.Next || peer.Next > raft.Log.LastIndex + 1)
        {
            throw new ViolationException(
                $"ACC {node.Id} knows {peer.Id} to have {peer.Match} entries and sends {peer.Next} next; its own log ends at {raft.Log.Last}");
        }

        if (peer is { IsReplaced: true, Transfer: not null })
            throw new ViolationException($"ACC {node.Id} keeps a transfer to {peer.Id}, and knows that its directory is gone");
        if (peer.ConfirmedRound > raft.Round)
            throw new ViolationException($"ACC {node.Id} takes {peer.Id} to have confirmed round {peer.ConfirmedRound}; it has started {raft.Round}");

        // Only what is pipelined is counted as under way, and each message of it brings an entry at least.
        long underWayMax = peer.State == ReplicationState.Probe ? 0 : peer.Next - 1 - peer.Match;
        if (peer.Inflight.Count > underWayMax)
        {
            throw new ViolationException(
                $"ACC {node.Id} counts {peer.Inflight.Count} messages to {peer.Id} as under way in {peer.State}; {underWayMax} can be");
        }

        DurableShadow disk = checker.DiskOf((int)peer.Id.Value - 1);
        if (disk.HardState.Term > raft.Term || IsHeld(disk, raft, peer.Match)) return;
        if (!WasHeld(disk, raft, peer.Match))
            throw new ViolationException($"ACC {node.Id} leads term {raft.Term} and takes {peer.Id} to have {peer.Match} entries of its log; it has not");
    }

    /// <summary>By a disk that has lost it since.</summary>
    private static bool WasHeld(DurableShadow disk, RaftNode raft, long index) =>
        raft.Log.TryTermAt(index, out long term) && disk.HasLost(new LogPosition(term, index));

    private static bool IsHeld(DurableShadow disk, RaftNode raft, long index) =>
        index <= raft.Log.Base.Index || (raft.Log.TryTermAt(index, out long term) && disk.Holds(new LogPosition(term, index)));
}
