using DEngine.Core.Members;
using DEngine.Core.Output;
using DEngine.Core.Replication;
using DEngine.Core.Snapshots;
using DEngine.Core.Witnesses;
using DEngine.Protocol.Log;
using DEngine.Protocol.Messages;
using DEngine.Protocol.Primitives;

namespace DEngine.Core.Raft;

/// <summary>Snapshots (paper §7): compacting the log, keeping what lagging followers need, and installing a snapshot from the leader.</summary>
internal sealed partial class RaftNode
{
    private readonly LogCompaction _compaction;
    private readonly IncomingSnapshot _incoming = new();
    private Action<long>? _keepInBacklog;

    /// <summary>The newest snapshot that is durable on this node.</summary>
    public SnapshotId Snapshot => _state.Snapshot;

    /// <summary>
    /// Whether <see cref="Snapshot"/> is a checkpoint, which refers to this node's own pages and so cannot be sent. Followers then get a snapshot
    /// that the leader generates from its live state: see <see cref="Offers"/>.
    /// </summary>
    internal bool HasCheckpoint => _state.HasCheckpoint;

    internal LogBacklog Backlog => _state.Backlog;

    /// <summary>The files that store the <see cref="Backlog"/> of compacted entries for lagging followers, or null if no backlog is kept.</summary>
    internal IBacklogFiles? BacklogFiles
    {
        init => _state.UseBacklogFiles(value);
    }

    internal OfferedState Offers => _state.Offers;

    /// <summary>
    /// The index of the last entry in a part of the log that is corrupted on disk. That part is compacted as soon as a snapshot covers it, even if a follower
    /// still needs its entries (Y4).
    /// </summary>
    public long DropDue
    {
        get => _compaction.CorruptedThrough;
        set => _compaction.CorruptedThrough = value;
    }

    /// <summary>The current size limit of the log, in bytes. Above it, every entry that a snapshot covers is compacted.</summary>
    public long LogBytesMax => _compaction.BytesMax(Snapshot.Bytes, isSendingSnapshot: !Backlog.HasFiles && Pin.IsAdvancing);

    /// <summary>Records what kind of snapshot the node has started from. Must be called before the first input.</summary>
    internal void OnStateOpened(bool isCheckpoint, bool lacksData)
    {
        _state.SetSnapshot(Snapshot, isCheckpoint);
        LacksData |= lacksData;
    }

    /// <summary>
    /// Advances the commit index to an entry that an earlier process or a peer is known to have applied. If the log has that entry, it is committed,
    /// even if the log had not yet recorded that commit index (D11). The record that it was applied is stored outside the log, and may predate an
    /// accepted data loss, after which another entry can have the same position. So the entry's timestamp and history branch must match too.
    /// </summary>
    /// <param name="position">The position of the entry.</param>
    /// <param name="time">The cluster time in its stamp.</param>
    /// <param name="branch">The branch of the cluster's history at the entry, or 0 if it is not known.</param>
    internal void OnAppliedBefore(LogPosition position, TimeSpan time, ulong branch)
    {
        // A recovering node takes its commit index only from a leader (Y1).
        if (IsRecovering || position.Index <= CommitIndex || !Log.Contains(position)) return;
        bool isSameEntry = Log[position.Index].Stamp.Time == time && (branch == 0 || branch == MembershipAt(position.Index).History.Branch);
        if (isSameEntry) _state.Commitment.Follow(position.Index);
    }

    /// <inheritdoc cref="Timekeeper.OnStateRestored"/>
    internal void OnStateRestored(LogPosition last, TimeSpan time, RecordedDate? date, TimeSpan now) => _time.OnStateRestored(last, time, date, now);

    /// <summary>Records that the log is corrupted on disk up to an index. See <see cref="DropDue"/>.</summary>
    internal void OnLogCorrupted(long throughIndex) => DropDue = Math.Max(DropDue, throughIndex);

    /// <summary>Records that a snapshot of this node's own state is durable, so that the entries that it covers can be compacted.</summary>
    public void OnSnapshotSaved(SnapshotId snapshot, TimeSpan now) => OnSaved(snapshot, isCheckpoint: false, now);

    /// <summary>Records that a snapshot or a checkpoint of this node's own state is durable, so that the entries that it covers can be compacted.</summary>
    internal void OnSaved(SnapshotId snapshot, bool isCheckpoint, TimeSpan now)
    {
        _state.AdvanceTo(now);
        Invariant.Holds(snapshot.Last.Index <= CommitIndex, "a snapshot contains only committed entries (K1)", snapshot.Last, CommitIndex);
        if (snapshot.Last.Index < Snapshot.Last.Index) return;
        _state.SetSnapshot(snapshot, isCheckpoint);
        _state.Memberships.ForgetBefore(snapshot.Last.Index);
    }

    /// <summary>
    /// Discards the entries that the newest snapshot covers. Within the memory limit, it keeps those that slightly lagging followers may still need, and those
    /// that must follow a snapshot in transit. Call it after the messages of a pass have been sent, because they refer to the log before compaction. The
    /// resulting disk write belongs to the next pass.
    /// </summary>
    /// <param name="appliedIndex">
    /// The highest index that has been applied, and archived if there is an archive. Later entries have yet to be read from the log.
    /// </param>
    public void Compact(long appliedIndex)
    {
        if (Snapshot.IsNone) return;
        bool keepsLeast = LacksData || IsRoomShort || Log.Bytes > LogBytesMax;
        _keepInBacklog ??= through => Backlog.Keep(BacklogNeededAfter(), through);
        long retainedBytes = LacksData ? 0 : Math.Min(Resources.RetainedLogBytes, LogBytesMax);
        if (_compaction.Compact(Log, Snapshot.Last.Index, Pin.Index, appliedIndex, keepsLeast, _keepInBacklog, retainedBytes))
            Effects.Persist.DropBefore = Log.FirstIndex;
        if (Backlog.Bytes == 0) return;
        Backlog.DropThrough(BacklogNeededAfter());

        // A backlog that is larger than the state costs more than a snapshot. It may still grow for a follower that is reading it, because with a snapshot that
        // follower would have to start again.
        long stateBytes = Resources.StateBytes;
        bool isInUse = _peers.IsAnyBehind(Log.FirstIndex, Now);
        Backlog.Limit(isInUse ? Math.Max(stateBytes, _state.SnapshotPolicy.LogBytesMax) * LogCompaction.GrowthForTransfer : stateBytes);
    }

    private long BacklogNeededAfter() => _leadership?.Snapshots.BacklogNeededAfter() ?? long.MaxValue;

    /// <summary>Handles a chunk of a snapshot from the leader (the paper's InstallSnapshot request).</summary>
    /// <param name="from">The sender.</param>
    /// <param name="chunk">The header.</param>
    /// <param name="bytes">The chunk's data, which is copied.</param>
    /// <param name="now">The time of arrival.</param>
    public void OnSnapshotChunk(NodeId from, in SnapshotChunk chunk, ReadOnlySpan<byte> bytes, TimeSpan now)
    {
        if (!TryFollow(from, chunk.Term, now)) return;
        LogPosition last = chunk.Snapshot.Last;
        if (IsAbandoned)
        {
            SendAbandonedNotice();
        }
        else if (AppendRules.FindGivenUpEntries(_state, from) is { } conflict)
        {
            Abandon(conflict);
        }
        else if (last.Index <= CommitIndex && !RepairsState(last))
        {
            // Like an empty append, the chunk proves that the logs match up to its position. The leader sends nothing more to a node that it believes to be
            // current, so a recovering node may get no other proof.
            if (Log.Contains(last)) OnMatched(last.Index);

            // The snapshot would roll this node back (K3, BUGS S3). The leader checks that its own log has this node's committed position (Y6).
            Acknowledge(from, _state.Committed);
        }
        else if (_incoming.TryReceive(chunk.Snapshot, Term))
        {
            Effects.Snapshots.Add(new SnapshotRequest.Store(chunk.Snapshot, chunk.Offset, SnapshotBytes.CopyOf(bytes)) { MayLackData = MayLackData });
        }
    }

    /// <summary>Tells the leader how many bytes of an incoming snapshot this node has stored.</summary>
    public void OnSnapshotStored(SnapshotId snapshot, long nextOffset, TimeSpan now)
    {
        _state.AdvanceTo(now);
        if (Role == Role.Leader || Leader.IsNone || Leader == Id) return;
        Effects.Outbox.Send(Leader, new SnapshotProgress(Term, snapshot, nextOffset, Identity));
    }

    /// <summary>Handles a snapshot from a leader that is now complete and durable on this node.</summary>
    /// <param name="snapshot">The snapshot.</param>
    /// <param name="membership">The configuration in effect at the snapshot's last entry, or null if the snapshot has none.</param>
    /// <param name="now">The time at which the snapshot became durable.</param>
    /// <param name="lacksData">Whether it is a witness's snapshot, which has no data.</param>
    /// <returns>
    /// True if the caller must replace its state with the snapshot's. False if applying the log produces, or has produced, the same state, or if the snapshot
    /// is rejected.
    /// </returns>
    public bool OnSnapshotReceived(SnapshotId snapshot, Membership? membership, TimeSpan now, bool lacksData = false)
    {
        _state.AdvanceTo(now);
        LogPosition last = snapshot.Last;
        bool isUnwanted = !BelongsToLog(snapshot) || (lacksData && IsLeader);
        NodeEvent? objection = isUnwanted ? null
            : lacksData && !MayLackData ? new WitnessEvent(WitnessStage.NotAgreed, Leader)
            : AppendRules.FindUnknownLevel(_state, membership?.Level ?? default);
        if (isUnwanted || objection is not null)
        {
            if (objection is not null) _state.Report(objection);
            Effects.Snapshots.Add(new SnapshotRequest.Remove(snapshot));
            return false;
        }

        Effects.Snapshots.Add(new SnapshotRequest.Keep(snapshot));
        LacksData |= lacksData;

        // There is one snapshot file per position. So if two snapshots end at the same position, only the later one can be sent.
        if (last.Index >= Snapshot.Last.Index) _state.SetSnapshot(snapshot, isCheckpoint: false);
        bool restarts = last.Index > CommitIndex && !Log.Contains(last);
        bool replaces = restarts || (RepairsState(last) && !lacksData);
        if (restarts) RestartLog(last, membership ?? Membership);
        else _state.Commitment.Follow(last.Index);
        if (Role == Role.Leader || Leader.IsNone) return replaces;
        OnMatched(last.Index);
        EndRecoveryIfDone();
        Acknowledge(Leader, last);
        return replaces;
    }

    /// <summary>
    /// Called after <see cref="OnSnapshotReceived"/> if the disk has stored the state as a checkpoint, instead of the bytes that were received.
    /// </summary>
    internal void OnKeptAsCheckpoint(SnapshotId received, SnapshotId checkpoint)
    {
        if (Snapshot == received) _state.SetSnapshot(checkpoint, isCheckpoint: true);
    }

    /// <summary>Whether a snapshot replaces a corrupted state, and so is needed even if the log has already reached it (K6).</summary>
    private bool RepairsState(LogPosition last) => Resources.IsStateCorrupted && !IsLeader && last.Index >= CommitIndex;

    /// <summary>
    /// Called when a witness's snapshot, which has no data, has been discarded because this node did not consider itself a witness. If this node has
    /// since learned that it is one, nothing is reported, and the leader sends the snapshot again.
    /// </summary>
    internal void OnSnapshotNotAgreed(SnapshotId snapshot, TimeSpan now)
    {
        _state.AdvanceTo(now);
        if (BelongsToLog(snapshot) && !IsLeader && !MayLackData) ReportOmittedData(Leader);
    }

    /// <summary>
    /// Whether a received snapshot belongs to this log: its last entry is committed on this node, or the leader of the current term has sent it. A snapshot
    /// that was still being verified when its term ended may hold entries that an accepted data loss has since given up.
    /// </summary>
    internal bool BelongsToLog(SnapshotId snapshot)
    {
        if (snapshot.Last.Index > CommitIndex) return _incoming.IsFrom(Term, snapshot);
        return snapshot.Last.Index < Log.Base.Index || Log.Contains(snapshot.Last);
    }

    /// <summary>
    /// Discards the whole log and restarts it after a snapshot, because the log conflicts with the snapshot or ends before it. Each discarded entry is either
    /// uncommitted or covered by the snapshot (BUGS S1). The snapshot is durable, so everything up to its end counts as durable, whichever writes are still
    /// pending.
    /// </summary>
    private void RestartLog(LogPosition last, Membership membership)
    {
        Invariant.Holds(Role != Role.Leader, "a leader has every committed entry (LC)", last, Log.Last);
        Log.Restart(last);
        Effects.Persist.Truncate(1);
        _compaction.OnTruncated();
        Effects.Persist.RestartsAfter = last.Index;
        Tickets.Restart(last.Index);
        _state.Commitment.Restart(last.Index);
        _state.Memberships.Restart(last.Index, membership);
        OnMembershipChanged();
    }
}
