using DEngine.Core.Elections;
using DEngine.Core.Reads;
using DEngine.Core.Replication;
using DEngine.Protocol.Identity;
using DEngine.Protocol.Messages;
using DEngine.Protocol.Primitives;

namespace DEngine.Core.Raft;

/// <summary>Reads that need no log entry: ReadIndex (paper §8, thesis §6.4) and leases (thesis §6.4.1).</summary>
public sealed partial class RaftNode
{
    /// <summary>So many times in a heartbeat interval a round may be started beside one that is not confirmed yet.</summary>
    private const int RoundsPerHeartbeatMax = 8;

    private readonly ConfirmationRounds _rounds;
    private readonly LeaderLease _lease = new();
    private readonly Tenure _tenure = new();
    private readonly ReadQueue _reads = new();

    /// <summary>When this leader's lease ends, as of the last confirmation; null without one.</summary>
    public TimeSpan? LeaseUntil => _lease.Until;

    /// <summary>The confirmation round that was started last; numbers go on over terms.</summary>
    public long Round => _rounds.Last;

    /// <summary>The latest round of this leader that a quorum has confirmed.</summary>
    public long ConfirmedRound => _progress.ConfirmedByQuorum(Membership, own: Round);

    /// <summary>This leader has tried to hand over, so it has no lease for the rest of its term (R4).</summary>
    public bool HasForfeitedLease => _lease.IsForfeited;

    /// <summary>When <see cref="TryTakeRead"/> or <see cref="TryTakeExpiredRead"/> next has something to give; null when no read waits.</summary>
    internal TimeSpan? NextReadDeadline => _reads.NextDeadline;

    /// <summary>
    /// Asks from which index on linearizable reads may be served. The answer comes by <see cref="TryTakeRead"/>; all reads asked for before a confirmation
    /// round starts share it.
    /// </summary>
    /// <param name="batch">Given back with the answer.</param>
    /// <param name="deadline">When <see cref="TryTakeExpiredRead"/> gives it back without one.</param>
    /// <param name="now">The instant of the request.</param>
    /// <returns>False when this node does not lead; nothing will come back then.</returns>
    internal bool RequestRead(in ReadBatch batch, TimeSpan deadline, TimeSpan now)
    {
        AdvanceTo(now);
        if (Role != Role.Leader) return false;
        _reads.Add(batch, deadline);
        return true;
    }

    /// <summary>Takes the next reads whose fate is known. They may be served once <paramref name="index"/> is applied; -1: leadership was lost first.</summary>
    internal bool TryTakeRead(out ReadBatch batch, out long index) => _reads.TryTake(out batch, out index);

    /// <summary>Takes the next reads that have expired.</summary>
    internal bool TryTakeExpiredRead(TimeSpan now, out ReadBatch batch) => _reads.TryTakeExpired(now, out batch);

    /// <summary>
    /// Whether a read may be served now by lease, once <paramref name="index"/> is applied. Check first, read the value after.
    /// </summary>
    public bool TryLeaseRead(TimeSpan now, out long index)
    {
        AdvanceTo(now);
        index = CommitIndex;
        return HoldsLeaseAt(_now);
    }

    /// <summary>A follower's request to its leader for the reads that have arrived so far. It endorses that leader if this node's vote counts (R9).</summary>
    internal ReadIndexRequest NewReadRequest(ulong id, ReadConsistency consistency)
    {
        Invariant.Holds(Role == Role.Follower && !Leader.IsNone, "a follower asks the leader of its own term (R9)", Role, Leader);
        bool isUnderstood = _options.KnowsEndorsements && SaidBy(Leader).TakesEndorsements;
        return new ReadIndexRequest(id, consistency) { Endorsement = isUnderstood && Counts && IsMember ? new Endorsement(Term, Identity) : null };
    }

    /// <summary>
    /// Whether a follower's reads may be served once <paramref name="index"/> is applied, without a round (R9). The follower was in this term after they had
    /// arrived, and this leader still is. If the two are a majority, no later leader had been elected by then. That rests on no clock.
    /// </summary>
    /// <remarks>The endorsement may be of any age, so it proves nothing about another read, the lease or the tenure.</remarks>
    internal bool TryEndorsedRead(NodeId from, in ReadIndexRequest request, out long index)
    {
        index = CommitIndex;
        if (!_options.KnowsEndorsements || request.Endorsement is not { } word) return false;
        if (word.Term != Term || !HasCommittedInTerm) return false;
        bool counts = _progress.Find(from) is { Counts: true } peer && peer.Identity == word.Directory && !IsOutdated(from);
        return counts && _progress.IsQuorumWith(from, Membership);
    }

    /// <summary>Until when no other node has a <see cref="Tenure"/>, whatever happens; null: this node has none now.</summary>
    public TimeSpan? TenureUntil(TimeSpan now)
    {
        if (!HasCommittedInTerm) return null;
        if (MembershipIndex > CommitIndex) return _tenure.Until(now);
        if (IsAlone) _tenure.Renew(now, ShortestProtection);
        else if (_rounds.TryGetStart(ConfirmedRound, out TimeSpan confirmedAt)) _tenure.Renew(confirmedAt, ShortestProtection);
        return _tenure.Until(now);
    }

    /// <summary>Whether a read may be served by lease at an instant, as far as is known now. Changes nothing.</summary>
    public bool HoldsLeaseAt(TimeSpan instant)
    {
        if (Role != Role.Leader || !HasCommittedInTerm || _transfer.IsUnderWay) return false;
        return IsAlone || (_lease.Until is { } until && instant < until);
    }

    /// <summary>
    /// Whether the entries up to an index, which this node has applied, are known to be in the log of this term's leader. After a restart, or an accepted loss,
    /// a node may have applied what was given up, and not know it yet (Y6): an index that the leader has confirmed says nothing of this node's state then.
    /// </summary>
    internal bool IsLeaders(long appliedIndex) => Role == Role.Leader || AgreedIndex >= appliedIndex;

    /// <summary>
    /// Gives the reads that have gathered a round of their own. A read waits for a round that starts after it was asked for: an answer that was already
    /// under way proves nothing about now (R1, BUGS R1). It also waits until an entry of this term is committed (R2, BUGS R2). While a young round is under
    /// way, reads gather behind it: otherwise every pass with a read would ask all peers, and no confirmation would be of a round that is still remembered.
    /// </summary>
    private void StartRoundForNewReads()
    {
        if (_reads.HasNew && (_rounds.IsStarting || IsAlone || _now >= NextRoundAt)) GiveRoundToNewReads();
        foreach (PeerProgress peer in Peers)
        {
            // A spare is told a round late, if at all. Its answer proves all the same that it followed after the round began.
            if (peer.Rounds.IsHeld && ConfirmedRound < Round) OfferRound(peer);
            else peer.Rounds.IsHeld = false;
        }
    }

    private void OfferRound(PeerProgress peer)
    {
        if (!MayBeSpare(peer) || !_roundSpares.Holds(peer, Membership, _now)) SendHeartbeat(peer, Round);
    }

    /// <summary>From when on a round for reads may be started; the messages of one that starts in this pass have not left yet.</summary>
    private TimeSpan NextRoundAt =>
        ConfirmedRound >= Round ? TimeSpan.Zero : _rounds.LastStartedAt + (_options.HeartbeatInterval / RoundsPerHeartbeatMax);

    private void GiveRoundToNewReads()
    {
        if (!IsAlone && !_rounds.IsStarting)
        {
            _ = _rounds.Start(_now);
            foreach (PeerProgress peer in Peers) OfferRound(peer);
        }

        _reads.Join(Round);
        ConfirmReads();
    }

    private void OnRoundConfirmed()
    {
        long confirmed = ConfirmedRound;
        if (_rounds.TryGetStart(confirmed, out TimeSpan startedAt)) _lease.Renew(confirmed, startedAt + LeaseDuration);
        ConfirmReads();
    }

    /// <summary>
    /// The configured duration, or what the shortest protection among the members allows: their election timeouts may differ, as while a configuration is being
    /// changed (R3).
    /// </summary>
    private TimeSpan LeaseDuration =>
        RaftOptions.LeaseUnder(ShortestProtection) is var allowed && allowed < _options.LeaseDuration ? allowed : _options.LeaseDuration;

    private TimeSpan ShortestProtection
    {
        get
        {
            uint shortest = uint.MaxValue;
            foreach (PeerProgress peer in Peers)
            {
                ref readonly DirectoryStamp said = ref _gate.StampOf(peer.Id);
                if (!said.Directory.IsNone) shortest = Math.Min(shortest, said.ProtectsMs);
            }

            return TimeSpan.FromMilliseconds(shortest) is var others && others < _options.ElectionTimeoutMin ? others : _options.ElectionTimeoutMin;
        }
    }

    private void ConfirmReads()
    {
        if (HasCommittedInTerm) _reads.Confirm(ConfirmedRound, CommitIndex);
    }
}
