using DEngine.Protocol.Log;

namespace DEngine.Protocol.Client;

/// <summary>Specifies the outcome of an operation after all its attempts.</summary>
internal enum OperationOutcome : byte
{
    /// <summary>The operation was applied exactly once, and the reply is the state machine's.</summary>
    Applied = 0,

    /// <summary>The operation was not applied and never will be, because no leader was found in time.</summary>
    NoLeader = 1,

    /// <summary>The operation was not applied and never will be, because too many requests are already waiting.</summary>
    Overloaded = 2,

    /// <summary>The operation may have been applied, or may still be applied, at most once.</summary>
    Unknown = 3,

    /// <summary>The operation was not applied, because the state machine cannot parse the command.</summary>
    Malformed = 4,

    /// <summary>The operation was not applied, because the leader's disk is full.</summary>
    StorageFull = 5,
}

/// <summary>The interface through which a <see cref="SessionClient"/> reaches the cluster and its caller.</summary>
internal interface ISessionPort
{
    /// <summary>
    /// Sends one attempt. Its result is reported through <see cref="SessionClient.OnResult"/>, possibly before this method returns, and possibly never.
    /// </summary>
    void Send(ulong attempt, EntryKind kind, ReadOnlyMemory<byte> payload, TimeSpan now);

    /// <summary>Completes an operation for the caller. The reply is valid only during the call.</summary>
    void Complete(ulong operation, OperationOutcome outcome, ReadOnlySpan<byte> reply);
}
