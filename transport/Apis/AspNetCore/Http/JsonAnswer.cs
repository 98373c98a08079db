using System.IO.Pipelines;
using System.Text.Json;
using DEngine.Network.Answers;
using DEngine.Network.Limits;
using DEngine.Protocol.KeyValue;

namespace DEngine.Server.Http;

/// <summary>An answer that may be long. As JSON, values may be six times as long as they are, so it is written piece by piece, as the client takes it.</summary>
/// <param name="context">Of the request.</param>
/// <param name="wantsBase64">Whether values that are text are base64 too.</param>
/// <param name="memory">Has the answer's share until it is disposed of.</param>
/// <param name="cancellationToken">Ends the wait for the client.</param>
internal sealed class JsonAnswer(HttpContext context, bool wantsBase64, ByteBudget memory, CancellationToken cancellationToken) : IDisposable
{
    private const int PieceBytes = 8 << 10;
    private const int FlushBytes = 32 << 10;

    /// <summary>What an entry takes in memory beside its key and value.</summary>
    private const int FramingBytes = 48;

    private readonly PipeWriter _body = context.Response.BodyWriter;
    private long _held;

    public Utf8JsonWriter Json { get; } = new(context.Response.BodyWriter, ApiResponse.WriterOptions);

    public static long BytesOf(KeyValueEntry entry) => entry.Key.Length + entry.Value.Length + FramingBytes;

    /// <summary>A key that is no text is base64, and says so.</summary>
    public static void WriteKey(Utf8JsonWriter json, ReadOnlySpan<byte> key)
    {
        bool isText = ApiResponse.IsText(key);
        ApiResponse.WriteBytes(json, "key"u8, key, asBase64: !isText);
        if (!isText)
            json.WriteString("key_encoding"u8, "base64"u8);
    }

    /// <summary>What follows an entry's value.</summary>
    public static void WriteFacts(Utf8JsonWriter json, in KeyValueEntry entry, bool isBase64)
    {
        if (isBase64)
            json.WriteString("encoding"u8, "base64"u8);
        json.WriteNumber("revision"u8, entry.Revision);
        json.WriteNumber("create_revision"u8, entry.CreateRevision);
        json.WriteNumber("version"u8, entry.Version);
        if (entry.Lease != 0)
            LeaseFields.WriteId(json, "lease"u8, entry.Lease);
    }

    /// <summary>Writes the next bytes of a value, and ends it with its last.</summary>
    public static void WriteSegment(Utf8JsonWriter json, ref ReadOnlyMemory<byte> rest, int bytesMax, bool asBase64)
    {
        ReadOnlySpan<byte> piece = rest.Span[..Math.Min(rest.Length, bytesMax)];
        rest = rest[piece.Length..];
        if (asBase64)
            json.WriteBase64StringSegment(piece, isFinalSegment: rest.IsEmpty);
        else
            json.WriteStringValueSegment(piece, isFinalSegment: rest.IsEmpty);
    }

    /// <summary>Takes a share of the memory, and opens the answer's object.</summary>
    /// <returns>False: the request is HEAD, and has its answer.</returns>
    /// <exception cref="ApiException">There is no room, and nothing was sent.</exception>
    public bool Begin(long bytes, bool opensObject = true)
    {
        if (!memory.TryHold(ref _held, bytes))
            throw new ApiException(ApiError.NoRoom);
        context.Response.ContentType = ApiResponse.Json;
        if (HttpMethods.IsHead(context.Request.Method))
            return false;
        if (opensObject)
            Json.WriteStartObject();
        return true;
    }

    /// <summary>Closes the answer's object, and sends the rest.</summary>
    public ValueTask EndAsync(bool closesObject = true)
    {
        if (closesObject)
            Json.WriteEndObject();
        Json.Flush();
        if (!context.Response.HasStarted)
            context.Response.ContentLength = _body.UnflushedBytes + 1;
        WriteText("\n"u8);
        return SendAsync();
    }

    /// <summary>Writes what stands between JSON documents.</summary>
    public void WriteText(ReadOnlySpan<byte> text)
    {
        Json.Flush();
        Json.Reset();
        text.CopyTo(_body.GetSpan(text.Length));
        _body.Advance(text.Length);
    }

    /// <summary>Writes a page, which has entries or is unread.</summary>
    public async ValueTask WriteEntriesAsync(string name, IReadOnlyList<KeyValueEntry> entries, UnreadPage? unread, AnswerScope scope, bool withValues)
    {
        Json.WriteStartArray(name);
        foreach (KeyValueEntry entry in entries)
            await WriteEntryAsync(entry, withValues).ConfigureAwait(false);
        if (StoredPage.Of(scope, unread) is { } stored)
            await WriteItemsAsync(stored, scope.Room, new EntryJson(wantsBase64) { WithValues = withValues }).ConfigureAwait(false);
        Json.WriteEndArray();
    }

    /// <summary>Writes items from the store, with commas between them, but none before or behind.</summary>
    public async ValueTask WriteItemsAsync(StoredPage page, AnswerRoom room, EntryJson? format = null)
    {
        Json.Flush();
        try
        {
            await LongResponse.OutputOf(context, room, cancellationToken).WriteAsync(page.List, page.Count, format ?? new EntryJson(wantsBase64)).ConfigureAwait(false);
        }
        catch when (!context.Response.HasStarted && _body.UnflushedBytes > 0)
        {
            // What has been written cannot be taken back, so the error must break the connection and not follow as an answer.
            await context.Response.StartAsync(CancellationToken.None).ConfigureAwait(false);
            throw;
        }

        await SendIfLongAsync().ConfigureAwait(false);
    }

    public async ValueTask WriteEntryAsync(KeyValueEntry entry, bool withValue = true)
    {
        Json.WriteStartObject();
        await WriteFieldsAsync(entry, withValue).ConfigureAwait(false);
        Json.WriteEndObject();
    }

    /// <summary>Writes an entry into the object that is open.</summary>
    public async ValueTask WriteFieldsAsync(KeyValueEntry entry, bool withValue = true)
    {
        WriteKey(Json, entry.Key.Span);
        bool asBase64 = withValue && (wantsBase64 || !ApiResponse.IsText(entry.Value.Span));
        if (withValue)
            await WriteValueAsync(entry.Value, asBase64).ConfigureAwait(false);
        else
            await SendIfLongAsync().ConfigureAwait(false);
        WriteFacts(Json, entry, asBase64);
    }

    public ValueTask SendIfLongAsync()
    {
        Json.Flush();
        return _body.UnflushedBytes >= FlushBytes ? SendAsync() : ValueTask.CompletedTask;
    }

    public async ValueTask SendAsync()
    {
        Json.Flush();
        _ = await _body.FlushAsync(cancellationToken).ConfigureAwait(false);
    }

    public void Dispose()
    {
        memory.Release(ref _held);
        Json.Dispose();
    }

    private async ValueTask WriteValueAsync(ReadOnlyMemory<byte> rest, bool asBase64)
    {
        Json.WritePropertyName("value"u8);
        do
        {
            WriteSegment(Json, ref rest, PieceBytes, asBase64);
            await SendIfLongAsync().ConfigureAwait(false);
        }
        while (!rest.IsEmpty);
    }
}
