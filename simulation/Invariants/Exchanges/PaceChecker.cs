using DEngine.Core.Raft;
using DEngine.Core.Replication;
using DEngine.Core.Snapshots;

namespace DEngine.Simulation.Invariants.Exchanges;

/// <summary>
/// A leader reads the parts of a snapshot as fast as window and rate allow, and no faster. It asks a peer how much it has only when its patience is over.
/// </summary>
internal sealed class PaceChecker(RaftNode raft, SnapshotPolicy policy)
{
    private readonly Dictionary<SnapshotTransfer, TimeSpan> _askedAt = [];
    private TimeSpan? _paidUntil;

    public void OnRead(SnapshotRequest.Read read, TimeSpan now)
    {
        if (read.Length == 0)
        {
            if (raft.ProgressOf(read.Peer)?.Transfer is not { } transfer) return;
            if (_askedAt.TryGetValue(transfer, out TimeSpan asked) && now - asked < policy.Patience)
                throw new ViolationException($"COST {raft.Id} asks {read.Peer} again after {(now - asked).TotalMilliseconds} ms how much of a snapshot it has");
            _askedAt[transfer] = now;
            return;
        }

        if (now < _paidUntil) throw new ViolationException($"LIM {raft.Id} reads a part of a snapshot for {read.Peer} before its rate allows");
        if (policy.BytesPerSecondMax > 0) _paidUntil = now + TimeSpan.FromSeconds((double)read.Length / policy.BytesPerSecondMax);
    }

    /// <summary>A leader's pass is over.</summary>
    public void OnPass(TimeSpan now)
    {
        foreach (PeerProgress peer in raft.Peers)
        {
            if (peer.Transfer is not { IsAsking: false } transfer || transfer.Next >= transfer.Snapshot.Bytes) continue;
            if (transfer.Next - transfer.Confirmed < policy.WindowBytes && raft.NextDeadline > (_paidUntil > now ? _paidUntil : now))
                throw new ViolationException($"WAIT {raft.Id} keeps byte {transfer.Next} of a snapshot back from {peer.Id}");
        }
    }
}
