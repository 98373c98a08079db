using DEngine.Core.Log;
using DEngine.Core.Raft;
using DEngine.Protocol.Identity;
using DEngine.Protocol.Log;
using DEngine.Protocol.Messages;
using DEngine.Protocol.Primitives;

namespace DEngine.Core.Replication;

/// <summary>A summary of how a leader sends to one follower.</summary>
internal enum ReplicationState : byte
{
    /// <summary>At most one append is sent at a time, to find where the logs match. This also covers the wait for a snapshot that is not ready yet.</summary>
    Probe = 0,

    /// <summary>The logs match up to <see cref="PeerProgress.Match"/>, and appends are pipelined within the in-flight window.</summary>
    Replicate = 1,

    /// <summary>A snapshot is in transit: see <see cref="PeerProgress.Transfer"/>.</summary>
    Snapshot = 2,
}

/// <summary>
/// What a leader knows about one other member: the paper's matchIndex and nextIndex, its stage, and whether its acknowledgments count.
/// Invariant: 0 &lt;= <see cref="Match"/> &lt; <see cref="Next"/> &lt;= the leader's last index + 1.
/// </summary>
internal sealed class PeerProgress(NodeId id, RaftOptions options)
{
    private long _probedNext;

    /// <summary>
    /// The leader's progress in generating a snapshot from its live state (an offer) for this follower: the step count of the current offer, and a
    /// counter that rises with the progress of any offer.
    /// </summary>
    private (long Current, long All) _offerSteps;

    /// <summary>No repair starts before this time, because the last one has stalled.</summary>
    private TimeSpan _nextRepairAt;

    public NodeId Id { get; } = id;

    /// <summary>Whether the follower is a witness, which is sent entries without their data.</summary>
    public bool IsWitness { get; set; }

    /// <summary>The match index: the highest index up to which the follower is known to have stored the leader's log.</summary>
    public long Match { get; private set; }

    /// <summary>The index of the next entry to send.</summary>
    public long Next { get; private set; }

    /// <summary>The match index for the commit rule. It is 0 while <see cref="Counts"/> is false.</summary>
    public long CountedMatch => Counts ? Match : 0;

    /// <summary>Whether the follower counts toward a quorum. It does not while it is recovering, abandoned or replaced.</summary>
    public bool Counts => Recovery is null && !IsReplaced && !IsAbandoned;

    /// <summary>Whether the follower holds entries that the cluster has given up. It then gets only heartbeats (Y6, Y7).</summary>
    public bool IsAbandoned => AbandonedAt is not null;

    /// <summary>When the follower was last found to be abandoned, or null if it is not.</summary>
    public TimeSpan? AbandonedAt { get; set; }

    /// <summary>The follower's data directory, or none if it is not known yet.</summary>
    public NodeIdentity Identity { get; private set; }

    /// <summary>The data directory that the configuration names for the follower, or none.</summary>
    public NodeIdentity KnownAs { get; set; }

    /// <summary>Whether the follower runs on a data directory other than the member's. It gets only heartbeats until a change admits that one.</summary>
    public bool IsReplaced { get; private set; }

    /// <summary>
    /// The round in which <see cref="IsReplaced"/> became true. Only a response to a later round shows that the member's own directory is back.
    /// </summary>
    public long ReplacedInRound { get; private set; }

    /// <summary>
    /// Acknowledgments up to this confirmation round are ignored, because they may predate a copy of the data directory (see <see cref="OnForked"/>).
    /// It is -1 if none are ignored.
    /// </summary>
    public long ForkedInRound { get; private set; } = -1;

    /// <summary>The first round whose response is certainly from this member, and not from an earlier one with the same id.</summary>
    public long FirstRound { get; init; }

    /// <summary>The index of the configuration that removed the follower, or 0 if it is a member.</summary>
    public long LeavesAt { get; set; }

    /// <summary>The follower's recovery from a loss of acknowledged entries, or null if none is known.</summary>
    public PeerRecovery? Recovery { get; private set; }

    /// <summary>A summary of the follower's stage.</summary>
    public ReplicationState State => Stage.IsPipelining() ? ReplicationState.Replicate : Transfer is null ? ReplicationState.Probe : ReplicationState.Snapshot;

    /// <summary>The pipelined appends that have not been acknowledged.</summary>
    public InflightWindow Inflight { get; } = new(options.InflightMessagesMax, options.InflightBytesMax);

    /// <summary>When the outstanding probe was sent, or null if there is none.</summary>
    public TimeSpan? ProbeSentAt { get; private set; }

    /// <summary>The snapshot in transit to the follower, or null.</summary>
    public SnapshotTransfer? Transfer => Delivery?.Transfer;

    /// <summary>When the follower last responded, for check-quorum. It starts at the time of the election.</summary>
    public TimeSpan LastContact { get; set; }

    /// <summary>When the follower last sent anything to this leader, or null if it has not.</summary>
    public TimeSpan? HeardAt { get; set; }

    /// <summary>The round-trip time of the last heartbeat that the follower responded to, or null.</summary>
    public TimeSpan? RoundTrip { get; set; }

    /// <summary>Whether the next probe asks about the same position as the last one.</summary>
    public bool IsProbeRepeated => Stage.IsProbing() && _probedNext == Next;

    /// <summary>The latest round that the follower has confirmed.</summary>
    public long ConfirmedRound { get; set; }

    /// <summary>The highest commit index that has been sent to the follower.</summary>
    public long CommitSent { get; set; }

    /// <summary>Changed only by <see cref="Enter"/>.</summary>
    internal PeerStage Stage { get; private set; }

    /// <summary>Exists exactly in the stages that need a snapshot.</summary>
    internal SnapshotDelivery? Delivery { get; private set; }

    internal bool IsUnderRepair => Delivery is { Reason: SnapshotReason.Repair };

    internal StallTimer Stall { get; } = new(options.ElectionTimeoutMax);

    /// <summary>A number that rises while the leader prepares a snapshot for the follower, and while the follower receives and installs it.</summary>
    internal long SnapshotProgress => _offerSteps.All + (Transfer?.Progress ?? 0);

    /// <summary>The entries and the snapshot that the leader has to keep, so that the follower does not have to start catching up again.</summary>
    internal SyncPin Pin
    {
        get
        {
            if (Transfer is null && !Stage.IsCatchingUp()) return SyncPin.None;
            bool hasNeverResponded = !Stall.Last.IsResponding && Transfer is { Confirmed: 0 };
            return new SyncPin(Transfer?.Snapshot.Last.Index ?? Stall.Last.Match, IsAdvancing: !Stall.HasExpired && !hasNeverResponded);
        }
    }

    /// <summary>Until this time, the follower's own clients may be waiting for commits, so it is told of each one immediately.</summary>
    internal TimeSpan HasClientsUntil { get; set; }

    internal PeerPace Appends { get; } = new();

    internal PeerPace Rounds { get; } = new();

    /// <summary>How many bytes of entries the follower has recently acknowledged.</summary>
    internal RecentBytes AcceptedBytes { get; } = new();

    /// <summary>The block of the backlog that was last read for the follower.</summary>
    internal RaftLog? Block { get; set; }

    internal bool IsReadingBlock { get; set; }

    /// <summary>Forgets the follower's progress, and starts to probe at <paramref name="next"/>.</summary>
    public void Reset(long next, TimeSpan now)
    {
        (Match, Next, CommitSent, Block) = (0, next, 0, null);
        (LastContact, ConfirmedRound, ForkedInRound) = (now, 0, -1);
        (Recovery, AbandonedAt) = (null, null);
        Enter(PeerStage.Probing);
    }

    /// <summary>Records the data directory from which the member responds.</summary>
    public void Identify(NodeIdentity identity)
    {
        if (!identity.IsNone) Identity = identity;
        IsReplaced = false;
    }

    /// <summary>
    /// Records that another data directory responds with the member's id. A snapshot in transit is given up (S4). The member's acknowledgments no longer count,
    /// because its own directory may return corrupted or as an older copy.
    /// </summary>
    /// <param name="next">The index at which to start probing.</param>
    /// <param name="round">The latest round that has been started.</param>
    public void BecomeReplaced(long next, long round)
    {
        OnForked(next, round);
        (IsReplaced, ReplacedInRound, Next) = (true, round, next);
        Enter(PeerStage.Probing);
    }

    /// <summary>
    /// Records that the follower has restarted. The leader finds the match index again, so that a follower whose disk has lost acknowledged writes is repaired
    /// too. A snapshot transfer continues, because the follower can resume it.
    /// </summary>
    public void BeginLife(long next)
    {
        (Match, CommitSent, AbandonedAt) = (0, 0, null);
        if (Transfer is not null) return;
        Next = next;
        if (!IsUnderRepair) Probe();
    }

    /// <summary>
    /// Records that the follower's data directory has been copied, or restored from an older copy. Its acknowledged entries may be gone, and only
    /// acknowledgments from a round after <paramref name="round"/> are certainly newer than that.
    /// </summary>
    public void OnForked(long next, long round)
    {
        BeginLife(next);
        ForkedInRound = round;
    }

    /// <summary>Records that the follower may have lost entries that it acknowledged before a restart.</summary>
    public void BeginRecovery(PeerRecovery recovery, long next, TimeSpan now)
    {
        Invariant.Holds(recovery.Id != Recovery?.Id, "a recovery begins once", recovery, Recovery);
        (long round, long forked) = (ConfirmedRound, ForkedInRound);
        Reset(next, now);
        (ConfirmedRound, ForkedInRound) = (round, forked);
        Recovery = recovery;
    }

    /// <summary>Records that the follower again has every entry that it may have acknowledged.</summary>
    public void EndRecovery() => Recovery = null;

    /// <summary>
    /// Returns whether an acknowledgment comes from the follower's current incarnation, and ends its recovery if the acknowledgment completes it.
    /// </summary>
    public bool Believes(in AppendAccepted response)
    {
        if (!IsCurrent(response)) return false;
        if (response.Recovery == 0) EndRecovery();
        return true;
    }

    /// <summary>Records an append that has been sent. <paramref name="lastIndex"/> is the index of its last entry.</summary>
    public void OnSent(long lastIndex, long bytes, TimeSpan now)
    {
        Invariant.Holds(lastIndex >= Next - 1, "a message does not end before the previous one ended", lastIndex, Next);
        if (Stage.IsProbing())
        {
            (ProbeSentAt, _probedNext) = (now, Next);
        }
        else if (lastIndex >= Next)
        {
            Inflight.Add(lastIndex, bytes);
            Next = lastIndex + 1;
        }
    }

    /// <summary>Records that the follower has stored the leader's log up to <paramref name="match"/>.</summary>
    /// <param name="match">The acknowledged index.</param>
    /// <param name="firstIndex">
    /// The oldest entry that the leader can send. A transfer ends when the log can continue, whichever snapshot did that (BUGS S15).
    /// </param>
    public void OnAccepted(long match, long firstIndex)
    {
        Match = Math.Max(Match, match);
        Next = Math.Max(Next, Match + 1);
        long inflightBytes = Inflight.Bytes;
        Inflight.FreeUpTo(match);
        AcceptedBytes.Add(inflightBytes - Inflight.Bytes);
        if (Stage.IsPipelining()) return;

        // A follower under repair has an intact log, so a delayed acknowledgment of entries must not end its transfer.
        bool lacksSnapshot = Stage.NeedsSnapshot() && (Next < firstIndex || (IsUnderRepair && (Transfer is null || match < Transfer.Snapshot.Last.Index)));
        if (lacksSnapshot) return;
        Next = Match + 1;
        Enter(Stage == PeerStage.Probing ? PeerStage.Replicating : PeerStage.CatchingUp);
    }

    /// <summary>
    /// Records that the follower has acknowledged entries up to an index that the leader has compacted. The leader cannot compare their terms with
    /// its own, so the match index does not advance. If it is probing, it moves the next index back to just after that index, so that the follower is
    /// sent a snapshot.
    /// </summary>
    public void OnClaim(long index)
    {
        Inflight.FreeUpTo(index);
        if (!Stage.IsProbing()) return;
        Next = Math.Min(Next, Math.Max(Match, index) + 1);
        ProbeSentAt = null;
    }

    /// <summary>
    /// Records that the follower lacks the entry at <paramref name="previousIndex"/>. Returns false for a delayed rejection, which is ignored (BUGS L8).
    /// </summary>
    /// <param name="previousIndex">The previous index of the rejected append.</param>
    /// <param name="agreeAt">The highest index at which the logs can still match. It may be before the leader's first entry.</param>
    public bool OnRejected(long previousIndex, long agreeAt)
    {
        if (previousIndex <= Match || Stage.NeedsSnapshot()) return false;
        if (Stage.IsProbing() && previousIndex != Next - 1) return false;
        Next = Math.Max(Match, Math.Min(agreeAt, previousIndex - 1)) + 1;
        Invariant.Holds(Next <= previousIndex, "a rejected position is not sent again", Next, previousIndex);
        Probe();
        return true;
    }

    /// <summary>Allows another probe if the last one has had no response for <paramref name="patience"/>.</summary>
    public void RetryProbe(TimeSpan now, TimeSpan patience)
    {
        if (ProbeSentAt is { } sentAt && now - sentAt >= patience) ProbeSentAt = null;
    }

    /// <summary>Starts to send a snapshot to the follower.</summary>
    public void BeginTransfer(SnapshotId snapshot, ReadOnlyMemory<byte> inMemory = default)
    {
        if (!Stage.NeedsSnapshot()) AwaitSnapshot();
        BeginTransfer(new SnapshotTransfer(snapshot) { InMemory = inMemory });
    }

    /// <summary>Called at the end of every pass of a leader.</summary>
    public void CheckInvariants(long lastIndex)
    {
        Invariant.Holds(0 <= Match && Match < Next, "a peer's match index is non-negative and below its next index", Match, Next);
        Invariant.Holds(Next <= lastIndex + 1, "a peer's next index is at most one past the leader's last index", Next, lastIndex);
        Invariant.Holds(Stage.IsPipelining() || Inflight.Count == 0, "appends are in flight only in a pipelining stage", Stage, Inflight.Count);
        Invariant.Holds(Stage.IsProbing() || ProbeSentAt is null, "a probe is outstanding only in a probing stage", Stage, ProbeSentAt);
        Invariant.Holds(Stage.NeedsSnapshot() == Delivery is not null, "a follower has a delivery if and only if it needs a snapshot", Stage, Delivery);
        bool isInTransit = Stage is PeerStage.ReceivingSnapshot or PeerStage.InstallingSnapshot;
        Invariant.Holds(isInTransit == Transfer is not null, "a transfer exists exactly while a snapshot is being received or installed", Stage, Transfer);
    }

    /// <summary>Updates <see cref="Stall"/>. Called in every pass, before the leader sends to the follower.</summary>
    internal void TrackProgress(bool isResponding, long stateBytes, TimeSpan now)
    {
        bool waitsForLeader = Transfer is { IsAsking: false, WaitsForPeer: false };
        Stall.Update(new StallTimer.Sample(now, Match, SnapshotProgress, isResponding, stateBytes), waitsForLeader, isStrict: IsUnderRepair);
        Delivery?.OnPass();
    }

    /// <summary>The leader has compacted the follower's next entry, or has dropped the snapshot in transit and has no other yet.</summary>
    internal void AwaitSnapshot()
    {
        Delivery ??= new SnapshotDelivery(SnapshotReason.LogCompacted, neededIndex: 0, Stall);
        Delivery.DropTransfer();
        Enter(PeerStage.AwaitingSnapshot);
    }

    /// <summary>Starts a <see cref="SnapshotReason.Repair"/>. Does nothing during a repair, or soon after one has stalled.</summary>
    internal void BeginRepair(long commitIndex, TimeSpan now)
    {
        Invariant.Holds(Transfer is null && commitIndex > 0, "a repair starts with a positive commit index and no transfer (K6)", Stage, commitIndex);
        if (IsUnderRepair || now < _nextRepairAt) return;
        Delivery = new SnapshotDelivery(SnapshotReason.Repair, commitIndex, Stall);
        Enter(PeerStage.AwaitingSnapshot);
        Stall.Restart(SnapshotProgress);
    }

    /// <summary>Resumes sending entries. If the repair had stalled, for example on a full disk, the next attempt waits for as long as this one took.</summary>
    internal void GiveUpRepair(TimeSpan now)
    {
        Invariant.Holds(IsUnderRepair, "only a repair in progress is abandoned (K6)", Stage, Delivery);
        if (Stall.HasExpired) _nextRepairAt = now + Stall.Limit;
        Enter(PeerStage.Probing);
    }

    /// <summary>Records how many steps the leader has done on the offer that the follower waits for.</summary>
    internal void OnOfferSteps(long steps) => _offerSteps = (steps, _offerSteps.All + (steps > _offerSteps.Current ? 1 : 0));

    internal void BeginTransfer(SnapshotTransfer transfer)
    {
        Invariant.Holds(!transfer.Snapshot.IsNone, "a transfer starts with an existing snapshot (K2)", transfer.Snapshot, Next);
        Enter(PeerStage.ReceivingSnapshot);
        Delivery!.BeginTransfer(transfer);
    }

    /// <summary>Records how many bytes of the snapshot the follower has. That can be fewer than before, if it has lost or rejected them.</summary>
    internal void OnBytesConfirmed(long nextOffset, TimeSpan now)
    {
        Invariant.Holds(Transfer is not null, "bytes are confirmed only during a snapshot transfer", Stage, nextOffset);
        Transfer.OnProgress(nextOffset, now);
        Enter(Transfer.Confirmed < Transfer.Snapshot.Bytes ? PeerStage.ReceivingSnapshot : PeerStage.InstallingSnapshot);
    }

    /// <summary>
    /// Stops keeping the log for a follower that is catching up, once it has been sent every committed entry or has stalled. The log is never kept for a
    /// witness, which lags on purpose and whose snapshot costs almost nothing.
    /// </summary>
    internal void EndCatchUpIfDone(long commitIndex)
    {
        bool hasAll = Stage == PeerStage.CatchingUp && Next > commitIndex;
        if (Stage.IsCatchingUp() && (hasAll || IsWitness || Stall.HasExpired)) Enter(Stage.IsProbing() ? PeerStage.Probing : PeerStage.Replicating);
    }

    /// <summary>
    /// Whether an acknowledgment comes from the follower's current incarnation. One without a recovery id must reach the recovery's target. Otherwise it could
    /// be from before the loss, and would hide the lost entries.
    /// </summary>
    private bool IsCurrent(in AppendAccepted response)
    {
        if (Math.Abs(response.Round) <= ForkedInRound) return false;
        if (Recovery is not { } recovery) return response.Recovery == 0;
        return response.Recovery == 0 ? response.Match.Index >= recovery.Target.Index : response.Recovery == recovery.Id;
    }

    private void Probe() => Enter(Stage.IsCatchingUp() ? PeerStage.ProbingToCatchUp : PeerStage.Probing);

    /// <summary>Changes the stage, and discards the data that the new stage does not use.</summary>
    private void Enter(PeerStage next)
    {
        Invariant.Holds(next.MayFollow(Stage), "a follower's stage changes only by an allowed transition", Stage, next);
        if (!next.IsPipelining()) Inflight.Clear();
        if (!next.NeedsSnapshot()) Delivery = null;
        ProbeSentAt = null;

        // Each step of a snapshot delivery gets the full time limit, except during a repair, which keeps entries from the follower.
        bool isDeliveryStep = next != Stage && (next.NeedsSnapshot() || Stage.NeedsSnapshot());
        if (isDeliveryStep && Stall.Last.IsResponding && !IsUnderRepair) Stall.Restart();
        Stage = next;
    }
}
