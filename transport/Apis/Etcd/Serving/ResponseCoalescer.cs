using System.Buffers;
using System.IO.Pipelines;
using DEngine.Connection;
using DEngine.Network.Limits;
using DEngine.Server.Http;
using Microsoft.AspNetCore.Connections;
using Microsoft.AspNetCore.Http.Features;

namespace DEngine.Etcd.Serving;

/// <summary>
/// Coalesces the responses of one commit into one write. Kestrel flushes each response, which costs a system call here and another at the client. The responses
/// therefore wait in a pipe whose reader is queued on the thread pool after the handlers that have yet to respond. A TLS connection already has such a pipe.
/// </summary>
internal static class ResponseCoalescer
{
    private static readonly PipeOptions Options = new(
        readerScheduler: PipeScheduler.ThreadPool, writerScheduler: PipeScheduler.Inline,
        pauseWriterThreshold: ByteBudget.FreeBytes, resumeWriterThreshold: ByteBudget.FreeBytes / 2, useSynchronizationContext: false);

    public static ConnectionDelegate Around(ConnectionDelegate http2) =>
        connection => connection.Features.Get<ITlsConnectionFeature>() is null ? ServeAsync(http2, connection) : http2(connection);

    private static async Task ServeAsync(ConnectionDelegate http2, ConnectionContext connection)
    {
        (IDuplexPipe transport, Pipe responses) = (connection.Transport, new Pipe(Options));
        connection.Transport = new DuplexPipe(transport.Input, responses.Writer);
        Task sending = SendAsync(responses.Reader, transport.Output);
        try
        {
            await http2(connection).ConfigureAwait(false);
        }
        finally
        {
            await responses.Writer.CompleteAsync().ConfigureAwait(false);
            await sending.ConfigureAwait(false);
            connection.Transport = transport;
        }
    }

    private static async Task SendAsync(PipeReader responses, PipeWriter connection)
    {
        try
        {
            for (ReadResult read = default; !read.IsCompleted; responses.AdvanceTo(read.Buffer.End))
            {
                read = await responses.ReadAsync().ConfigureAwait(false);
                foreach (ReadOnlyMemory<byte> piece in read.Buffer) connection.Write(piece.Span);
                if ((await connection.FlushAsync().ConfigureAwait(false)).IsCompleted) return;
            }
        }
        catch (Exception error) when (TcpSockets.IsConnectionGone(error))
        {
            // Kestrel's reader also notices that the connection has ended.
        }
        finally
        {
            await responses.CompleteAsync().ConfigureAwait(false);
        }
    }
}
