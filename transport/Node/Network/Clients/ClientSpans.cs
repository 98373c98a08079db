using System.Collections.Concurrent;
using System.Diagnostics;
using DEngine.Protocol.Client;
using DEngine.Protocol.Messages;
using DEngine.Protocol.Primitives;
using DEngine.Store;
using DEngine.Tracing;

namespace DEngine.Network.Clients;

/// <summary>The node's tracing spans for the requests of one native connection. The reading task starts them, and any thread may end them.</summary>
internal sealed class ClientSpans(NodeId node)
{
    private readonly ConcurrentDictionary<ulong, Activity> _writes = new();

    /// <summary>The caller's trace context for the next request.</summary>
    public ClientTrace Next { get; set; }

    public static void EndRead(Activity span, ReadStatus status)
    {
        EngineActivities.End(span, status, ReadStatus.Ready);
        EngineActivities.Stop(span);
    }

    public Activity? StartRead() => Start(EngineActivities.Read);

    public void StartWrite(ulong id, ReadOnlySpan<byte> payload)
    {
        if (!SessionEnvelope.TryRead(payload, out SessionEnvelope envelope) || envelope.Closes || RenewalReserve.IsFor(envelope.Command)) return;
        if (Start(EngineActivities.Write) is not { } span) return;
        if (span.IsAllDataRequested) span.SetTag(EngineActivities.OperationTag, RequestSummary.Of(envelope.Command).Operation);
        if (!_writes.TryAdd(id, span)) EngineActivities.Stop(span);
    }

    public void EndWrite(ulong id, CommandStatus status, NodeId leader, ReadOnlySpan<byte> reply)
    {
        if (!_writes.TryRemove(id, out Activity? span)) return;
        EngineActivities.End(span, status, CommandStatus.Applied);
        span.SetTag(EngineActivities.LeaderTag, (long)leader.Value).SetReply(reply);
        EngineActivities.Stop(span);
    }

    private Activity? Start(string name)
    {
        (ClientTrace caller, Next) = (Next, default);
        return EngineActivities.Start(name, remoteCaller: caller.ToContext())?.SetTag(EngineActivities.NodeTag, (long)node.Value);
    }
}
