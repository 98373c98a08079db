using DEngine.Protocol.Access;
using DEngine.Protocol.Client;
using DEngine.Protocol.KeyValue;
using DEngine.Protocol.Messages;

namespace DEngine;

/// <summary>The result of a write.</summary>
internal readonly record struct WriteResult(OperationOutcome Outcome, KeyValueReply Reply, bool IsCancelled = false)
{
    /// <summary>The rejection of the write, or null if the write was applied or may have been.</summary>
    public Rejection? Cause { get; init; }

    /// <summary>In a remote client, the bytes of a reply that is not a <see cref="KeyValueReply"/>.</summary>
    public byte[]? OtherReply { get; init; }

    /// <summary>Whether the caller was denied access, by a node or at apply time. It is always Allowed if the outcome of the write is unknown.</summary>
    public AccessCheckResult Rejection => Outcome == OperationOutcome.Unknown ? AccessCheckResult.Allowed : AccessRejection.In(Reply);
}
