using System.Buffers;
using System.IO.Pipelines;
using System.Text.Json;
using DEngine.Network.Limits;

namespace DEngine.Server.Http;

/// <summary>Answers with keys and values. As JSON they may be six times as long, so long ones are written piece by piece, as the client takes them.</summary>
internal static class EntriesResponse
{
    private const int PieceBytes = 8 << 10;
    private const int FlushBytes = 32 << 10;

    /// <summary>Names, quotes and revision of an entry.</summary>
    private const int FramingBytes = 48;

    /// <exception cref="ApiException">There is no room for it, and nothing was sent.</exception>
    public static Task WriteAsync(HttpContext context, KeyValueEntry entry, bool wantsBase64, ByteBudget memory) =>
        BytesOf(entry) > ByteBudget.FreeBytes
            ? StreamAsync(context, [entry], page: null, wantsBase64, memory)
            : ApiResponse.WriteAsync(context, (entry, wantsBase64), static (json, read) =>
            {
                bool asBase64 = WriteKey(json, read.entry, read.wantsBase64);
                ApiResponse.WriteBytes(json, "value"u8, read.entry.Value.Span, asBase64);
                WriteRevision(json, read.entry, asBase64);
            });

    /// <exception cref="ApiException">There is no room for it, and nothing was sent.</exception>
    public static Task WriteAsync(HttpContext context, ScanPage page, bool wantsBase64, ByteBudget memory) =>
        StreamAsync(context, page.Entries, page, wantsBase64, memory);

    private static long BytesOf(KeyValueEntry entry) => entry.Key.Length + entry.Value.Length + FramingBytes;

    private static async Task StreamAsync(HttpContext context, IReadOnlyList<KeyValueEntry> entries, ScanPage? page, bool wantsBase64, ByteBudget memory)
    {
        long held = 0;
        if (!memory.TryHold(ref held, entries.Sum(BytesOf)))
            throw new ApiException(ApiError.NoRoom);
        try
        {
            context.Response.ContentType = ApiResponse.Json;
            if (HttpMethods.IsHead(context.Request.Method))
                return;
            PipeWriter body = context.Response.BodyWriter;
            using Utf8JsonWriter json = new(body, ApiResponse.WriterOptions);
            if (page is not null)
            {
                json.WriteStartObject();
                json.WriteStartArray("entries"u8);
            }

            foreach (KeyValueEntry entry in entries)
                await WriteEntryAsync(json, body, entry, wantsBase64, context.RequestAborted).ConfigureAwait(false);
            if (page is { } found)
            {
                json.WriteEndArray();
                json.WriteNumber("revision"u8, found.Revision);
                json.WriteBoolean("more"u8, found.More);
                json.WriteEndObject();
            }

            json.Flush();
            body.Write("\n"u8);
            if (!context.Response.HasStarted)
                context.Response.ContentLength = json.BytesCommitted + 1;
            await body.FlushAsync(context.RequestAborted).ConfigureAwait(false);
        }
        finally
        {
            memory.Release(ref held);
        }
    }

    private static async ValueTask WriteEntryAsync(Utf8JsonWriter json, PipeWriter body, KeyValueEntry entry, bool wantsBase64, CancellationToken aborted)
    {
        json.WriteStartObject();
        bool asBase64 = WriteKey(json, entry, wantsBase64);
        json.WritePropertyName("value"u8);
        ReadOnlyMemory<byte> rest = entry.Value;
        do
        {
            ReadOnlyMemory<byte> piece = rest[..Math.Min(rest.Length, PieceBytes)];
            rest = rest[piece.Length..];
            if (asBase64)
                json.WriteBase64StringSegment(piece.Span, isFinalSegment: rest.IsEmpty);
            else
                json.WriteStringValueSegment(piece.Span, isFinalSegment: rest.IsEmpty);
            json.Flush();
            if (body.UnflushedBytes >= FlushBytes)
                await body.FlushAsync(aborted).ConfigureAwait(false);
        }
        while (!rest.IsEmpty);
        WriteRevision(json, entry, asBase64);
        json.WriteEndObject();
    }

    /// <returns>Whether the value follows as base64.</returns>
    private static bool WriteKey(Utf8JsonWriter json, KeyValueEntry entry, bool wantsBase64)
    {
        bool isText = ApiResponse.IsText(entry.Key.Span);
        ApiResponse.WriteBytes(json, "key"u8, entry.Key.Span, asBase64: !isText);
        if (!isText)
            json.WriteString("key_encoding"u8, "base64"u8);
        return wantsBase64 || !ApiResponse.IsText(entry.Value.Span);
    }

    private static void WriteRevision(Utf8JsonWriter json, KeyValueEntry entry, bool isBase64)
    {
        if (isBase64)
            json.WriteString("encoding"u8, "base64"u8);
        json.WriteNumber("revision"u8, entry.Revision);
    }
}
