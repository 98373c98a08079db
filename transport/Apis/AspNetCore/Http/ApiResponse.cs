using System.Buffers;
using System.IO.Pipelines;
using System.Text.Encodings.Web;
using System.Text.Json;
using System.Text.Unicode;

namespace DEngine.Server.Http;

/// <summary>
/// Writes responses. JSON and text end with a newline, so that a terminal's prompt stays on its own line. A JSON body is built in a thread-local buffer, and
/// passed to the server in one piece, with its length, before anything is awaited.
/// </summary>
internal static class ApiResponse
{
    public const string Json = "application/json";
    private const int KeptBufferBytesMax = 1 << 20;

    /// <summary>The JSON writer options. Responses are never embedded in HTML, so relaxed escaping is safe and keeps letters readable.</summary>
    public static readonly JsonWriterOptions WriterOptions = new() { Encoder = JavaScriptEncoder.UnsafeRelaxedJsonEscaping, SkipValidation = true };

    [ThreadStatic]
    private static ArrayBufferWriter<byte>? _threadBuffer;

    [ThreadStatic]
    private static Utf8JsonWriter? _threadWriter;

    /// <summary>Builds a JSON object that will be a part of a response.</summary>
    public static JsonElement ToElement(Action<Utf8JsonWriter> writeFields)
    {
        ArrayBufferWriter<byte> buffer = new();
        using (Utf8JsonWriter json = new(buffer, WriterOptions))
        {
            json.WriteStartObject();
            writeFields(json);
            json.WriteEndObject();
        }

        return JsonElement.Parse(buffer.WrittenSpan, new JsonDocumentOptions { MaxDepth = ExcerptJson.ResponseDepthMax });
    }

    public static Task WriteAsync<TState>(HttpContext context, TState state, Action<Utf8JsonWriter, TState> write) =>
        WriteAsync(context, StatusCodes.Status200OK, state, write);

    public static Task WriteErrorAsync(HttpContext context, ApiError error)
    {
        RequestNotes.Of(context)?.Outcome = HttpCounting.OutcomeOf(error);
        if (error.IsWorthRetrying)
            context.Response.Headers.RetryAfter = "1";
        if (error.Status == StatusCodes.Status401Unauthorized)
            context.Response.Headers.WWWAuthenticate = "Bearer";
        return WriteAsync(context, error.Status, error, WriteError);
    }

    public static void WriteError(Utf8JsonWriter json, ApiError error)
    {
        json.WriteString("error"u8, error.Code);
        json.WriteString("message"u8, error.Message);
        if (error.Leader is { } leader)
            WriteLeader(json, leader.NodeId, leader.Address);
        if (error.CompactRevision is { } revision)
            json.WriteNumber("compact_revision"u8, revision);
        if (error.KeptAfter is { } position)
            json.WriteString("kept_after"u8, position.ToString());
        if (error.HasProgressed)
            json.WriteBoolean("has_progressed"u8, true);
    }

    public static Task WriteTextAsync(HttpContext context, string contentType, ReadOnlyMemory<byte> text) =>
        Send(context, StatusCodes.Status200OK, contentType, text);

    public static void WriteLeader(Utf8JsonWriter json, uint id, string? address)
    {
        json.WriteStartObject("leader"u8);
        json.WriteNumber("id"u8, id);
        json.WriteString("address"u8, address);
        json.WriteEndObject();
    }

    /// <summary>Writes bytes as a text or base64 property. For base64, the caller must also write a property that states the encoding.</summary>
    public static void WriteBytes(Utf8JsonWriter json, ReadOnlySpan<byte> name, ReadOnlySpan<byte> bytes, bool asBase64)
    {
        if (asBase64)
            json.WriteBase64String(name, bytes);
        else
            json.WriteString(name, bytes);
    }

    public static bool IsText(ReadOnlySpan<byte> bytes) => Utf8.IsValid(bytes);

    private static Task WriteAsync<TState>(HttpContext context, int status, TState state, Action<Utf8JsonWriter, TState> write)
    {
        ArrayBufferWriter<byte> buffer = _threadBuffer ??= new ArrayBufferWriter<byte>(1_024);
        Utf8JsonWriter json = _threadWriter ??= new Utf8JsonWriter(buffer, WriterOptions);
        buffer.ResetWrittenCount();
        json.Reset(buffer);
        json.WriteStartObject();
        write(json, state);
        json.WriteEndObject();
        json.Flush();
        buffer.Write("\n"u8);

        ReadOnlyMemory<byte> response = buffer.WrittenMemory;
        if (buffer.Capacity > KeptBufferBytesMax)
            (_threadBuffer, _threadWriter) = (null, null);
        return Send(context, status, Json, response);
    }

    private static Task Send(HttpContext context, int status, string contentType, ReadOnlyMemory<byte> body)
    {
        HttpResponse response = context.Response;
        response.StatusCode = status;
        response.ContentType = contentType;
        response.ContentLength = body.Length;
        // A response to HEAD has the body's length but no body. For other methods, the bytes are copied before the call returns.
        ValueTask<FlushResult> flushed = response.BodyWriter.WriteAsync(HttpMethods.IsHead(context.Request.Method) ? default : body);
        return flushed.IsCompletedSuccessfully ? Done(flushed) : flushed.AsTask();
    }

    private static Task Done(ValueTask<FlushResult> flushed)
    {
        _ = flushed.Result;
        return Task.CompletedTask;
    }
}
