namespace DEngine;

/// <summary>A lease: when it ends, its keys are deleted in one revision.</summary>
/// <param name="Id">Never 0.</param>
/// <param name="TimeToLive">How long it lives after each renewal. Time in which the cluster has no leader does not count.</param>
/// <param name="Remaining">What was left of that when the cluster last looked, which is at most 2 s ago.</param>
public sealed record LeaseInfo(long Id, TimeSpan TimeToLive, TimeSpan Remaining)
{
    /// <summary>How many keys it has; null in the answer to a renewal.</summary>
    public int? KeyCount { get; init; }

    /// <summary>Its keys in ascending order, if they were asked for.</summary>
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
