using System.Buffers;
using System.IO.Pipelines;
using DEngine.Connection;
using DEngine.Network.Limits;
using DEngine.Server.Http;
using Microsoft.AspNetCore.Connections;
using Microsoft.AspNetCore.Http.Features;

namespace DEngine.Etcd.Serving;

/// <summary>
/// Sends the answers of one commit in one piece. Kestrel flushes each, and that is a system call here and another at the client. So they wait in a pipe whose
/// reader queues up on the pool behind the handlers that are still to answer. A connection with TLS has such a pipe already.
/// </summary>
internal static class GatheredAnswers
{
    private static readonly PipeOptions Options = new(
        readerScheduler: PipeScheduler.ThreadPool, writerScheduler: PipeScheduler.Inline,
        pauseWriterThreshold: ByteBudget.FreeBytes, resumeWriterThreshold: ByteBudget.FreeBytes / 2, useSynchronizationContext: false);

    public static ConnectionDelegate Around(ConnectionDelegate http2) =>
        connection => connection.Features.Get<ITlsConnectionFeature>() is null ? ServeAsync(http2, connection) : http2(connection);

    private static async Task ServeAsync(ConnectionDelegate http2, ConnectionContext connection)
    {
        (IDuplexPipe transport, Pipe answers) = (connection.Transport, new Pipe(Options));
        connection.Transport = new DuplexPipe(transport.Input, answers.Writer);
        Task sending = SendAsync(answers.Reader, transport.Output);
        try
        {
            await http2(connection).ConfigureAwait(false);
        }
        finally
        {
            await answers.Writer.CompleteAsync().ConfigureAwait(false);
            await sending.ConfigureAwait(false);
            connection.Transport = transport;
        }
    }

    private static async Task SendAsync(PipeReader answers, PipeWriter connection)
    {
        try
        {
            for (ReadResult read = default; !read.IsCompleted; answers.AdvanceTo(read.Buffer.End))
            {
                read = await answers.ReadAsync().ConfigureAwait(false);
                foreach (ReadOnlyMemory<byte> piece in read.Buffer) connection.Write(piece.Span);
                if ((await connection.FlushAsync().ConfigureAwait(false)).IsCompleted) return;
            }
        }
        catch (Exception error) when (TcpSockets.IsConnectionGone(error))
        {
            // Kestrel's reader sees the end too.
        }
        finally
        {
            await answers.CompleteAsync().ConfigureAwait(false);
        }
    }
}
