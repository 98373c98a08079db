using System.Diagnostics;
using DEngine.Protocol.Messages;
using DEngine.Store;
using DEngine.Threads;
using DEngine.Tracing;

namespace DEngine;

/// <content>Tracing. Each call has one span, which every attempt sends to its node. Nothing here runs without a listener.</content>
public sealed partial class DEngineClient
{
    private static Activity? StartSpan(RequestSummary request) => EngineActivities.Start($"dengine.{request.Operation}", ActivityKind.Client)
        ?.SetTag("db.system.name", "dengine").SetTag(EngineActivities.OperationTag, request.Operation);

    private async Call<T> SubmitTracedAsync<T>(RemoteWrite<T> write)
    {
        write.Span = StartSpan(RequestSummary.Of(write.Command.Span));
        try
        {
            return await SubmitAsync(write);
        }
        finally
        {
            EngineActivities.Stop(write.Span);
        }
    }

    private async Call<ScanPage> ReadTracedAsync(RemoteRead read, CancellationToken cancellationToken)
    {
        read.Span = StartSpan(read.Summary);
        try
        {
            ScanPage page = await ReadUntracedAsync(read, _options.RequestTimeout, cancellationToken);
            EngineActivities.End(read.Span, ReadStatus.Ready, ReadStatus.Ready);
            return page;
        }
        finally
        {
            EngineActivities.Stop(read.Span);
        }
    }

    /// <summary>Returns the span of the write that an attempt belongs to. The caller must hold the lock.</summary>
    private Activity? SpanOf(ulong attempt) => _router.OperationOf(attempt) is { } id ? _writes.GetValueOrDefault(id)?.Span : null;
}
