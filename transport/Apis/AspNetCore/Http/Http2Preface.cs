using System.Buffers;
using System.IO.Pipelines;
using Microsoft.AspNetCore.Connections;

namespace DEngine.Server.Http;

/// <summary>Tells HTTP/2 from HTTP/1.1 by a connection's first bytes. Without TLS of its own, Kestrel cannot serve both at one endpoint.</summary>
internal static class Http2Preface
{
    /// <summary>As long as Kestrel waits for the head of a request.</summary>
    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(30);

    private static ReadOnlySpan<byte> Start => "PRI"u8;

    public static ConnectionDelegate Choose(ConnectionDelegate http2, ConnectionDelegate http1) => async connection =>
    {
        if (await IsHttp2Async(connection.Transport.Input).ConfigureAwait(false) is { } isHttp2)
            await (isHttp2 ? http2 : http1)(connection).ConfigureAwait(false);
    };

    /// <summary>Leaves the bytes unread. Null: the connection has broken, or is too slow.</summary>
    private static async ValueTask<bool?> IsHttp2Async(PipeReader input)
    {
        using CancellationTokenSource deadline = new(Patience);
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
