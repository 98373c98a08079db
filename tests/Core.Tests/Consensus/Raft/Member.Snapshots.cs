using DEngine.Core.Snapshots;
using DEngine.Protocol.Log;
using DEngine.Protocol.Messages;
using DEngine.Protocol.Primitives;

namespace DEngine.Core.Tests.Raft;

/// <content>A member's snapshots, which have a size but no content.</content>
internal sealed partial class Member
{
    /// <summary>The size of every snapshot, in bytes.</summary>
    public const int SnapshotBytes = 1000;

    private readonly Dictionary<(SnapshotId Snapshot, long Offset), int> _sent = [];
    private readonly Dictionary<SnapshotId, long> _receivedBytes = [];
    private SnapshotId _snapshot;

    /// <summary>The applied index, up to which the log may be compacted. By default everything counts as applied.</summary>
    public long AppliedIndex { get; set; } = long.MaxValue;

    /// <summary>The snapshots that have replaced this member's state.</summary>
    public List<SnapshotId> Installed { get; } = [];

    /// <summary>Bytes of snapshots that this member has sent, to all peers together.</summary>
    public int SnapshotBytesSent { get; private set; }

    /// <summary>Whether this member's snapshots are deleted, so that reading them returns no bytes.</summary>
    public bool SnapshotsAreGone { get; set; }

    /// <summary>Whether snapshot reads on this member's disk never complete.</summary>
    public bool SnapshotReadsHang { get; set; }

    /// <summary>Saves a durable snapshot of everything that is committed.</summary>
    public SnapshotId SaveSnapshot()
    {
        bool known = Raft.Log.TryTermAt(Raft.CommitIndex, out long term);
        Assert.True(known, "what is committed is known");
        _snapshot = new SnapshotId(new LogPosition(term, Raft.CommitIndex), SnapshotBytes, Id.Value);
        Raft.OnSnapshotSaved(_snapshot, _cluster.Now);
        Pump();
        return _snapshot;
    }

    /// <summary>Restarts the member on a directory that was restored from a backup, with a snapshot and no log.</summary>
    public void Restore(LogPosition last)
    {
        _snapshot = new SnapshotId(last, SnapshotBytes, 1);
        Wipe();
    }

    /// <summary>Returns the bytes of a chunk that this member sent.</summary>
    public byte[] BytesOf(SnapshotChunk chunk) => new byte[_sent.GetValueOrDefault((chunk.Snapshot, chunk.Offset))];

    private void Do(SnapshotRequest request)
    {
        switch (request)
        {
            case SnapshotRequest.Read read:
                if (SnapshotReadsHang) return;
                int count = SnapshotsAreGone ? 0 : read.Length;
                if (!Raft.MaySendSnapshot(read, count, _cluster.Now)) return;
                SnapshotBytesSent += count;
                if (count > 0) _sent[(read.Snapshot, read.Offset)] = count;
                _cluster.Mail.Add(new SentMessage(Id.Value, read.Peer.Value, new SnapshotChunk(read.Term, read.Snapshot, read.Offset), [], Raft.Stamp));
                break;
            case SnapshotRequest.Store store:
                Store(store);
                break;
            case SnapshotRequest.Keep:
                break;
            case SnapshotRequest.Remove remove:
                _receivedBytes.Remove(remove.Snapshot);
                if (_snapshot == remove.Snapshot) _snapshot = Raft.Snapshot;
                break;
            default:
                throw new ArgumentException($"no such request: {request}");
        }
    }

    private void Store(SnapshotRequest.Store store)
    {
        long have = _receivedBytes.GetValueOrDefault(store.Snapshot);
        if (store.Offset == have) have += store.Bytes.Length;
        _receivedBytes[store.Snapshot] = have;
        if (have < store.Snapshot.Bytes)
        {
            Raft.OnSnapshotStored(store.Snapshot, have, _cluster.Now);
            Pump();
            return;
        }

        _snapshot = store.Snapshot;
        if (Raft.OnSnapshotReceived(store.Snapshot, null, _cluster.Now)) Installed.Add(store.Snapshot);
        Pump();
    }
}
