using System.Buffers;
using System.Buffers.Text;
using DEngine.Server.Http;

namespace DEngine.Etcd.Gateway;

/// <summary>
/// Makes each line of a stream one chunk of HTTP/1.1, because some clients parse each chunk by itself. Kestrel would begin a chunk at each flush, and a long line
/// has many.
/// </summary>
internal static class LineChunks
{
    /// <summary>A line of so many bytes follows.</summary>
    public static async ValueTask BeginAsync(HttpContext context, long length)
    {
        if (!context.Response.HasStarted)
        {
            context.Response.ContentType = ApiResponse.Json;
            if (HasChunks(context)) context.Response.Headers.TransferEncoding = "chunked";
            await context.Response.StartAsync().ConfigureAwait(false);
        }

        if (!HasChunks(context)) return;
        _ = Utf8Formatter.TryFormat(length, context.Response.BodyWriter.GetSpan(16), out int digits, 'x');
        context.Response.BodyWriter.Advance(digits);
        context.Response.BodyWriter.Write("\r\n"u8);
    }

    /// <summary>The line has been written.</summary>
    public static void End(HttpContext context)
    {
        if (HasChunks(context)) context.Response.BodyWriter.Write("\r\n"u8);
    }

    public static async Task EndStreamAsync(HttpContext context)
    {
        if (context.Response.HasStarted && HasChunks(context)) _ = await context.Response.BodyWriter.WriteAsync("0\r\n\r\n"u8.ToArray()).ConfigureAwait(false);
    }

    private static bool HasChunks(HttpContext context) => HttpProtocol.IsHttp11(context.Request.Protocol);
}
