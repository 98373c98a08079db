using System.Buffers;
using System.Text;
using System.Text.Json;
using DEngine.Network.Responses;
using DEngine.Network.Service;

namespace DEngine.Server.Http;

/// <summary>
/// Sends one watch as server-sent events, with one event per revision. The HTTP status is sent with the first batch, so earlier errors are reported as status
/// codes.
/// </summary>
internal sealed class WatchStream(
    HttpContext context, StoreService service, EngineMetrics metrics, IKeyValueClient client, bool wantsBase64, bool withValues,
    HttpRequestLimits limits, CancellationToken cancellationToken) : IDisposable
{
    public const string ContentType = "text/event-stream";

    private readonly JsonResponseWriter _writer = new(context, wantsBase64, limits.Memory, cancellationToken);
    private readonly EntryJson _format = new(wantsBase64) { AreEvents = true, WithValues = withValues };

    /// <summary>
    /// Whether an event has been partly sent. After an error, only aborting the connection then keeps the client from mistaking that part for a complete
    /// revision.
    /// </summary>
    private bool _isInsideEvent;

    /// <summary>Whether each revision with changes includes its time.</summary>
    public bool WithTimes { get; init; }

    private Utf8JsonWriter Json => _writer.Json;

    public void Dispose() => _writer.Dispose();

    public async Task RunAsync(KeyRange keys, KeyWatchOptions options)
    {
        try
        {
            await SendAsync(keys, options with { LeavesLongUnread = true }).ConfigureAwait(false);
        }
        catch (Exception e) when (e is DEngineException or OperationCanceledException or ObjectDisposedException
            && context.Response.HasStarted && !_isInsideEvent && !context.RequestAborted.IsCancellationRequested)
        {
            _writer.WriteText("event: error\ndata: "u8);
            Json.WriteStartObject();
            ApiResponse.WriteError(Json, ApiError.From(e));
            Json.WriteEndObject();
            _writer.WriteText("\n\n"u8);
        }
    }

    private async Task SendAsync(KeyRange keys, KeyWatchOptions options)
    {
        await foreach (WatchBatch batch in client.WatchAsync(keys, options, cancellationToken).ConfigureAwait(false))
        {
            if (!context.Response.HasStarted && !Begin())
                return;

            // A progress event must not name a revision that the node has not reached, because a client would resume from it as if it had seen that revision.
            if (batch.Revision < options.FromRevision && batch.Revision > metrics.AppliedIndex)
                _writer.WriteText(": waiting for the first revision\n\n"u8);
            else
                await WriteAsync(batch).ConfigureAwait(false);
            await _writer.SendAsync().ConfigureAwait(false);
            _isInsideEvent = batch.More;
        }
    }

    /// <returns>False if the request is HEAD, whose response is already complete.</returns>
    private bool Begin()
    {
        context.Response.ContentType = ContentType;
        context.Response.Headers.CacheControl = "no-store";

        // Otherwise nginx holds events back until its buffer is full.
        context.Response.Headers["X-Accel-Buffering"] = "no";
        return !HttpMethods.IsHead(context.Request.Method);
    }

    private async ValueTask WriteAsync(WatchBatch batch)
    {
        bool hasTime = WithTimes && !_isInsideEvent && (batch.Unread is not null || batch.Events.Count > 0);
        RevisionTime? time = hasTime ? await client.GetTimeOfAsync(batch.Revision, cancellationToken).ConfigureAwait(false) : null;

        // The events are looked up before anything is written, so that a compaction is reported as an error between two events.
        using ResponseScope? scope = batch.Unread is null ? null : new(service, limits.ResponsePool);
        StoredPage? stored = scope is null ? null : new(new EventList(scope, batch.Revision, batch.Unread!), batch.Unread!.Count);
        _ = stored?.List.Measure(static _ => 0, countMax: 1);
        if (!_isInsideEvent)
        {
            _isInsideEvent = true;
            _writer.WriteText(Encoding.ASCII.GetBytes($"id: {batch.Revision}\ndata: "));
            Json.WriteStartObject();
            Json.WriteNumber("revision"u8, batch.Revision);
            if (hasTime)
                TimeApi.WriteTime(Json, time);
            Json.WriteStartArray("events"u8);
        }
        else if (stored is not null)
        {
            Json.Flush();
            context.Response.BodyWriter.Write(_format.Separator);
        }

        if (stored is not null)
            await _writer.WriteItemsAsync(stored, limits.ResponsePool, _format).ConfigureAwait(false);
        foreach (KeyEvent change in batch.Events)
            _format.Write(Json, change);
        if (batch.More)
            return;
        Json.WriteEndArray();
        Json.WriteEndObject();
        _writer.WriteText("\n\n"u8);
    }
}
