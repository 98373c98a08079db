using System.Diagnostics;
using DEngine.Protocol.Primitives;

namespace DEngine.Network.Limits;

/// <summary>What a client loses if its connection is closed, in ascending order of severity.</summary>
internal enum ConnectionWork
{
    None,

    /// <summary>A request or a watch is open.</summary>
    Request,

    /// <summary>The connection renews a lease, so a lock or a registration may end with it.</summary>
    Lease,
}

/// <summary>
/// Tracks what a client does over one connection, on any front end. A node at its connection limit closes the connection whose loss does the least harm.
/// Thread-safe.
/// </summary>
internal sealed class ConnectionUse
{
    /// <summary>
    /// How long a connection counts as holding a lease after a renewal. Clients renew after a third of the time to live, so this covers leases of up to three
    /// minutes.
    /// </summary>
    private static readonly TimeSpan RenewalTime = TimeSpan.FromMinutes(1);

    private readonly long _openedAt = Stopwatch.GetTimestamp();
    private long _usedAt = Stopwatch.GetTimestamp();

    /// <summary>The timestamp of the last lease renewal, or 0 if there has been none.</summary>
    private long _renewedAt;
    private int _openRequests;

    /// <summary>Returns whether a request or a watch is open. It is set by a front end that counts them itself.</summary>
    public Func<bool>? HasOpenRequests { get; set; }

    /// <summary>
    /// Of two connections, the lower rank is closed first. Among idle connections that is the one that has been idle longest. Among equally busy connections it
    /// is the newest, because a leak begins after the healthy clients have connected.
    /// </summary>
    public (ConnectionWork Work, long Order) Rank =>
        Volatile.Read(ref _renewedAt) is not 0 and var renewedAt && Stopwatch.GetElapsedTime(renewedAt) < RenewalTime ? (ConnectionWork.Lease, -_openedAt)
        : Volatile.Read(ref _openRequests) > 0 || HasOpenRequests?.Invoke() == true ? (ConnectionWork.Request, -_openedAt)
        : (ConnectionWork.None, Volatile.Read(ref _usedAt));

    public void OnUsed() => Volatile.Write(ref _usedAt, Stopwatch.GetTimestamp());

    public void OnRenewal() => Volatile.Write(ref _renewedAt, Stopwatch.GetTimestamp());

    /// <summary>Marks the connection as busy until <see cref="EndRequest"/> is called.</summary>
    public void BeginRequest() => Interlocked.Increment(ref _openRequests);

    public void EndRequest()
    {
        OnUsed();
        int left = Interlocked.Decrement(ref _openRequests);
        Invariant.Holds(left >= 0, "only a request that has begun can end");
    }
}
