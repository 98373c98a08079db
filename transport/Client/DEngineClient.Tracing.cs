using System.Diagnostics;
using DEngine.Protocol.Messages;
using DEngine.Store;
using DEngine.Tracing;

namespace DEngine;

/// <content>One span for each call. Every attempt names it to its node. Nothing here runs without a listener.</content>
public sealed partial class DEngineClient
{
    private static Activity? StartSpan(RequestSummary request) => EngineActivities.Start($"dengine.{request.Operation}", ActivityKind.Client)
        ?.SetTag("db.system.name", "dengine").SetTag(EngineActivities.OperationTag, request.Operation);

    private async ValueTask<T> SubmitTracedAsync<T>(RemoteWrite<T> write)
    {
        using Activity? span = write.Span = StartSpan(RequestSummary.Of(write.Command.Span));
        return await SubmitAsync(write).ConfigureAwait(false);
    }

    private async ValueTask<ScanPage> ReadTracedAsync(RemoteRead read, TimeSpan timeout, CancellationToken cancellationToken)
    {
        using Activity? span = read.Span = StartSpan(read.Summary);
        ScanPage page = await ReadUntracedAsync(read, timeout, cancellationToken).ConfigureAwait(false);
        EngineActivities.End(span, ReadStatus.Ready, ReadStatus.Ready);
        return page;
    }

    /// <summary>Under the gate.</summary>
    private Activity? SpanOf(ulong attempt) => _router.OperationOf(attempt) is { } id ? _writes.GetValueOrDefault(id)?.Span : null;
}
