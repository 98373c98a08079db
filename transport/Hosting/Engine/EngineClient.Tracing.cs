using System.Diagnostics;
using DEngine.Protocol.Client;
using DEngine.Store;
using DEngine.Tracing;

namespace DEngine.Engine;

/// <content>The node's spans for embedded, HTTP and gRPC callers.</content>
internal sealed partial class EngineClient
{
    public uint Node { get; init; }

    private Activity? StartSpan(string name) => EngineActivities.Start(name)?.SetTag(EngineActivities.NodeTag, (long)Node);

    private Activity? StartWrite(CommandBuffer command)
    {
        Activity? span = StartSpan(EngineActivities.Write);
        return span is { IsAllDataRequested: true } ? span.SetTag(EngineActivities.OperationTag, RequestSummary.Of(command.Span).Operation) : span;
    }

    private void EndWrite(Activity? span, OperationOutcome outcome) =>
        EngineActivities.End(span?.SetTag(EngineActivities.LeaderTag, (long)_loop.Counters.Leader.Value), outcome, OperationOutcome.Applied);
}
