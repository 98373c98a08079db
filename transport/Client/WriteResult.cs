using DEngine.Protocol.Access;
using DEngine.Protocol.Client;
using DEngine.Protocol.KeyValue;

namespace DEngine;

/// <summary>What came of a write.</summary>
internal readonly record struct WriteResult(OperationOutcome Outcome, KeyValueReply Reply, bool IsCancelled = false)
{
    /// <summary>For <see cref="OperationOutcome.StorageFull"/>: it is not the disk.</summary>
    public bool IsOfMemory { get; init; }

    /// <summary>For <see cref="OperationOutcome.StorageFull"/>: the command deletes too many keys at once.</summary>
    public bool IsLargeDeletion { get; init; }

    /// <summary>In a remote client, the bytes of a reply that is no <see cref="KeyValueReply"/>.</summary>
    public byte[]? OtherReply { get; init; }

    /// <summary>Unless the write may have happened: whether a node or the log has refused its caller.</summary>
    public AccessVerdict Refusal => Outcome == OperationOutcome.Unknown ? AccessVerdict.Allowed : AccessRefusal.In(Reply);
}
