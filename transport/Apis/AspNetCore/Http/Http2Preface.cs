using System.Buffers;
using System.IO.Pipelines;
using Microsoft.AspNetCore.Connections;

namespace DEngine.Server.Http;

/// <summary>Distinguishes HTTP/2 from HTTP/1.1 by a connection's first bytes. Kestrel cannot serve both on one endpoint unless it handles TLS itself.</summary>
internal static class Http2Preface
{
    /// <summary>The timeout for the first bytes, which matches Kestrel's timeout for request headers.</summary>
    private static readonly TimeSpan PrefaceTimeout = TimeSpan.FromSeconds(30);

    private static ReadOnlySpan<byte> Start => "PRI"u8;

    public static ConnectionDelegate Choose(ConnectionDelegate http2, ConnectionDelegate http1) => async connection =>
    {
        if (await IsHttp2Async(connection.Transport.Input).ConfigureAwait(false) is { } isHttp2)
            await (isHttp2 ? http2 : http1)(connection).ConfigureAwait(false);
    };

    /// <summary>
    /// Returns whether the connection begins with the HTTP/2 preface, without consuming any bytes. Returns null if the connection has failed or is too slow.
    /// </summary>
    private static async ValueTask<bool?> IsHttp2Async(PipeReader input)
    {
        using CancellationTokenSource deadline = new(PrefaceTimeout);
        try
        {
            while (true)
            {
                ReadResult read = await input.ReadAsync(deadline.Token).ConfigureAwait(false);
                ReadOnlySequence<byte> first = read.Buffer.Slice(0, Math.Min(read.Buffer.Length, Start.Length));
                bool isAlike = Start.StartsWith(first.ToArray());
                bool isDecided = !isAlike || first.Length == Start.Length || read.IsCompleted;
                bool isHttp2 = isAlike && first.Length == Start.Length;
                input.AdvanceTo(first.Start, isDecided ? first.Start : first.End);
                if (isDecided) return isHttp2;
            }
        }
        catch (Exception e) when (e is IOException or OperationCanceledException or System.Net.Sockets.SocketException)
        {
            return null;
        }
    }
}
