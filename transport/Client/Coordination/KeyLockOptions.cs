namespace DEngine;

/// <summary>Options for the lease of a lock or an election campaign. Set at most one of <see cref="TimeToLive"/> and <see cref="Lease"/>.</summary>
public sealed record KeyLockOptions
{
    /// <summary>
    /// Gets the time to live (TTL) of the lease that is created for the lock, which is how long a crashed holder blocks other callers. If it is null, the TTL
    /// is 10 seconds.
    /// </summary>
    public TimeSpan? TimeToLive { get; init; }

    /// <summary>Gets an existing lease to use instead of a new one. The caller remains responsible for disposing it.</summary>
    public KeyLease? Lease { get; init; }
}
