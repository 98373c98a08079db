using System.Buffers;
using System.IO.Pipelines;
using DEngine.Network.Access;
using DEngine.Server.Http;
using Microsoft.AspNetCore.Connections;

namespace DEngine.Etcd.Serving;

/// <summary>
/// Throttles the input of an unauthenticated HTTP/2 connection. Kestrel builds a stream and its headers before any handler can reject it, and a few bytes can
/// expand to 80 KB of headers. Kestrel therefore gets these bytes in small pieces, from a few connections at a time, and the handlers run between the pieces.
/// </summary>
internal sealed class UnauthenticatedFrameThrottle(ConnectionContext connection, ConnectionAuthentication authentication, SemaphoreSlim turns) : PipeReader
{
    public const int TurnsMax = 4;

    private const int PieceBytes = 256;

    /// <summary>RFC 9113, sections 3.4, 4.1 and 6.2.</summary>
    private const int PrefaceBytes = 24, FrameHeadBytes = 9, HeadersType = 1, EndHeadersFlag = 4;

    private readonly PipeReader _input = connection.Transport.Input;
    private readonly byte[] _head = new byte[FrameHeadBytes];
    private ReadOnlySequence<byte> _piece;
    private int _headBytes;
    private long _bytesBeforeHead = PrefaceBytes;

    /// <param name="http2">Serves the connection.</param>
    /// <param name="turns">Shared by all connections, with <see cref="TurnsMax"/> slots.</param>
    public static ConnectionDelegate Around(ConnectionDelegate http2, SemaphoreSlim turns) => connection =>
    {
        if (connection.Features.Get<ConnectionAuthentication>() is { IsUnauthenticated: true } authentication)
            connection.Transport = new DuplexPipe(new UnauthenticatedFrameThrottle(connection, authentication, turns), connection.Transport.Output);
        return http2(connection);
    };

    public override ValueTask<ReadResult> ReadAsync(CancellationToken cancellationToken = default) =>
        _bytesBeforeHead >= 0 && authentication.IsUnauthenticated ? ReadPieceAsync(cancellationToken) : ReadFreely(cancellationToken);

    public override bool TryRead(out ReadResult result)
    {
        result = default;
        return false;
    }

    public override void AdvanceTo(SequencePosition consumed) => AdvanceTo(consumed, consumed);

    public override void AdvanceTo(SequencePosition consumed, SequencePosition examined)
    {
        if (!_piece.IsEmpty) Scan(_piece.Slice(0, consumed));
        _piece = default;
        _input.AdvanceTo(consumed, examined);
    }

    public override void CancelPendingRead() => _input.CancelPendingRead();

    public override void Complete(Exception? exception = null) => _input.Complete(exception);

    /// <summary>
    /// Reads without throttling. Frame boundaries are no longer tracked from here on, so the connection stays unthrottled even if authentication is disabled
    /// and enabled again.
    /// </summary>
    private ValueTask<ReadResult> ReadFreely(CancellationToken cancellationToken)
    {
        _bytesBeforeHead = -1;
        return _input.ReadAsync(cancellationToken);
    }

    private async ValueTask<ReadResult> ReadPieceAsync(CancellationToken cancellationToken)
    {
        ReadResult read = await _input.ReadAsync(cancellationToken).ConfigureAwait(false);
        await turns.WaitAsync(CancellationToken.None).ConfigureAwait(false);

        // Yielding queues this read after the handlers of earlier pieces.
        await Task.Yield();
        turns.Release();
        _piece = read.Buffer.Slice(0, Math.Min(read.Buffer.Length, PieceBytes));
        return new ReadResult(_piece, read.IsCanceled, read.IsCompleted && _piece.Length == read.Buffer.Length);
    }

    /// <summary>
    /// Tracks frame boundaries, and aborts the connection if a call's headers do not fit in one frame of 16 KiB. Such headers would be buffered until the next
    /// frame arrives, and no handler would know about them.
    /// </summary>
    private void Scan(ReadOnlySequence<byte> bytes)
    {
        for (SequenceReader<byte> reader = new(bytes); !reader.End;)
        {
            long skipped = Math.Min(_bytesBeforeHead, reader.Remaining);
            reader.Advance(skipped);
            _bytesBeforeHead -= skipped;
            if (!reader.TryRead(out _head[_headBytes]) || ++_headBytes < FrameHeadBytes) continue;
            (_headBytes, _bytesBeforeHead) = (0, (_head[0] << 16) | (_head[1] << 8) | _head[2]);
            if (_head[3] == HeadersType && (_head[4] & EndHeadersFlag) == 0 && authentication.IsUnauthenticated)
                connection.Abort(new ConnectionAbortedException("The headers of an unauthenticated call do not fit in one HTTP/2 frame."));
        }
    }
}
