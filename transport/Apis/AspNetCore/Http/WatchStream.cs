using System.Buffers;
using System.Text;
using System.Text.Json;
using DEngine.Network.Answers;
using DEngine.Network.Service;

namespace DEngine.Server.Http;

/// <summary>One watch as server-sent events, one for each revision. The status is sent with the first batch, so earlier errors are statuses.</summary>
internal sealed class WatchStream(
    HttpContext context, StoreService service, EngineMetrics metrics, IKeyValueClient client, bool wantsBase64, RequestLimits limits,
    CancellationToken cancellationToken) : IDisposable
{
    public const string ContentType = "text/event-stream";

    private readonly JsonAnswer _answer = new(context, wantsBase64, limits.Memory, cancellationToken);
    private readonly EntryJson _format = new(wantsBase64) { AreEvents = true };

    /// <summary>An event is partly sent. Only a broken connection keeps the client from taking that part for a revision.</summary>
    private bool _isInsideEvent;

    /// <summary>Whether each revision with changes says when it was made.</summary>
    public bool WithTimes { get; init; }

    private Utf8JsonWriter Json => _answer.Json;

    public void Dispose() => _answer.Dispose();

    public async Task RunAsync(KeyRange keys, KeyWatchOptions options)
    {
        try
        {
            await SendAsync(keys, options with { LeavesLongUnread = true }).ConfigureAwait(false);
        }
        catch (Exception e) when (e is DEngineException or OperationCanceledException or ObjectDisposedException
            && context.Response.HasStarted && !_isInsideEvent && !context.RequestAborted.IsCancellationRequested)
        {
            _answer.WriteText("event: error\ndata: "u8);
            Json.WriteStartObject();
            ApiResponse.WriteError(Json, ApiError.From(e));
            Json.WriteEndObject();
            _answer.WriteText("\n\n"u8);
        }
    }

    private async Task SendAsync(KeyRange keys, KeyWatchOptions options)
    {
        await foreach (WatchBatch batch in client.WatchAsync(keys, options, cancellationToken).ConfigureAwait(false))
        {
            if (!context.Response.HasStarted && !Begin())
                return;

            // Progress must not name a revision that the node has not reached: a client would come back with it as one that it has seen.
            if (batch.Revision < options.FromRevision && batch.Revision > metrics.AppliedIndex)
                _answer.WriteText(": waiting for the first revision\n\n"u8);
            else
                await WriteAsync(batch).ConfigureAwait(false);
            await _answer.SendAsync().ConfigureAwait(false);
            _isInsideEvent = batch.More;
        }
    }

    /// <returns>False: the request is HEAD, and has its answer.</returns>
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

        // Before anything is written, so that a compaction is told as an error between two events.
        using AnswerScope? scope = batch.Unread is null ? null : new(service, limits.Room);
        StoredPage? stored = scope is null ? null : new(new EventList(scope, batch.Revision, batch.Unread!), batch.Unread!.Count);
        _ = stored?.List.Measure(static _ => 0, countMax: 1);
        if (!_isInsideEvent)
        {
            _isInsideEvent = true;
            _answer.WriteText(Encoding.ASCII.GetBytes($"id: {batch.Revision}\ndata: "));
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
            await _answer.WriteItemsAsync(stored, limits.Room, _format).ConfigureAwait(false);
        foreach (KeyEvent change in batch.Events)
            _format.Write(Json, change);
        if (batch.More)
            return;
        Json.WriteEndArray();
        Json.WriteEndObject();
        _answer.WriteText("\n\n"u8);
    }
}
