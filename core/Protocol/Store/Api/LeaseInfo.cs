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

    /// <summary>The user who has granted it; empty: none. It is not on the native wire.</summary>
    internal string Owner { get; init; } = "";

    /// <summary>Of a grant: the client that has made it, which an application's decorator would hide from the lease's keeper.</summary>
    internal LeaseOrigin Origin { get; init; }

    /// <summary>No part of a lease's value.</summary>
    internal readonly record struct LeaseOrigin(object? Channel)
    {
        public bool Equals(LeaseOrigin other) => true;

        public override int GetHashCode() => 0;
    }
}
