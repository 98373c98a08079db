using DEngine.Core.Members;
using DEngine.Protocol.Primitives;

namespace DEngine.Core.Replication;

/// <summary>The timing of one kind of message, appends or confirmation rounds, to one follower.</summary>
internal sealed class PeerPace
{
    public AckLag Lag { get; } = new();

    /// <summary>The time until which the next message may be held, if the follower is a spare.</summary>
    public TimeSpan GathersUntil { get; set; } = TimeSpan.MinValue;

    /// <summary>Whether a message is being held now.</summary>
    public bool IsHeld { get; set; }
}

/// <summary>
/// Delays appends, or the confirmation rounds for reads, to a spare follower: one that nothing waits for, because a quorum of other nodes is faster. However
/// small a message is, it costs the follower wake-ups, and an append also costs an fsync. A spare gets at most one message per interval, so the first message
/// after a pause still goes to all followers immediately. If a member of the faster quorum is late, no follower is a spare.
/// </summary>
/// <param name="self">The leader.</param>
/// <param name="peers">The leader's followers.</param>
/// <param name="interval">The longest time that a message is held. If it is zero, none is held.</param>
/// <param name="paceOf">Selects a follower's timing for this kind of message.</param>
/// <param name="ownLag">The latency of the leader's own acknowledgment, or null if that takes no time.</param>
internal sealed class SpareFollowers(NodeId self, ProgressTracker peers, TimeSpan interval, Func<PeerProgress, PeerPace> paceOf, AckLag? ownLag)
{
    /// <summary>
    /// The factor by which the leader's own latency is discounted. The leader writes its log anyway, so it takes a follower's place in the quorum even if it is
    /// slightly slower.
    /// </summary>
    private const double OwnLagShare = 2.0 / 3;

    /// <summary>When the first held message is due, or null if none is held.</summary>
    public TimeSpan? Deadline
    {
        get
        {
            TimeSpan? first = null;
            foreach (PeerProgress peer in peers.Peers)
            {
                if (paceOf(peer) is { IsHeld: true } pace && !(first < pace.GathersUntil)) first = pace.GathersUntil;
            }

            return first;
        }
    }

    /// <summary>Records that a follower has been sent everything that was pending, which starts its next interval.</summary>
    public void OnSent(PeerProgress peer, TimeSpan now) => paceOf(peer).GathersUntil = now + interval;

    /// <summary>
    /// Holds a follower's message for this pass, or returns false if it must be sent now. Call it in each pass until the message is sent or no longer needed.
    /// </summary>
    public bool TryHold(PeerProgress peer, Membership membership, TimeSpan now)
    {
        PeerPace pace = paceOf(peer);
        return pace.IsHeld = now < pace.GathersUntil && QuorumLag(membership, without: peer.Id, now) < pace.Lag.At(now);
    }

    private TimeSpan QuorumLag(Membership membership, NodeId without, TimeSpan now) => new(-membership.ReachedByQuorum(
        (Spares: this, Without: without, Now: now),
        static (state, voter) => -(voter == state.Without ? TimeSpan.MaxValue : state.Spares.LagOf(voter, state.Now)).Ticks));

    private TimeSpan LagOf(NodeId voter, TimeSpan now)
    {
        if (voter == self) return (ownLag?.At(now) ?? TimeSpan.Zero) is var own && own < TimeSpan.MaxValue ? own * OwnLagShare : own;
        return peers.Find(voter) is { Counts: true, IsWitness: false, State: ReplicationState.Replicate } peer ? paceOf(peer).Lag.At(now) : TimeSpan.MaxValue;
    }
}
