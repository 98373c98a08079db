using DEngine.Core.Members;
using DEngine.Core.Replication;
using DEngine.Core.Snapshots;
using DEngine.Protocol.Log;
using DEngine.Protocol.Messages;
using DEngine.Protocol.Primitives;

namespace DEngine.Core.Raft;

/// <summary>Snapshots (paper §7): what of the log is dropped, what a peer is sent that needs what was dropped, and what comes in.</summary>
public sealed partial class RaftNode
{
    private readonly SnapshotPolicy _snapshots;
    private readonly LogCompaction _compaction;
    private readonly SnapshotSender _sender;
    private readonly IncomingSnapshot _incoming = new();

    /// <summary>The newest snapshot that is durable here.</summary>
    public SnapshotId Snapshot { get; private set; }

    /// <summary>
    /// The last entry of a part of the log that is damaged on disk. The part is dropped as soon as a snapshot covers it, even if a peer still needs its entries
    /// (Y4).
    /// </summary>
    public long DropDue
    {
        get => _compaction.DamagedThrough;
        set => _compaction.DamagedThrough = value;
    }

    /// <summary>Bytes of entries that the log may hold now, before everything that a snapshot covers is dropped.</summary>
    public long LogBytesMax => _compaction.BytesMax(Snapshot.Bytes, Role == Role.Leader && _progress.IsSendingSnapshot(_now));

    /// <summary>A snapshot of this node's own state is durable: what it covers need not be kept.</summary>
    public void OnSnapshotSaved(SnapshotId snapshot, TimeSpan now)
    {
        AdvanceTo(now);
        Invariant.Holds(snapshot.Last.Index <= CommitIndex, "only what is committed is in a snapshot (K1)", snapshot.Last, CommitIndex);
        if (snapshot.Last.Index < Snapshot.Last.Index) return;
        Snapshot = snapshot;
        _memberships.ForgetBefore(snapshot.Last.Index);
    }

    /// <summary>
    /// Drops what the newest snapshot covers, less what followers a little behind may still need, and what must follow a snapshot that is on its way to one;
    /// but memory has a limit. Call it when the messages of a pass have left: they speak of the log as it was. What is to be persisted belongs to the next
    /// pass.
    /// </summary>
    /// <param name="appliedIndex">What has been applied: the rest is still to be read from the log.</param>
    public void Compact(long appliedIndex)
    {
        if (Snapshot.IsNone) return;
        long transferIndex = Role == Role.Leader ? _progress.OldestTransferIndex : long.MaxValue;
        bool keepsLeast = LacksData || IsRoomShort || Log.Bytes > LogBytesMax;
        if (_compaction.Compact(Log, Snapshot.Last.Index, transferIndex, appliedIndex, keepsLeast)) Effects.Persist.DropBefore = Log.FirstIndex;
    }

    /// <summary>Part of a snapshot has come from a leader.</summary>
    /// <param name="from">The sender.</param>
    /// <param name="chunk">The header.</param>
    /// <param name="bytes">Copied.</param>
    /// <param name="now">The instant of arrival.</param>
    public void OnSnapshotChunk(NodeId from, in SnapshotChunk chunk, ReadOnlySpan<byte> bytes, TimeSpan now)
    {
        if (!FollowLeader(from, chunk.Term, now) || HoldsWhatWasGivenUp(from)) return;
        LogPosition last = chunk.Snapshot.Last;
        if (last.Index <= CommitIndex)
        {
            // It would take this node back (K3, BUGS S3). The leader finds out whether it has what is committed here (Y6).
            Acknowledge(from, Committed);
            return;
        }

        if (!_incoming.TryReceive(chunk.Snapshot, Term)) return;
        Effects.Snapshots.Add(new SnapshotRequest.Store(chunk.Snapshot, chunk.Offset, SnapshotBytes.CopyOf(bytes)) { MayLackData = MayLackData });
    }

    /// <summary>So much of a snapshot has been written here.</summary>
    public void OnSnapshotStored(SnapshotId snapshot, long nextOffset, TimeSpan now)
    {
        AdvanceTo(now);
        if (Role == Role.Leader || Leader.IsNone || Leader == Id) return;
        Effects.Outbox.Send(Leader, new SnapshotProgress(Term, snapshot, nextOffset, Identity));
    }

    /// <summary>A snapshot that a leader sent is whole and durable here.</summary>
    /// <param name="snapshot">Which.</param>
    /// <param name="membership">In effect at its end; null: it does not say.</param>
    /// <param name="now">The instant at which it was.</param>
    /// <param name="lacksData">It is for a witness.</param>
    /// <returns>
    /// True when the state must be replaced by the snapshot's; else the log itself leads, or has led, to the same state, or the snapshot is not taken over.
    /// </returns>
    public bool OnSnapshotReceived(SnapshotId snapshot, Membership? membership, TimeSpan now, bool lacksData = false)
    {
        AdvanceTo(now);
        LogPosition last = snapshot.Last;
        if (!IsVouchedFor(snapshot) || (lacksData && (IsLeader || RefusesOmitted(Leader))) || RefusesLevel(membership?.Level ?? default))
        {
            Effects.Snapshots.Add(new SnapshotRequest.Remove(snapshot));
            return false;
        }

        Effects.Snapshots.Add(new SnapshotRequest.Keep(snapshot));
        LacksData |= lacksData;

        // A position has one file: of two snapshots of it only the later can be sent.
        if (last.Index >= Snapshot.Last.Index) Snapshot = snapshot;
        bool replaces = last.Index > CommitIndex && !Log.Contains(last);
        if (replaces) RestartLog(last, membership ?? Membership);
        else _commitment.Follow(last.Index);
        if (Role == Role.Leader || Leader.IsNone) return replaces;
        OnMatched(last.Index);
        EndRecoveryIfDone();
        Acknowledge(Leader, last);
        return replaces;
    }

    /// <summary>A snapshot without data has been thrown away. If this node has learned meanwhile that it is a witness, the leader sends it again.</summary>
    internal void OnSnapshotNotAgreed(SnapshotId snapshot, TimeSpan now)
    {
        AdvanceTo(now);
        if (IsVouchedFor(snapshot) && !IsLeader) RefusesOmitted(Leader);
    }

    /// <summary>
    /// Whether a received snapshot belongs to this log: its last entry is committed here, or the leader of this very term has sent it. One that was still being
    /// checked when the term ended may hold what has been given up since, by an accepted loss.
    /// </summary>
    private bool IsVouchedFor(SnapshotId snapshot)
    {
        if (snapshot.Last.Index > CommitIndex) return _incoming.IsFrom(Term, snapshot);
        return snapshot.Last.Index < Log.Base.Index || Log.Contains(snapshot.Last);
    }

    /// <summary>A follower has told how much of a snapshot it has.</summary>
    public void OnSnapshotProgress(NodeId from, in SnapshotProgress response, TimeSpan now)
    {
        if (!AcceptFromPeer(from, response.Term, round: 0, response.Follower, now, out PeerProgress? peer)) return;
        if (peer.Transfer is { } transfer && transfer.Snapshot == response.Snapshot) transfer.OnProgress(response.NextOffset, now);
    }

    /// <summary>The disk has done a part of a long read.</summary>
    internal void OnSnapshotReadGoesOn(TimeSpan now)
    {
        AdvanceTo(now);
        _sender.OnReadGoesOn(now);
    }

    /// <summary>Bytes that were asked for have been read: whether they are still to be sent.</summary>
    /// <param name="read">What was asked for.</param>
    /// <param name="count">How many bytes there were: fewer when the snapshot has been removed, in favour of newer ones.</param>
    /// <param name="now">The instant at which they were there.</param>
    public bool MaySendSnapshot(SnapshotRequest.Read read, int count, TimeSpan now)
    {
        AdvanceTo(now);
        _sender.EndRead(now);
        if (Role != Role.Leader || read.Term != Term) return false;
        if (_progress.Find(read.Peer) is not { Transfer: { } transfer } peer || transfer.Snapshot != read.Snapshot) return false;
        if (count == read.Length) return true;
        if (Snapshot != read.Snapshot) BeginTransfer(peer);
        return false;
    }

    /// <summary>
    /// Nothing of the log agrees with the snapshot (or reaches it): the log begins anew behind it. Entries that are cut were not committed, or are in the
    /// snapshot (BUGS S1). The snapshot is durable, so it vouches for everything up to its end, whatever tickets are under way.
    /// </summary>
    private void RestartLog(LogPosition last, Membership membership)
    {
        Invariant.Holds(Role != Role.Leader, "a leader has everything that is committed (LC)", last, Log.Last);
        Log.Restart(last);
        Effects.Persist.Truncate(1);
        _compaction.OnTruncated();
        Effects.Persist.RestartsBehind = last.Index;
        _tickets.Restart(last.Index);
        _commitment.Restart(last.Index);
        _memberships.Restart(last.Index, membership);
        OnMembershipChanged();
    }

    /// <summary>Asks for the next bytes of a snapshot to be read, and sent then: within the window, no faster than allowed (S3).</summary>
    private void SendSnapshot(PeerProgress peer)
    {
        Invariant.Holds(!Snapshot.IsNone, "what was dropped is in a snapshot (K2)", peer.Next, Log.FirstIndex);
        bool goesOn = peer.Transfer is { } current && current.Snapshot.Last.Index >= Log.Base.Index;
        if (!goesOn) BeginTransfer(peer);
        while (_sender.TryBeginRead(peer.Transfer!, _now, out long offset, out int length))
            Effects.Snapshots.Add(new SnapshotRequest.Read(peer.Id, Term, peer.Transfer!.Snapshot, offset, length, peer.Transfer.InMemory));
    }

    /// <summary>When more of a snapshot may be sent; null when none waits for that.</summary>
    private TimeSpan? NextSnapshotBytesAt()
    {
        foreach (PeerProgress peer in Peers)
        {
            if (peer.Transfer is { } transfer && _sender.NextBytesAt(transfer) is { } at) return at;
        }

        return null;
    }
}
