namespace DEngine;

/// <summary>The lease of a lock or a campaign. Set one of the two, or neither.</summary>
public sealed record KeyLockOptions
{
    /// <summary>The time to live of a lease of its own: how long a holder that has died keeps the others waiting. Null: 10 s.</summary>
    public TimeSpan? TimeToLive { get; init; }

    /// <summary>A lease to use, which stays the caller's to dispose of.</summary>
    public KeyLease? Lease { get; init; }
}
