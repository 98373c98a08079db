using DEngine.Protocol.Primitives;

namespace DEngine.Core.Reads;

/// <summary>
/// The period in which a leader may serve reads without contacting its followers (thesis §6.4.1). It relies on followers not voting for another node soon after
/// they have heard from the leader (R3). TimeoutNow starts an election that bypasses this rule, so a leader that has sent it has no lease for the rest of its
/// term (R4).
/// </summary>
internal sealed class LeaderLease
{
    private long _roundMin;

    /// <summary>When the lease expires according to the confirmations so far, or null if there is no lease.</summary>
    public TimeSpan? Until { get; private set; }

    /// <summary>Whether the leader has given up its lease for the rest of the term (R4).</summary>
    public bool IsForfeited { get; private set; }

    /// <summary>Extends the lease after a quorum has confirmed a round. A delayed confirmation never shortens it.</summary>
    /// <param name="round">The confirmed round.</param>
    /// <param name="until">
    /// The new expiry time. It must be measured from the start of the round, not from the arrival of the responses, because each follower's protection begins
    /// at some time between the two.
    /// </param>
    public void Renew(long round, TimeSpan until)
    {
        if (round < _roundMin || IsForfeited) return;
        if (Until is null || until > Until) Until = until;
    }

    /// <summary>
    /// Ends the lease because the voters have changed. A confirmation by a quorum of the old voters does not bind a quorum of the new ones (R3).
    /// </summary>
    /// <param name="roundMin">The first round in which the new voters take part. Earlier rounds no longer renew the lease.</param>
    public void Revoke(long roundMin)
    {
        Invariant.Holds(roundMin >= _roundMin, "round numbers never decrease", roundMin, _roundMin);
        Until = null;
        _roundMin = roundMin;
    }

    /// <summary>
    /// Gives up the lease for the rest of the term, because the leader is sending TimeoutNow. The resulting election bypasses the protection that the lease
    /// relies on, and it can start at any later time, because a copy of the message may be delayed (R4).
    /// </summary>
    public void Forfeit()
    {
        IsForfeited = true;
        Until = null;
    }

    /// <summary>Called at the end of every pass.</summary>
    public void CheckInvariants() => Invariant.Holds(!IsForfeited || Until is null, "a forfeited lease is never renewed (R4)", IsForfeited, Until);
}
