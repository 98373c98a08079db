using DEngine.Core.Nodes;
using DEngine.Core.Raft;
using DEngine.Core.Replication;
using DEngine.Core.Snapshots;

namespace DEngine.Simulation.Invariants.Exchanges;

/// <summary>
/// Of the entries that a snapshot covers a log keeps those that are to be retained, and those that follow a snapshot on its way to a peer; and no others. Only
/// a lack of memory or room, or damage, takes these too (S3).
/// </summary>
internal sealed class RetentionChecker(Node node, NodeOptions options)
{
    private readonly RaftNode _raft = node.Raft;
    private readonly SnapshotPolicy _policy = options.Snapshots;

    public void OnPass(in Footing before, TimeSpan now)
    {
        if (_raft.Snapshot.IsNone) return;
        long covered = Math.Min(_raft.Snapshot.Last.Index, node.AppliedIndex);
        long spare = Math.Min(_raft.Snapshot.Last.Index - _policy.RetainedEntries, covered);
        bool isSending = false;
        foreach (PeerProgress peer in _raft.IsLeader ? _raft.Peers : [])
        {
            if (peer.Transfer is not { } transfer) continue;
            spare = Math.Min(spare, transfer.Snapshot.Last.Index);
            isSending |= transfer.Confirmed > 0 && now - peer.LastContact < options.Raft.ElectionTimeoutMax;
        }

        long bytesMax = _policy.LogBytesBeside(_raft.Snapshot.Bytes) * (isSending ? 4 : 1);
        long dropped = _raft.Log.Base.Index;
        bool isShort = _raft.LacksData || _raft.IsRoomShort || (_raft.DropDue > before.Base && _raft.DropDue <= _raft.Snapshot.Last.Index);
        if (dropped < (isShort || _raft.Log.Bytes > bytesMax ? covered : spare))
            throw new ViolationException($"LIM {node.Id} keeps entry {dropped + 1}, which is in {_raft.Snapshot}, in a log of {_raft.Log.Bytes} bytes");

        // What was appended in this pass may have filled it.
        bool mayBeFull = before.LogBytes > bytesMax || _raft.Log.Last != before.Last;
        if (dropped > Math.Max(before.Base, spare) && !isShort && !mayBeFull)
            throw new ViolationException($"COST {node.Id} drops entry {dropped}, which a peer may need, from a log of {before.LogBytes} bytes");
    }
}
