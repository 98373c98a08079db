using System.Net.Sockets;
using System.Text;
using System.Text.Encodings.Web;
using System.Text.Json;
using DEngine.Network.Limits;

namespace DEngine.Network;

/// <summary>The HTTP handling that a port does without the HTTP server: recognizing health checks, and rejecting requests.</summary>
internal static class PlainHttp
{
    /// <summary>A request whose headers are longer than this is not treated as a health check.</summary>
    public const int HeadBytesMax = 4096;

    public static readonly ReadOnlyMemory<byte> NoApi = CreateResponse("400 Bad Request", ErrorCodes.InvalidRequest,
        "This node is embedded in an application and has no HTTP API. Nothing was done. Enable the API with AddDEngineHttpApi() or WithHttpApi() from the "
        + "DEngine.AspNetCore package, or call the equivalent EmbeddedEngine method, such as GetStatusAsync or ReplaceMemberAsync (docs/guides/embedding.md).");

    public static readonly ReadOnlyMemory<byte> NoConnectionSlot =
        CreateResponse("429 Too Many Requests\r\nRetry-After: 1", ErrorCodes.Overloaded, $"Nothing was done. {PortConnectionSlots.RejectionMessage}");

    public static readonly ReadOnlyMemory<byte> LongHead = CreateResponse("431 Request Header Fields Too Large", ErrorCodes.TooLarge,
        "The request headers are too large: the metrics port accepts at most 4 KiB. Omit cookies and tokens, which this port ignores.");

    public static readonly ReadOnlyMemory<byte> NeedsTls = CreateResponse("400 Bad Request", ErrorCodes.InvalidRequest,
        "This node requires TLS. Nothing was done. If it has a secret (cluster.secret), set DENGINE_SECRET. Otherwise, and in other tools than dengine, "
        + "use https://, and pass the CA certificate with --cacert.");

    private static readonly TimeSpan HeadPause = TimeSpan.FromMilliseconds(50);

    /// <summary>Waits until a request's headers have arrived or have filled the buffer, without consuming them.</summary>
    /// <returns>The number of bytes in the buffer, or 0 if the connection has been closed.</returns>
    public static async ValueTask<int> PeekHeadAsync(Socket socket, Memory<byte> buffer, CancellationToken deadline)
    {
        while (true)
        {
            int count = await FirstBytes.ReceiveAsync(socket, buffer, SocketFlags.Peek, deadline).ConfigureAwait(false);
            if (count == 0 || count == buffer.Length || IsHeadComplete(buffer.Span[..count])) return count;
            await Task.Delay(HeadPause, deadline).ConfigureAwait(false);
        }
    }

    public static bool IsHealthCheck(ReadOnlySpan<byte> head) =>
        IsHeadComplete(head) && FirstWordsOf(head) is [var method, var path, ..] && IsHealthCheck(method, path);

    /// <summary>
    /// Returns whether a request is a health check. <c>/top</c> counts as one, because it identifies the caller that has used up the node's connections.
    /// </summary>
    public static bool IsHealthCheck(string method, string? path) =>
        IsProbe(method, path) || (method is "GET" or "HEAD" && path is "/metrics" or "/cluster" or "/top");

    public static bool BeginsWithProbe(ReadOnlySpan<byte> head) => FirstWordsOf(head) is [var method, var path, ..] && IsProbe(method, path);

    /// <summary>Returns whether a request is a health check that reveals nothing but the node's health, so that anyone may make it.</summary>
    public static bool IsProbe(string method, string? path) =>
        method is "GET" or "HEAD" && path is "/healthz" or "/health" or "/livez" or "/readyz" or "/primary" or "/replica";

    /// <summary>
    /// Sends a response, and then reads the request to its end. Closing a socket with unread bytes would reset the connection, and the response would be lost.
    /// </summary>
    public static async Task RespondAsync(Socket socket, ReadOnlyMemory<byte> response, Memory<byte> buffer, CancellationToken deadline)
    {
        if (socket.SafeHandle.IsClosed) return;
        await socket.SendAsync(response, deadline).ConfigureAwait(false);
        socket.Shutdown(SocketShutdown.Send);
        while (await FirstBytes.ReceiveAsync(socket, buffer, SocketFlags.None, deadline).ConfigureAwait(false) > 0) await Task.Yield();
    }

    /// <summary>Returns whether the request's headers are complete. Empty lines before the request do not count as their end.</summary>
    public static bool IsHeadComplete(ReadOnlySpan<byte> head)
    {
        ReadOnlySpan<byte> request = head.TrimStart("\r\n"u8);
        return request.IndexOf("\n\r\n"u8) >= 0 || request.IndexOf("\n\n"u8) >= 0;
    }

    public static byte[] BadCertificate(string reason) => CreateResponse("401 Unauthorized", BadCertificateBody(reason));

    public static byte[] BadCertificateBody(string reason) =>
        Body(ErrorCodes.Unauthenticated,
            JsonEncodedText.Encode(BadCertificateMessage(reason), JavaScriptEncoder.UnsafeRelaxedJsonEscaping).Value);

    public static string BadCertificateMessage(string reason) => $"The node rejected the connection: {reason}.";

    private static string[] FirstWordsOf(ReadOnlySpan<byte> head) => Encoding.ASCII.GetString(head[..Math.Min(head.Length, 16)]).Split(' ', '?');

    private static byte[] CreateResponse(string status, string code, string message) => CreateResponse(status, Body(code, message));

    private static byte[] CreateResponse(string status, byte[] body) =>
    [
        .. Encoding.UTF8.GetBytes($"HTTP/1.1 {status}\r\nContent-Type: application/json\r\nContent-Length: {body.Length}\r\nConnection: close\r\n\r\n"),
        .. body,
    ];

    private static byte[] Body(string code, string message) => Encoding.UTF8.GetBytes($"{{\"error\":\"{code}\",\"message\":\"{message}\"}}\n");
}
