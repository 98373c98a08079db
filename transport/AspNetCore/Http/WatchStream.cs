using System.Text;
using System.Text.Json;
using DEngine.Network.Limits;
using DEngine.Protocol.KeyValue;

namespace DEngine.Server.Http;

/// <summary>One watch as server-sent events, one for each revision. The status is sent with the first batch, so earlier errors are statuses.</summary>
internal sealed class WatchStream(
    HttpContext context, EmbeddedEngine engine, IKeyValueClient client, bool wantsBase64, ByteBudget memory, CancellationToken cancellationToken) : IDisposable
{
    public const string ContentType = "text/event-stream";

    private static readonly TimeSpan RoomInterval = TimeSpan.FromMilliseconds(20);

    private readonly JsonAnswer _answer = new(context, wantsBase64, memory, cancellationToken);

    /// <summary>An event is partly sent. Only a broken connection keeps the client from taking that part for a revision.</summary>
    private bool _isInsideEvent;

    private Utf8JsonWriter Json => _answer.Json;

    public void Dispose() => _answer.Dispose();

    public async Task RunAsync(KeyRange keys, KeyWatchOptions options)
    {
        try
        {
            // A watch that finds no room drops its batch while it waits, and reads it from history again.
            while (await SendWhileRoomAsync(keys, options).ConfigureAwait(false) is (long revision, long bytes))
            {
                while (!memory.HasRoomFor(bytes))
                    await Task.Delay(RoomInterval, cancellationToken).ConfigureAwait(false);
                options = options with { FromRevision = revision };
            }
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

    /// <summary>A revision that comes in several batches takes the room of the largest at once: it cannot wait in its middle.</summary>
    private static long BytesOf(WatchBatch batch) => Math.Max(
        batch.More ? StoreLimits.PageBytesMax : 0,
        batch.Events.Sum(static change => JsonAnswer.BytesOf(change.Entry) + (change.Previous is { } previous ? JsonAnswer.BytesOf(previous) : 0)));

    /// <returns>The revision for which there was no room, and what it needs; null: the answer is complete.</returns>
    private async Task<(long Revision, long Bytes)?> SendWhileRoomAsync(KeyRange keys, KeyWatchOptions options)
    {
        await foreach (WatchBatch batch in client.WatchAsync(keys, options, cancellationToken).ConfigureAwait(false))
        {
            if (!context.Response.HasStarted && !Begin())
                return null;
            if (!_isInsideEvent && !_answer.TryHold(BytesOf(batch)))
                return (batch.Revision, BytesOf(batch));

            // Progress must not name a revision that the node has not reached: a client would come back with it as one that it has seen.
            if (batch.Revision < options.FromRevision && batch.Revision > engine.Metrics.AppliedIndex)
                _answer.WriteText(": waiting for the first revision\n\n"u8);
            else
                await WriteAsync(batch).ConfigureAwait(false);
            await _answer.SendAsync().ConfigureAwait(false);
            _isInsideEvent = batch.More;
            if (!batch.More)
                _ = _answer.TryHold(0);
        }
        return null;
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
        if (!_isInsideEvent)
        {
            _isInsideEvent = true;
            _answer.WriteText(Encoding.ASCII.GetBytes($"id: {batch.Revision}\ndata: "));
            Json.WriteStartObject();
            Json.WriteNumber("revision"u8, batch.Revision);
            Json.WriteStartArray("events"u8);
        }

        foreach (KeyEvent change in batch.Events)
            await WriteAsync(change).ConfigureAwait(false);
        if (batch.More)
            return;
        Json.WriteEndArray();
        Json.WriteEndObject();
        _answer.WriteText("\n\n"u8);
    }

    private async ValueTask WriteAsync(KeyEvent change)
    {
        Json.WriteStartObject();
        if (change.Type == KeyEventType.Put)
        {
            Json.WriteString("type"u8, "put"u8);
            await _answer.WriteFieldsAsync(change.Entry).ConfigureAwait(false);
        }
        else
        {
            Json.WriteString("type"u8, "delete"u8);
            JsonAnswer.WriteKey(Json, change.Entry.Key.Span);
            await _answer.SendIfLongAsync().ConfigureAwait(false);
        }

        if (change.Previous is { } previous)
        {
            Json.WritePropertyName("previous"u8);
            await _answer.WriteEntryAsync(previous).ConfigureAwait(false);
        }
        Json.WriteEndObject();
    }
}
