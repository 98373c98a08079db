using System.IO.Pipelines;
using System.Text.Json;
using DEngine.Network.Limits;
using DEngine.Network.Responses;
using DEngine.Protocol.KeyValue;

namespace DEngine.Server.Http;

/// <summary>
/// Writes a JSON response that may be large. Escaping can make values six times as long, so the response is written in chunks, as fast as the client reads it.
/// </summary>
/// <param name="context">The request's context.</param>
/// <param name="wantsBase64">Whether to encode text values as base64 too.</param>
/// <param name="memory">The budget from which the response reserves memory until it is disposed.</param>
/// <param name="cancellationToken">Cancels the wait for the client.</param>
internal sealed class JsonResponseWriter(HttpContext context, bool wantsBase64, ByteBudget memory, CancellationToken cancellationToken) : IDisposable
{
    private const int PieceBytes = 8 << 10;
    private const int FlushBytes = 32 << 10;

    /// <summary>The memory that an entry uses in addition to its key and value.</summary>
    private const int FramingBytes = 48;

    private readonly PipeWriter _body = context.Response.BodyWriter;
    private long _held;

    public Utf8JsonWriter Json { get; } = new(context.Response.BodyWriter, ApiResponse.WriterOptions);

    public static long BytesOf(KeyValueEntry entry) => entry.Key.Length + entry.Value.Length + FramingBytes;

    /// <summary>Writes a key. A key that is not valid UTF-8 is written as base64, with a <c>key_encoding</c> property.</summary>
    public static void WriteKey(Utf8JsonWriter json, ReadOnlySpan<byte> key)
    {
        bool isText = ApiResponse.IsText(key);
        ApiResponse.WriteBytes(json, "key"u8, key, asBase64: !isText);
        if (!isText)
            json.WriteString("key_encoding"u8, "base64"u8);
    }

    /// <summary>Writes the properties that follow an entry's value.</summary>
    public static void WriteMetadata(Utf8JsonWriter json, in KeyValueEntry entry, bool isBase64)
    {
        if (isBase64)
            json.WriteString("encoding"u8, "base64"u8);
        json.WriteNumber("revision"u8, entry.Revision);
        json.WriteNumber("create_revision"u8, entry.CreateRevision);
        json.WriteNumber("version"u8, entry.Version);
        if (entry.Lease != 0)
            LeaseFields.WriteId(json, "lease"u8, entry.Lease);
    }

    /// <summary>Writes the next segment of a value, and closes the string after the last segment.</summary>
    public static void WriteSegment(Utf8JsonWriter json, ref ReadOnlyMemory<byte> rest, int bytesMax, bool asBase64)
    {
        ReadOnlySpan<byte> piece = rest.Span[..Math.Min(rest.Length, bytesMax)];
        rest = rest[piece.Length..];
        if (asBase64)
            json.WriteBase64StringSegment(piece, isFinalSegment: rest.IsEmpty);
        else
            json.WriteStringValueSegment(piece, isFinalSegment: rest.IsEmpty);
    }

    /// <summary>Reserves memory from the budget, and opens the response's JSON object.</summary>
    /// <returns>False if the request is HEAD, whose response is already complete.</returns>
    /// <exception cref="ApiException">The memory budget is exhausted. Nothing was sent.</exception>
    public bool Begin(long bytes, bool opensObject = true)
    {
        if (!memory.TryHold(ref _held, bytes))
            throw new ApiException(ApiError.NoCapacity);
        context.Response.ContentType = ApiResponse.Json;
        if (HttpMethods.IsHead(context.Request.Method))
            return false;
        if (opensObject)
            Json.WriteStartObject();
        return true;
    }

    /// <summary>Closes the response's JSON object, and sends the remaining bytes.</summary>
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

    /// <summary>Writes raw text between JSON documents.</summary>
    public void WriteText(ReadOnlySpan<byte> text)
    {
        Json.Flush();
        Json.Reset();
        text.CopyTo(_body.GetSpan(text.Length));
        _body.Advance(text.Length);
    }

    /// <summary>Writes a page as an array. The page either contains its entries, or they have yet to be read from the store.</summary>
    public async ValueTask WriteEntriesAsync(string name, IReadOnlyList<KeyValueEntry> entries, UnreadPage? unread, ResponseScope scope, bool withValues)
    {
        Json.WriteStartArray(name);
        foreach (KeyValueEntry entry in entries)
            await WriteEntryAsync(entry, withValues).ConfigureAwait(false);
        if (StoredPage.Of(scope, unread) is { } stored)
            await WriteItemsAsync(stored, scope.Pool, new EntryJson(wantsBase64) { WithValues = withValues }).ConfigureAwait(false);
        Json.WriteEndArray();
    }

    /// <summary>Writes items from the store, with commas between them, but none before the first or after the last.</summary>
    public async ValueTask WriteItemsAsync(StoredPage page, ResponseMemoryPool pool, EntryJson? format = null)
    {
        Json.Flush();
        try
        {
            await LongResponse.OutputOf(context, pool, cancellationToken)
                .WriteAsync(page.List, page.Count, format ?? new EntryJson(wantsBase64)).ConfigureAwait(false);
        }
        catch when (!context.Response.HasStarted && _body.UnflushedBytes > 0)
        {
            // Bytes that were already written cannot be withdrawn. Starting the response makes the error abort the connection, instead of appending an error
            // response.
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

    /// <summary>Writes an entry's fields into the current object.</summary>
    public async ValueTask WriteFieldsAsync(KeyValueEntry entry, bool withValue = true)
    {
        WriteKey(Json, entry.Key.Span);
        bool asBase64 = withValue && (wantsBase64 || !ApiResponse.IsText(entry.Value.Span));
        if (withValue)
            await WriteValueAsync(entry.Value, asBase64).ConfigureAwait(false);
        else
            await SendIfLongAsync().ConfigureAwait(false);
        WriteMetadata(Json, entry, asBase64);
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
