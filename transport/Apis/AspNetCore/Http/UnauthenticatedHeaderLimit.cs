using System.Buffers;
using System.IO.Pipelines;
using DEngine.Network.Access;
using DEngine.Network.Limits;
using Microsoft.AspNetCore.Connections;

namespace DEngine.Server.Http;

/// <summary>
/// Limits the request headers on an unauthenticated HTTP/1.1 connection, by wrapping its input. Kestrel buffers a request's headers until they are complete, so
/// large headers are charged to a budget that all such connections share. The connection is closed if the budget is exhausted.
/// </summary>
internal sealed class UnauthenticatedHeaderLimit(ConnectionContext connection, ConnectionAuthentication authentication, ByteBudget memory) : PipeReader
{
    /// <summary>The shared budget, which is enough for about 25 requests with a request line and headers of the maximum size.</summary>
    public const long BytesMax = 1 << 20;

    private readonly PipeReader _input = connection.Transport.Input;
    private readonly JsonRejectionWriter _output = (JsonRejectionWriter)connection.Transport;
    private ReadOnlySequence<byte> _buffer;
    private long _requests;
    private long _headBytes;
    private long _reservedBytes;

    /// <param name="next">
    /// The next step of the connection pipeline. The connection's transport must be a <see cref="JsonRejectionWriter"/>, which knows
    /// when a request's headers have ended.
    /// </param>
    /// <param name="memory">The budget for the large headers of all connections.</param>
    public static ConnectionDelegate Around(ConnectionDelegate next, ByteBudget memory) =>
        connection => connection.Features.Get<ConnectionAuthentication>() is { IsUnauthenticated: true } authentication
            ? new UnauthenticatedHeaderLimit(connection, authentication, memory).ServeAsync(next)
            : next(connection);

    public override ValueTask<ReadResult> ReadAsync(CancellationToken cancellationToken = default)
    {
        if (authentication.IsUnauthenticated) return ReadCountedAsync(cancellationToken);
        (_buffer, _headBytes) = (default, 0);
        memory.Release(ref _reservedBytes);
        return _input.ReadAsync(cancellationToken);
    }

    public override bool TryRead(out ReadResult result)
    {
        bool isRead = _input.TryRead(out result);
        _buffer = result.Buffer;
        return isRead;
    }

    public override void AdvanceTo(SequencePosition consumed) => AdvanceTo(consumed, consumed);

    public override void AdvanceTo(SequencePosition consumed, SequencePosition examined)
    {
        if (!_buffer.IsEmpty && !_output.IsHandled) Count(_buffer.Slice(0, consumed).Length, _buffer.Slice(consumed, examined).Length);
        _buffer = default;
        _input.AdvanceTo(consumed, examined);
    }

    public override void CancelPendingRead() => _input.CancelPendingRead();

    public override void Complete(Exception? exception = null) => _input.Complete(exception);

    private async Task ServeAsync(ConnectionDelegate next)
    {
        connection.Transport = new DuplexPipe(this, _output);
        try
        {
            await next(connection).ConfigureAwait(false);
        }
        finally
        {
            memory.Release(ref _reservedBytes);
        }
    }

    private async ValueTask<ReadResult> ReadCountedAsync(CancellationToken cancellationToken)
    {
        if (_requests != _output.Requests)
        {
            (_requests, _headBytes) = (_output.Requests, 0);
            memory.Release(ref _reservedBytes);
        }

        ReadResult read = await _input.ReadAsync(cancellationToken).ConfigureAwait(false);
        _buffer = read.Buffer;
        return read;
    }

    /// <summary>Charges the headers that were read so far to the budget. This includes an incomplete line, which is examined but stays in the buffer.</summary>
    private void Count(long consumedBytes, long unendedBytes)
    {
        _headBytes += consumedBytes;
        if (!memory.TryHold(ref _reservedBytes, _headBytes + unendedBytes))
            connection.Abort(new ConnectionAbortedException("Too many large unauthenticated requests."));
    }
}
