namespace DEngine;

/// <summary>
/// The exception that is thrown when the client or the cluster is overloaded, or a rate limit is exceeded. The request had no effect. Reduce the load, and
/// retry later.
/// </summary>
public sealed class OverloadedException(string message) : DEngineException(ErrorCodes.Overloaded, message)
{
    /// <summary>Whether the cause is the node's limit on open watches. It is set only in the node's own process.</summary>
    internal bool IsWatchLimit { get; init; }
}

/// <summary>
/// The exception that is thrown when no leader was found within the request timeout. The request had no effect. Retry, or check the cluster's health.
/// </summary>
public sealed class NoLeaderException(string message, LeaderInfo? leader = null) : DEngineException(ErrorCodes.NoLeader, message)
{
    /// <summary>Gets the last known leader, or null if none is known.</summary>
    public LeaderInfo? Leader { get; } = leader;
}

/// <summary>
/// The exception that is thrown when the outcome of a write is unknown, because the response was lost or the caller canceled. The write may have been applied,
/// or may still be. Read before you retry: a repeated put can undo another client's write, and a repeated compare-and-swap can fail
/// because the first one succeeded.
/// </summary>
public sealed class UnknownOutcomeException(string message, Exception? inner = null) : DEngineException(ErrorCodes.UnknownOutcome, message, inner)
{
    /// <summary>Whether the operation advanced during the request, so that a retry is worth more time. It is set only in the node's own process.</summary>
    internal bool HasProgressed { get; init; }
}

/// <summary>
/// The exception that is thrown when a node cannot serve requests because it is starting, is stopping or is not an active cluster member. The message says what
/// the node needs. The request had no effect, so try another node or retry later.
/// </summary>
public sealed class NotReadyException(string message) : DEngineException(ErrorCodes.NotReady, message);

/// <summary>
/// The exception that is thrown when one of the application's state machines has halted: it has stopped applying commands after a fault. The request had no
/// effect, and the message gives the cause and the fix. The store and other state machines keep running.
/// </summary>
public sealed class StateMachineHaltedException(string message) : DEngineException(ErrorCodes.Halted, message);

/// <summary>
/// The exception that is thrown when the leader's disk or a voter's memory is full, or the store has reached its quota. The request had no effect, and reads
/// still work. Free some space, and then retry.
/// </summary>
public sealed class StorageFullException(string message) : DEngineException(ErrorCodes.StorageFull, message);

/// <summary>The exception that is thrown when the requested revision has been compacted. Read the current state, and continue from its revision.</summary>
public sealed class RevisionCompactedException(long compactRevision) : DEngineException(
    ErrorCodes.Compacted,
    $"The revision has been compacted: the oldest available revision is {compactRevision}. Read the current state, and continue from its revision. The "
    + "[store] settings control how much history is retained.")
{
    /// <summary>Gets the oldest revision that can be read or watched from.</summary>
    public long CompactRevision => compactRevision;
}

/// <summary>The exception that is thrown when a lease has expired, has been revoked, or never existed. The request had no effect. Grant a new lease.</summary>
public sealed class LeaseNotFoundException(long lease) : DEngineException(
    ErrorCodes.LeaseNotFound, $"Lease {lease} was not found: it has expired, has been revoked, or never existed. Nothing was written.")
{
    /// <summary>Gets the lease ID that the request specified.</summary>
    public long Lease => lease;
}
