namespace DEngine;

/// <summary>Too much is waiting already. Nothing has happened: try again later, with less.</summary>
public sealed class OverloadedException(string message) : DEngineException(ErrorCodes.Overloaded, message);

/// <summary>No leader was found within the request's time. Nothing has happened: try again, or look at the cluster.</summary>
public sealed class NoLeaderException(string message, LeaderInfo? leader = null) : DEngineException(ErrorCodes.NoLeader, message)
{
    /// <summary>The leader as last heard of, if any.</summary>
    public LeaderInfo? Leader { get; } = leader;
}

/// <summary>
/// The write may have happened, or may still: the answer was lost, or the caller stopped waiting. Read before repeating it; a repeated put of the same value is
/// harmless, a repeated compare-and-swap is not.
/// </summary>
public sealed class UnknownOutcomeException(string message, Exception? inner = null) : DEngineException(ErrorCodes.UnknownOutcome, message, inner);

/// <summary>
/// This node cannot serve: it is starting or stopping, or does not count; the message says what it needs. Nothing has happened: ask another node, or again
/// later.
/// </summary>
public sealed class NotReadyException(string message) : DEngineException(ErrorCodes.NotReady, message);

/// <summary>
/// A state machine of the application serves nothing, and the message says why and what to do. Nothing has happened. The store and other state machines go on.
/// </summary>
public sealed class StateMachineHaltedException(string message) : DEngineException(ErrorCodes.Halted, message);

/// <summary>The leader's disk or a voter's memory has no room, or the store has reached its quota. Nothing has happened; reads go on. Make room, then try again.</summary>
public sealed class StorageFullException(string message) : DEngineException(ErrorCodes.StorageFull, message);

/// <summary>The store no longer keeps a revision that was asked for. Read the present state, and go on from its revision.</summary>
public sealed class RevisionCompactedException(long compactRevision) : DEngineException(
    ErrorCodes.Compacted,
    $"The revision has been compacted: the oldest that is kept is {compactRevision}. Read the present state, and go on from its revision. [store] sets how much is kept.")
{
    /// <summary>The oldest revision that can be read or watched from.</summary>
    public long CompactRevision => compactRevision;
}

/// <summary>The lease has ended, or never existed. Nothing has happened: grant a new one.</summary>
public sealed class LeaseNotFoundException(long lease) : DEngineException(
    ErrorCodes.LeaseNotFound, $"There is no lease {lease}: it has expired, has been revoked, or never existed. Nothing was written.")
{
    /// <summary>The id that the request named.</summary>
    public long Lease => lease;
}
