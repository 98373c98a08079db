namespace DEngine.Core.Elections;

/// <summary>
/// The period in which a leader may do work that two nodes must never do concurrently (E5). When a quorum confirms a round, no later leader had been elected
/// when that round started. A tenure ends less than one election timeout after that start, and each new leader waits a full election timeout before its own
/// tenure begins. Unlike a lease, a tenure therefore stays valid during a leadership transfer.
/// </summary>
internal sealed class Tenure(TimeSpan electedAt, TimeSpan electionTimeout)
{
    /// <summary>The fraction of the election timeout that a tenure lasts. The rest is a margin for clock drift and late timers.</summary>
    private const double TimeoutFraction = 0.75;

    /// <summary>The shortest time between renewals. A peer can announce any timeout, and a tiny one must not keep the leader busy with rounds.</summary>
    private static readonly TimeSpan RenewalIntervalMin = TimeSpan.FromMilliseconds(1);

    private readonly TimeSpan _from = electedAt + electionTimeout;
    private TimeSpan _until = electedAt;

    /// <summary>
    /// Returns the time between rounds that keeps a tenure from lapsing. A node's heartbeat interval is less than half of its own election timeout, but not
    /// necessarily of another member's. For example, if a member's timeout is 1 s, a tenure lasts 750 ms, and heartbeats every 1 s would renew it too late.
    /// They are then sent every 250 ms.
    /// </summary>
    /// <param name="shortestTimeout">The shortest election timeout of any member, or zero if it is unknown, in which case there is no tenure.</param>
    /// <param name="heartbeatInterval">This node's heartbeat interval.</param>
    /// <returns>The interval, or null if the regular heartbeats are frequent enough.</returns>
    public static TimeSpan? RenewalInterval(TimeSpan shortestTimeout, TimeSpan heartbeatInterval) =>
        shortestTimeout <= TimeSpan.Zero || heartbeatInterval < shortestTimeout / 2 ? null
        : shortestTimeout / 4 > RenewalIntervalMin ? shortestTimeout / 4 : RenewalIntervalMin;

    /// <summary>Renews the tenure from a confirmed round.</summary>
    /// <param name="roundStartedAt">The start time of a round that a quorum has confirmed.</param>
    /// <param name="shortestTimeout">The shortest election timeout of any member.</param>
    public void Renew(TimeSpan roundStartedAt, TimeSpan shortestTimeout) => _until = roundStartedAt + (shortestTimeout * TimeoutFraction);

    /// <summary>Returns when the tenure ends, or null if it has not begun or has lapsed.</summary>
    public TimeSpan? Until(TimeSpan now) => now >= _from && now < _until ? _until : null;
}
