using DEngine.Protocol.Access;
using DEngine.Protocol.Client;
using DEngine.Protocol.KeyValue;
using DEngine.Protocol.Messages;

namespace DEngine;

/// <summary>What came of a write.</summary>
internal readonly record struct WriteResult(OperationOutcome Outcome, KeyValueReply Reply, bool IsCancelled = false)
{
    /// <summary>Null: the write has happened, or may have.</summary>
    public Refusal? Cause { get; init; }

    /// <summary>In a remote client, the bytes of a reply that is no <see cref="KeyValueReply"/>.</summary>
    public byte[]? OtherReply { get; init; }

    /// <summary>Unless the write may have happened: whether a node or the log has refused its caller.</summary>
    public AccessVerdict Refusal => Outcome == OperationOutcome.Unknown ? AccessVerdict.Allowed : AccessRefusal.In(Reply);
}
