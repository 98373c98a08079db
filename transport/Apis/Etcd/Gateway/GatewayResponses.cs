using System.Buffers;
using System.Text.Json;
using DEngine.Etcd.Serving;
using DEngine.Server.Http;
using Google.Protobuf;
using Grpc.Core;
using Microsoft.AspNetCore.WebUtilities;

namespace DEngine.Etcd.Gateway;

/// <summary>Writes the gateway's responses and errors, in the formats that clients of etcd 3.4 and later versions read.</summary>
internal static class GatewayResponses
{
    /// <summary>A response larger than this is sent in parts, because its JSON is not charged to any memory budget.</summary>
    private const int PartBytes = 32 << 10;

    private const string DetailHeader = "DEngine-Detail";
    private const int DetailLengthMax = 1000;

    public static Task WriteAsync(HttpContext context, IMessage message) =>
        context.Features.Get<StreamedResponse>() is { } lists ? LongJson.RespondAsync(lists, message, context)
        : message.CalculateSize() > PartBytes ? SendInPartsAsync(context, message)
        : SendAsync(context, StatusCodes.Status200OK, json => ProtoJsonWriter.WriteFields(json, message));

    /// <summary>
    /// Writes an error. The body must match etcd's, because clients compare its text. DEngine's own description of the cause therefore goes into a header, in
    /// printable ASCII.
    /// </summary>
    public static Task WriteErrorAsync(HttpContext context, Status error, int? httpStatus = null, string? cause = null)
    {
        if (cause is not null)
            context.Response.Headers[DetailHeader] = string.Concat(cause.Take(DetailLengthMax).Select(static c => c is >= ' ' and <= '~' ? c : '?'));
        int status = httpStatus ?? HttpStatusOf(error.StatusCode);
        if (status == StatusCodes.Status429TooManyRequests) context.Response.Headers.RetryAfter = "1";
        return SendAsync(context, status, json =>
        {
            json.WriteString("error"u8, error.Detail);
            json.WriteNumber("code"u8, (int)error.StatusCode);
            json.WriteString("message"u8, error.Detail);
        });
    }

    /// <summary>Writes an error as the last line of a stream.</summary>
    public static Task WriteStreamErrorAsync(HttpContext context, Status error)
    {
        int httpStatus = HttpStatusOf(error.StatusCode);
        if (!context.Response.HasStarted) context.Response.StatusCode = httpStatus;
        return WriteLineAsync(context, "error", json =>
        {
            json.WriteNumber("grpc_code"u8, (int)error.StatusCode);
            json.WriteNumber("http_code"u8, httpStatus);
            json.WriteString("message"u8, error.Detail);
            json.WriteString("http_status"u8, ReasonPhrases.GetReasonPhrase(httpStatus));
            json.WriteNumber("code"u8, (int)error.StatusCode);
        }, context.RequestAborted);
    }

    /// <summary>Writes <c>{"name":{…}}</c> as one chunk, because some clients parse each chunk by itself.</summary>
    public static async Task WriteLineAsync(HttpContext context, string name, Action<Utf8JsonWriter> write, CancellationToken cancellationToken)
    {
        ReadOnlyMemory<byte> line = Line(json =>
        {
            json.WriteStartObject(name);
            write(json);
            json.WriteEndObject();
        });
        await LineChunks.BeginAsync(context, line.Length).ConfigureAwait(false);
        context.Response.BodyWriter.Write(line.Span);
        LineChunks.End(context);
        _ = await context.Response.BodyWriter.FlushAsync(cancellationToken).ConfigureAwait(false);
    }

    public static async Task SendAsync(HttpContext context, int status, Action<Utf8JsonWriter> write)
    {
        ReadOnlyMemory<byte> body = Line(write);
        HttpResponse response = context.Response;
        (response.StatusCode, response.ContentType, response.ContentLength) = (status, ApiResponse.Json, body.Length);
        if (!HttpMethods.IsHead(context.Request.Method)) _ = await response.BodyWriter.WriteAsync(body, context.RequestAborted).ConfigureAwait(false);
    }

    private static async Task SendInPartsAsync(HttpContext context, IMessage message)
    {
        HttpResponse response = context.Response;
        response.ContentType = ApiResponse.Json;
        await response.StartAsync(context.RequestAborted).ConfigureAwait(false);
        using Utf8JsonWriter json = new(response.BodyWriter, ApiResponse.WriterOptions);
        long sent = 0;
        await ProtoJsonWriter.WriteObjectAsync(json, message, FlushIfFullAsync).ConfigureAwait(false);
        Commit();
        _ = await response.BodyWriter.WriteAsync("\n"u8.ToArray(), context.RequestAborted).ConfigureAwait(false);

        async ValueTask FlushIfFullAsync()
        {
            if (json.BytesCommitted + json.BytesPending - sent < PartBytes) return;
            Commit();
            _ = await response.BodyWriter.FlushAsync(context.RequestAborted).ConfigureAwait(false);
        }

        void Commit()
        {
            json.Flush();
            sent = json.BytesCommitted;
        }
    }

    private static ReadOnlyMemory<byte> Line(Action<Utf8JsonWriter> write)
    {
        ArrayBufferWriter<byte> buffer = new();
        using (Utf8JsonWriter json = new(buffer, ApiResponse.WriterOptions))
        {
            json.WriteStartObject();
            write(json);
            json.WriteEndObject();
        }

        buffer.Write("\n"u8);
        return buffer.WrittenMemory;
    }

    private static int HttpStatusOf(StatusCode code) => code switch
    {
        StatusCode.InvalidArgument or StatusCode.OutOfRange => StatusCodes.Status400BadRequest,
        StatusCode.Unauthenticated => StatusCodes.Status401Unauthorized,
        StatusCode.PermissionDenied => StatusCodes.Status403Forbidden,
        StatusCode.NotFound => StatusCodes.Status404NotFound,
        StatusCode.Cancelled => StatusCodes.Status408RequestTimeout,
        StatusCode.AlreadyExists or StatusCode.Aborted => StatusCodes.Status409Conflict,
        StatusCode.FailedPrecondition => StatusCodes.Status412PreconditionFailed,
        StatusCode.ResourceExhausted => StatusCodes.Status429TooManyRequests,
        StatusCode.Unimplemented => StatusCodes.Status501NotImplemented,
        StatusCode.Unavailable => StatusCodes.Status503ServiceUnavailable,
        StatusCode.DeadlineExceeded => StatusCodes.Status504GatewayTimeout,
        _ => StatusCodes.Status500InternalServerError,
    };
}
