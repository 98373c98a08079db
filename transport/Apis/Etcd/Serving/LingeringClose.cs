using System.IO.Pipelines;
using DEngine.Connection;
using DEngine.Server.Http;
using Microsoft.AspNetCore.Connections;

namespace DEngine.Etcd.Serving;

/// <summary>
/// Keeps a connection open for a moment after Kestrel's last GOAWAY, until the client closes it. A call that races with the GOAWAY would make a closed socket
/// send a reset, and the client could lose the frame that says that the call was not accepted.
/// </summary>
internal static class LingeringClose
{
    private static readonly TimeSpan LingerTimeout = TimeSpan.FromSeconds(1);

    public static ConnectionDelegate Around(ConnectionDelegate http2) => async connection =>
    {
        IDuplexPipe transport = connection.Transport;
        connection.Transport = new DuplexPipe(new OpenReader(transport.Input), transport.Output);
        await http2(connection).ConfigureAwait(false);
        connection.Transport = transport;
        await DiscardAsync(transport.Input).ConfigureAwait(false);
    };

    private static async Task DiscardAsync(PipeReader input)
    {
        using CancellationTokenSource deadline = new(LingerTimeout);
        try
        {
            for (ReadResult read = default; !read.IsCompleted; input.AdvanceTo(read.Buffer.End))
                read = await input.ReadAsync(deadline.Token).ConfigureAwait(false);
        }
        catch (Exception error) when (error is OperationCanceledException || TcpSockets.IsConnectionGone(error))
        {
            // The connection is closed now.
        }
        catch (InvalidOperationException)
        {
            // Kestrel leaves unfinished the read in which it saw the client close the connection.
        }
    }

    /// <summary>A reader whose completion does not complete the connection's input.</summary>
    private sealed class OpenReader(PipeReader input) : PipeReader
    {
        public override ValueTask<ReadResult> ReadAsync(CancellationToken cancellationToken = default) => input.ReadAsync(cancellationToken);

        public override bool TryRead(out ReadResult result) => input.TryRead(out result);

        public override void AdvanceTo(SequencePosition consumed) => input.AdvanceTo(consumed);

        public override void AdvanceTo(SequencePosition consumed, SequencePosition examined) => input.AdvanceTo(consumed, examined);

        public override void CancelPendingRead() => input.CancelPendingRead();

        public override void Complete(Exception? exception = null)
        {
        }
    }
}
