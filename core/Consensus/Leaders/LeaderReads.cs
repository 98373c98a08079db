using DEngine.Core.Elections;
using DEngine.Core.Raft;
using DEngine.Core.Reads;
using DEngine.Core.Replication;
using DEngine.Protocol.Identity;
using DEngine.Protocol.Messages;
using DEngine.Protocol.Primitives;

namespace DEngine.Core.Leaders;

/// <summary>
/// Proves that a node still leads, so that it can serve reads without a log entry. The proof is a confirmation round (ReadIndex, thesis §6.4), a lease (thesis
/// §6.4.1) or an endorsement, which is a follower's statement in its read request that it is still in the leader's term (R9). The rounds also renew
/// the <see cref="Tenure"/>, the period in which no other node can be doing leader-only work.
/// </summary>
internal sealed class LeaderReads(RaftState state, LeaderLog log, ProgressTracker followers, Replicator replicator, LeadershipTransfer transfer)
{
    /// <summary>While a round is unconfirmed, at most this many further rounds start per heartbeat interval.</summary>
    private const int RoundsPerHeartbeatMax = 8;

    private readonly LeaderLease _lease = new();
    private readonly Tenure _tenure = new(state.Now, state.Options.ElectionTimeoutMin);

    /// <inheritdoc cref="LeaderLease.Until"/>
    public TimeSpan? LeaseUntil => _lease.Until;

    /// <inheritdoc cref="LeaderLease.IsForfeited"/>
    public bool HasForfeitedLease => _lease.IsForfeited;

    /// <summary>When the round for the waiting reads may start, or null if none is waiting.</summary>
    public TimeSpan? NextDeadline => state.Reads.HasNew ? NextRoundAt : null;

    /// <inheritdoc cref="Tenure.RenewalInterval"/>
    public TimeSpan? TenureRenewalInterval => Tenure.RenewalInterval(ShortestElectionTimeout, state.Options.HeartbeatInterval);

    private long Round => state.Rounds.Last;

    private long ConfirmedRound => followers.ConfirmedByQuorum(state.Membership, own: Round);

    private TimeSpan NextRoundAt =>
        ConfirmedRound >= Round ? TimeSpan.Zero : state.Rounds.LastStartedAt + (state.Options.HeartbeatInterval / RoundsPerHeartbeatMax);

    /// <summary>
    /// The configured duration, limited by the shortest election timeout of any member. Timeouts differ while a setting is being rolled out (R3).
    /// </summary>
    private TimeSpan LeaseDuration =>
        RaftOptions.LeaseUnder(ShortestElectionTimeout) is var allowed && allowed < state.Options.LeaseDuration ? allowed : state.Options.LeaseDuration;

    private TimeSpan ShortestElectionTimeout
    {
        get
        {
            uint shortestMs = uint.MaxValue;
            foreach (PeerProgress follower in followers.Peers)
            {
                ref readonly DirectoryStamp stamp = ref state.Gate.StampOf(follower.Id);
                if (!stamp.Directory.IsNone) shortestMs = Math.Min(shortestMs, stamp.ProtectsMs);
            }

            TimeSpan own = state.Options.ElectionTimeoutMin;
            return TimeSpan.FromMilliseconds(shortestMs) is var others && others < own ? others : own;
        }
    }

    /// <inheritdoc cref="RaftNode.HoldsLeaseAt"/>
    public bool HoldsLeaseAt(TimeSpan instant)
    {
        if (!log.MayServeReads || transfer.IsInProgress) return false;
        return state.IsAlone || (_lease.Until is { } until && instant < until);
    }

    /// <summary>
    /// Whether a follower's reads may be served at the commit index without a round (R9). The follower was in this term after the reads had arrived, and the
    /// leader still is. If the two are a quorum, no later leader had been elected by then. That argument needs no clock.
    /// </summary>
    /// <remarks>An endorsement can be of any age, so it proves nothing about another read, the lease or the tenure.</remarks>
    public bool IsEndorsed(NodeId from, in ReadIndexRequest request)
    {
        if (request.Endorsement is not { } endorsement) return false;
        if (endorsement.Term != log.Term || !log.MayServeReads) return false;
        bool counts = followers.Find(from) is { Counts: true } follower && follower.Identity == endorsement.Directory && !state.IsOutdated(from);
        return counts && followers.IsQuorumWith(from, state.Membership);
    }

    /// <summary>Renews the tenure from the latest confirmed round. Returns when it ends, or null if the leader has no tenure now.</summary>
    public TimeSpan? RenewTenure(TimeSpan now)
    {
        if (!log.MayServeReads) return null;
        if (state.MembershipIndex > state.CommitIndex) return _tenure.Until(now);
        if (state.IsAlone) _tenure.Renew(now, ShortestElectionTimeout);
        else if (state.Rounds.TryGetStart(ConfirmedRound, out TimeSpan confirmedAt)) _tenure.Renew(confirmedAt, ShortestElectionTimeout);
        return _tenure.Until(now);
    }

    /// <summary>
    /// Starts one round for all reads that have arrived. A read needs a round that starts after it has arrived, because a response that was already in transit
    /// proves nothing about the present (R1, BUGS R1). While a recent round is unconfirmed, new reads wait. Otherwise every pass with a read would contact all
    /// followers, and rounds would be forgotten before they are confirmed.
    /// </summary>
    public void StartRoundForNewReads()
    {
        if (state.Reads.HasNew && (state.Rounds.IsStarting || state.IsAlone || state.Now >= NextRoundAt)) AssignRoundToNewReads();
        foreach (PeerProgress follower in followers.Peers)
        {
            // A spare follower, which the quorum does not need because others are faster, is sent a round late, if at all. Its response still proves
            // that it followed this leader after the round had started.
            if (follower.Rounds.IsHeld && ConfirmedRound < Round) replicator.SendOrHoldRound(follower);
            else follower.Rounds.IsHeld = false;
        }
    }

    /// <summary>Called when a follower has confirmed a new round, which may complete a quorum.</summary>
    public void OnRoundConfirmed()
    {
        long confirmed = ConfirmedRound;
        if (state.Rounds.TryGetStart(confirmed, out TimeSpan startedAt)) _lease.Renew(confirmed, startedAt + LeaseDuration);
        Confirm();
    }

    /// <summary>Gives the reads of confirmed rounds their index. They also wait until an entry of this term is committed (R2, BUGS R2).</summary>
    public void Confirm()
    {
        if (log.MayServeReads) state.Reads.Confirm(ConfirmedRound, state.CommitIndex);
    }

    /// <summary>Ends the lease because the quorums have changed. Only a round that starts after the change can renew it (R3).</summary>
    public void RevokeLease() => _lease.Revoke(roundMin: Round + 1);

    /// <inheritdoc cref="LeaderLease.Forfeit"/>
    public void ForfeitLease() => _lease.Forfeit();

    public void CheckInvariants() => _lease.CheckInvariants();

    private void AssignRoundToNewReads()
    {
        if (!state.IsAlone && !state.Rounds.IsStarting)
        {
            _ = state.Rounds.Start(state.Now);
            foreach (PeerProgress follower in followers.Peers) replicator.SendOrHoldRound(follower);
        }

        state.Reads.Join(Round);
        Confirm();
    }
}
