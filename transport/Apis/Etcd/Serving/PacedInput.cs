using System.IO.Pipelines;
using System.Runtime.CompilerServices;
using DEngine.Server.Http;
using Microsoft.AspNetCore.Connections;

namespace DEngine.Etcd.Serving;

/// <summary>
/// Slows down the input of an HTTP/2 connection while the thread pool has a backlog. Kestrel builds a stream and buffers its data before the handler runs, so
/// no limit counts a call that is waiting for a thread. With pacing, such calls wait in the socket instead of on the heap.
/// </summary>
internal sealed class PacedInput(PipeReader input, SemaphoreSlim turns, CancellationToken closed) : PipeReader
{
    public const int TurnsMax = 4;

    private const int BacklogMax = 512;

    /// <param name="http2">Serves the connection.</param>
    /// <param name="turns">Shared by all connections, with <see cref="TurnsMax"/> slots.</param>
    public static ConnectionDelegate Around(ConnectionDelegate http2, SemaphoreSlim turns) => connection =>
    {
        connection.Transport = new DuplexPipe(new PacedInput(connection.Transport.Input, turns, connection.ConnectionClosed), connection.Transport.Output);
        return http2(connection);
    };

    [AsyncMethodBuilder(typeof(PoolingAsyncValueTaskMethodBuilder<>))]
    public override async ValueTask<ReadResult> ReadAsync(CancellationToken cancellationToken = default)
    {
        ReadResult read = await input.ReadAsync(cancellationToken).ConfigureAwait(false);
        if (ThreadPool.PendingWorkItemCount <= BacklogMax) return read;

        try
        {
            // Kestrel frees the streams of a closed connection only when this read has ended.
            await turns.WaitAsync(closed).ConfigureAwait(false);
        }
        catch (OperationCanceledException)
        {
            input.AdvanceTo(read.Buffer.End);
            throw new ConnectionAbortedException();
        }

        // Yielding queues this read after the waiting handlers. It does not wait for the backlog to end, because an embedding application may always have one.
        await Task.Yield();
        turns.Release();
        return read;
    }

    public override bool TryRead(out ReadResult result) => input.TryRead(out result);

    public override void AdvanceTo(SequencePosition consumed) => input.AdvanceTo(consumed);

    public override void AdvanceTo(SequencePosition consumed, SequencePosition examined) => input.AdvanceTo(consumed, examined);

    public override void CancelPendingRead() => input.CancelPendingRead();

    public override void Complete(Exception? exception = null) => input.Complete(exception);
}
