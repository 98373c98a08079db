using DEngine.Core.Members;
using DEngine.Core.Replication;
using DEngine.Core.Snapshots;
using DEngine.Core.Witnesses;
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
    private Action<long>? _keepInBacklog;

    /// <summary>The newest snapshot that is durable here.</summary>
    public SnapshotId Snapshot { get; private set; }

    /// <summary><see cref="Snapshot"/> names this node's pages, so peers get one of <see cref="Offers"/> in its place.</summary>
    internal bool HasCheckpoint { get; private set; }

    internal LogBacklog Backlog { get; private init; }

    /// <summary>Where the <see cref="Backlog"/> is kept; null: there is none.</summary>
    internal IBacklogFiles? BacklogFiles
    {
        init => Backlog = new LogBacklog(Log, value, () => Effects.Snapshots);
    }

    internal OfferedState Offers { get; }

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
    public long LogBytesMax => _compaction.BytesMax(Snapshot.Bytes, isSendingSnapshot: !Backlog.HasFiles && Pin.IsAdvancing);

    /// <summary>What saves and the log leave alone for the peers that catch up.</summary>
    internal SyncPin Pin => IsLeader ? _progress.Pin : SyncPin.None;

    /// <summary>Before the first input: what kind of snapshot the node has started from.</summary>
    internal void OnStateOpened(bool isCheckpoint, bool lacksData) => (HasCheckpoint, LacksData) = (isCheckpoint, LacksData || lacksData);

    /// <summary>See <see cref="DropDue"/>.</summary>
    internal void OnLogDamaged(long throughIndex) => DropDue = Math.Max(DropDue, throughIndex);

    /// <summary>A snapshot of this node's own state is durable: what it covers need not be kept.</summary>
    public void OnSnapshotSaved(SnapshotId snapshot, TimeSpan now) => OnSaved(snapshot, isCheckpoint: false, now);

    /// <summary>The same for a snapshot or a checkpoint.</summary>
    internal void OnSaved(SnapshotId snapshot, bool isCheckpoint, TimeSpan now)
    {
        AdvanceTo(now);
        Invariant.Holds(snapshot.Last.Index <= CommitIndex, "only what is committed is in a snapshot (K1)", snapshot.Last, CommitIndex);
        if (snapshot.Last.Index < Snapshot.Last.Index) return;
        (Snapshot, HasCheckpoint) = (snapshot, isCheckpoint);
        _memberships.ForgetBefore(snapshot.Last.Index);
    }

    /// <summary>
    /// Drops what the newest snapshot covers, less what followers a little behind may still need, and what must follow a snapshot that is on its way to one;
    /// but memory has a limit. Call it when the messages of a pass have left: they speak of the log as it was. What is to be persisted belongs to the next
    /// pass.
    /// </summary>
    /// <param name="appliedIndex">What has been applied, and archived if there is an archive: the rest is still to be read from the log.</param>
    public void Compact(long appliedIndex)
    {
        if (Snapshot.IsNone) return;
        bool keepsLeast = LacksData || IsRoomShort || Log.Bytes > LogBytesMax;
        _keepInBacklog ??= through => Backlog.Keep(BacklogNeededAfter(), through);
        if (_compaction.Compact(Log, Snapshot.Last.Index, Pin.Index, appliedIndex, keepsLeast, _keepInBacklog)) Effects.Persist.DropBefore = Log.FirstIndex;
        if (Backlog.Bytes == 0) return;
        Backlog.DropThrough(BacklogNeededAfter());

        // A backlog larger than the state costs more than a snapshot. It still grows for a peer that is reading it, because a snapshot would make that begin again.
        long stateBytes = Resources.StateBytes;
        Backlog.Limit(_progress.IsCatchingUp(Log.FirstIndex, _now) ? Math.Max(stateBytes, _snapshots.LogBytesMax) * LogCompaction.GrowthForTransfer : stateBytes);
    }

    /// <summary>
    /// No peer that the backlog can still help needs an entry up to this one. A backlog that takes the room of new data is kept only for peers that make
    /// progress, so that refusals end.
    /// </summary>
    private long BacklogNeededAfter()
    {
        if (!IsLeader || Resources.BacklogRule == BacklogRule.None || !Backlog.HasFiles) return long.MaxValue;
        long offered = Offers.Current?.Last.Index ?? long.MaxValue;
        bool isForAll = Resources.BacklogRule == BacklogRule.ForAll;
        long needed = isForAll ? offered : long.MaxValue;
        foreach (PeerProgress peer in Peers)
        {
            bool takesData = !peer.IsWitness && !peer.IsReplaced && !peer.IsAbandoned;
            if (!takesData || !(isForAll || peer.Sync.IsBrisk)) continue;

            // Of a peer that this leader has not heard, it knows only that it has nothing of this term.
            long surelyHeld = peer.Transfer is null ? peer.Match : peer.Sync.Pin.Index;
            long likelyHeld = surelyHeld > 0 ? surelyHeld : peer.Next - 1;
            needed = Math.Min(needed, likelyHeld >= Backlog.Base.Index ? surelyHeld : offered);
        }

        return needed;
    }

    /// <summary>A member's pages are damaged (K6). A leader whose own are cannot help, and goes on sending entries.</summary>
    internal void OnStateWanted(NodeId from, in StateWanted wanted, TimeSpan now)
    {
        AdvanceTo(now);
        if (wanted.Term == Term && _progress.Find(from) is { } peer) OnWaitingPeerHeard(peer, needsState: true);
    }

    /// <summary>A member says that its disk is full. If it has long answered nothing else, only a state in place of its log can make room there.</summary>
    internal void OnPeerDiskFull(NodeId from, TimeSpan now)
    {
        AdvanceTo(now);
        if (IsLeader && _progress.Find(from) is { IsReplaced: false, IsAbandoned: false } peer)
            OnWaitingPeerHeard(peer, needsState: now - peer.LastContact > peer.Sync.Patience);
    }

    /// <summary>A peer answers no heartbeat until it has stored this term, which on a full disk may have to wait for a state to replace the log.</summary>
    private void OnWaitingPeerHeard(PeerProgress peer, bool needsState)
    {
        if (!HasCommittedInTerm || Resources.IsStateDamaged || peer.IsWitness) return;
        peer.HeardAt = _now;
        if (peer.Transfer is { } transfer) transfer.AskIfSilent(_now, _snapshots.Patience);
        else if (needsState && MayPause(peer.Id)) peer.Sync.BeginRepair(CommitIndex, _now);
    }

    /// <summary>Whether commits go on without a peer, or never could: then the pause for its repair cannot be put off to a better time.</summary>
    private bool MayPause(NodeId peer) => !Membership.IsQuorum(voter => voter != peer)
        || Membership.IsQuorum(voter => voter != peer && IsAlive(voter) && _progress.Find(voter) is not { Sync.IsRepair: true });

    private bool IsRepairHopeless(PeerProgress peer) => Resources.IsStateDamaged || !MayPause(peer.Id) || peer.Sync.HasStalled;

    /// <summary>The disk has been asked for something that a leader cannot do without. One that takes too long makes it hand over.</summary>
    internal void OnReadBegun(TimeSpan now) => _sender.BeginRead(now);

    internal void OnReadEnded(TimeSpan now)
    {
        AdvanceTo(now);
        _sender.EndRead(now);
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
        if (last.Index <= CommitIndex && !MendsState(last))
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
        if (last.Index >= Snapshot.Last.Index) (Snapshot, HasCheckpoint) = (snapshot, false);
        bool restarts = last.Index > CommitIndex && !Log.Contains(last);
        bool replaces = restarts || (MendsState(last) && !lacksData);
        if (restarts) RestartLog(last, membership ?? Membership);
        else _commitment.Follow(last.Index);
        if (Role == Role.Leader || Leader.IsNone) return replaces;
        OnMatched(last.Index);
        EndRecoveryIfDone();
        Acknowledge(Leader, last);
        return replaces;
    }

    /// <summary>After <see cref="OnSnapshotReceived"/>: the disk has a checkpoint of that state, and not the bytes that came.</summary>
    internal void OnKeptAsCheckpoint(SnapshotId received, SnapshotId checkpoint)
    {
        if (Snapshot == received) (Snapshot, HasCheckpoint) = (checkpoint, true);
    }

    private bool MendsState(LogPosition last) => Resources.IsStateDamaged && !IsLeader && last.Index >= CommitIndex;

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
        if (peer.Transfer?.Snapshot == response.Snapshot) peer.Sync.OnBytesConfirmed(response.NextOffset, now);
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
        if (count == read.Length)
        {
            if (count > 0) transfer.OnRead(read.Offset + count);
            return true;
        }

        if (read.Offer is not null && read.Offer == Offers.Current) Offers.Close();
        if (Snapshot == read.Snapshot) return false;
        if (transfer is { IsOfFile: true, Confirmed: > 0 }) Effects.Events.Add(new TransferRestarted(peer.Id, IsRoomShort));
        BeginTransfer(peer);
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

    /// <summary>One pass for a peer that needs the state: chooses the state, and asks the disk for as many of its bytes as window and rate allow (S3).</summary>
    private void SendState(PeerProgress peer)
    {
        Invariant.Holds(!Snapshot.IsNone || peer.Sync.IsRepair, "what was dropped is in a snapshot (K2)", peer.Next, Log.FirstIndex);
        if (IsOutrun(peer) && IsAnswering(peer)) Effects.Events.Add(new TransferRestarted(peer.Id, IsRoomShort));
        peer.Sync.OnStateNeeded();
        if (peer.Sync.IsRenewalDue) RenewState(peer);
        if (!CanGoOn(peer)) BeginTransfer(peer);
        if (peer.Transfer is not { Offer: null }) ClaimOffer(peer);
        if (peer.Transfer is not { } transfer) return;
        while (_sender.TryBeginRead(transfer, _now, out long offset, out int length))
            Effects.Snapshots.Add(new SnapshotRequest.Read(peer.Id, Term, transfer.Snapshot, offset, length, transfer.InMemory) { Offer = transfer.Offer });
    }

    /// <summary>Whether the log no longer goes on from the state that a peer is receiving, or has just received.</summary>
    private bool IsOutrun(PeerProgress peer) => peer.Transfer is { } transfer
        ? transfer.Confirmed > 0 && transfer.Snapshot.Last.Index < FirstIndexFor(peer) - 1
        : peer.Sync.Stage == SyncStage.ReceivesLog;

    /// <summary>Whether the state on its way to a peer is still new enough, and can still be read.</summary>
    private bool CanGoOn(PeerProgress peer) =>
        peer.Transfer is { } transfer && transfer.Snapshot.Last.Index >= StateNeededBy(peer) && (transfer.Offer is null || transfer.Offer == Offers.Current);

    private void RenewState(PeerProgress peer)
    {
        SnapshotTransfer stalled = peer.Transfer!;
        if (peer.IsWitness || stalled.Snapshot.Last.Index >= CommitIndex) return;
        foreach (PeerProgress other in Peers)
        {
            if (peer.Sync.WaitsFor(other.Sync)) return;
        }

        if (stalled.Offer == Offers.Current) Offers.Close();
        peer.Sync.Renew(CommitIndex);
    }

    /// <summary>The peer waits for an offer, or is being sent one. An offer holds memory and pages, so none is kept for a peer that has long been silent.</summary>
    private void ClaimOffer(PeerProgress peer)
    {
        bool isAnswering = IsAnswering(peer);
        if (isAnswering || !peer.Sync.HasStalled) Offers.OnNeeded(StateNeededBy(peer), isAnswering);
        if (isAnswering) peer.Sync.OnOfferSteps(Offers.Steps);
    }

    /// <summary>The index that a snapshot has to reach, so that the peer can go on from it.</summary>
    private long StateNeededBy(PeerProgress peer) => Math.Max(FirstIndexFor(peer) - 1, peer.Sync.NeededIndex);

    /// <summary>The peer has no transfer afterwards if a state has to be made for it first.</summary>
    private void BeginTransfer(PeerProgress peer)
    {
        long needed = StateNeededBy(peer);
        if (peer.IsWitness) peer.BeginTransfer(WitnessSnapshot.Write(Committed, MembershipAt(CommitIndex), out ReadOnlyMemory<byte> bytes), bytes);
        else if (!HasCheckpoint && Snapshot.Last.Index >= needed) peer.BeginTransfer(Snapshot);
        else if (Offers.Ready is { } offer && offer.Last.Index >= needed) peer.BeginTransfer(offer.Id, inMemory: default, offer);
        else peer.GiveUpTransfer();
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
