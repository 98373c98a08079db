using System.Buffers;
using System.Buffers.Text;
using DEngine.Server.Http;

namespace DEngine.Etcd.Gateway;

/// <summary>
/// Sends each line of a stream as one HTTP/1.1 chunk, because some clients parse each chunk separately. Kestrel would begin a new chunk at each flush, and a
/// long line is flushed many times.
/// </summary>
internal static class LineChunks
{
    /// <summary>Begins the chunk for a line of <paramref name="length"/> bytes.</summary>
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

    /// <summary>Ends the chunk after its line has been written.</summary>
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
