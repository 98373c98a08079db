using System.Buffers;
using System.IO.Pipelines;
using DEngine.Network.Access;
using DEngine.Network.Limits;
using Microsoft.AspNetCore.Connections;

namespace DEngine.Server.Http;

/// <summary>
/// The input of an HTTP/1.1 connection without a login. Kestrel keeps the head of a request until its end has come, so a long head takes room that all such
/// connections share, and the connection is closed if there is none.
/// </summary>
internal sealed class StrangerHeads(ConnectionContext connection, ConnectionLogin login, ByteBudget memory) : PipeReader
{
    /// <summary>Some 25 heads of the greatest length.</summary>
    public const long BytesMax = 1 << 20;

    private readonly PipeReader _input = connection.Transport.Input;
    private readonly JsonRefusals _output = (JsonRefusals)connection.Transport;
    private ReadOnlySequence<byte> _buffer;
    private long _requests;
    private long _headBytes;
    private long _share;

    /// <param name="next">Is called with the output of <see cref="JsonRefusals"/>, which knows when a head has ended.</param>
    /// <param name="memory">For the long heads of all connections.</param>
    public static ConnectionDelegate Around(ConnectionDelegate next, ByteBudget memory) =>
        connection => connection.Features.Get<ConnectionLogin>() is { IsStranger: true } login ? new StrangerHeads(connection, login, memory).ServeAsync(next) : next(connection);

    public override ValueTask<ReadResult> ReadAsync(CancellationToken cancellationToken = default)
    {
        if (login.IsStranger) return ReadCountedAsync(cancellationToken);
        (_buffer, _headBytes) = (default, 0);
        memory.Release(ref _share);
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
            memory.Release(ref _share);
        }
    }

    private async ValueTask<ReadResult> ReadCountedAsync(CancellationToken cancellationToken)
    {
        if (_requests != _output.Requests)
        {
            (_requests, _headBytes) = (_output.Requests, 0);
            memory.Release(ref _share);
        }

        ReadResult read = await _input.ReadAsync(cancellationToken).ConfigureAwait(false);
        _buffer = read.Buffer;
        return read;
    }

    /// <summary>A line that has not ended is examined and stays in the buffer.</summary>
    private void Count(long consumedBytes, long unendedBytes)
    {
        _headBytes += consumedBytes;
        if (!memory.TryHold(ref _share, _headBytes + unendedBytes))
            connection.Abort(new ConnectionAbortedException("Too many large unauthenticated requests."));
    }
}
