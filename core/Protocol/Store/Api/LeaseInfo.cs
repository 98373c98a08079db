namespace DEngine;

/// <summary>Describes a lease. When a lease expires or is revoked, all keys that are attached to it are deleted in one revision.</summary>
/// <param name="Id">The lease ID, which is never 0.</param>
/// <param name="TimeToLive">
/// The time to live (TTL): how long the lease lasts after each renewal. Time during which the cluster has no leader does not count.
/// </param>
/// <param name="Remaining">The remaining TTL when the cluster last checked, which was at most 2 seconds ago.</param>
public sealed record LeaseInfo(long Id, TimeSpan TimeToLive, TimeSpan Remaining)
{
    /// <summary>Gets the number of keys that are attached to the lease. Returns null in the response to a renewal.</summary>
    public int? KeyCount { get; init; }

    /// <summary>Gets the keys that are attached to the lease, in ascending order. The list is empty unless the keys were requested.</summary>
    public IReadOnlyList<ReadOnlyMemory<byte>> Keys { get; init; } = [];

    /// <summary>The user that granted the lease, or an empty string if there is none. The native protocol does not transmit it.</summary>
    internal string Owner { get; init; } = "";

    /// <summary>
    /// In the result of a grant, the client that made the grant. An application's decorator would otherwise hide that client from the code that renews the
    /// lease.
    /// </summary>
    internal LeaseOrigin Origin { get; init; }

    /// <summary>Wraps the client so that it does not affect the equality of leases.</summary>
    internal readonly record struct LeaseOrigin(object? Channel)
    {
        public bool Equals(LeaseOrigin other) => true;

        public override int GetHashCode() => 0;
    }
}
