using System.Buffers;
using System.Net;
using System.Net.Sockets;

namespace DEngine.Connection;

/// <summary>
/// A socket stream that only its callers' threads drive, because the runtime's own asynchronous waits may need the thread pool. A read blocks, even an
/// asynchronous one. A write never blocks: whatever the socket cannot accept is buffered until <see cref="Drain"/>. It supports one reader and one writer at a
/// time, and any thread may dispose of it.
/// </summary>
internal sealed class DirectStream(Socket socket) : Stream
{
    /// <summary>The interval at which a wait checks its cancellation token.</summary>
    private static readonly TimeSpan CancellableWait = TimeSpan.FromMilliseconds(20);

    /// <summary>The timeout of other waits, for systems on which closing a socket does not wake a thread that waits for it.</summary>
    private static readonly TimeSpan LongWait = TimeSpan.FromSeconds(1);

    private ArrayBufferWriter<byte>? _backlog;

    public bool HasBacklog => _backlog is not null;

    public override bool CanRead => true;

    public override bool CanWrite => true;

    public override bool CanSeek => false;

    public override long Length => throw new NotSupportedException();

    public override long Position { get => throw new NotSupportedException(); set => throw new NotSupportedException(); }

    /// <summary>Blocks until the socket is connected.</summary>
    /// <exception cref="SocketException">The connection was not accepted.</exception>
    public void Connect(IPEndPoint target, CancellationToken cancellationToken)
    {
        socket.Blocking = false;
        try
        {
            socket.Connect(target);
        }
        catch (SocketException error) when (error.SocketErrorCode is SocketError.WouldBlock or SocketError.InProgress)
        {
            // Some systems report a failure only as an error, and others as the socket being writable.
            while (!socket.Poll(CancellableWait, SelectMode.SelectWrite) && !socket.Poll(TimeSpan.Zero, SelectMode.SelectError))
                cancellationToken.ThrowIfCancellationRequested();
            if (socket.GetSocketOption(SocketOptionLevel.Socket, SocketOptionName.Error) is int code and not 0) throw new SocketException(code);
        }
    }

    public override int Read(byte[] buffer, int offset, int count) => Receive(buffer.AsSpan(offset, count), CancellationToken.None);

    public override ValueTask<int> ReadAsync(Memory<byte> buffer, CancellationToken cancellationToken = default) =>
        new(Receive(buffer.Span, cancellationToken));

    public override void Write(byte[] buffer, int offset, int count) => Write(buffer.AsSpan(offset, count));

    public override void Write(ReadOnlySpan<byte> buffer)
    {
        if (_backlog is null) buffer = buffer[Send(buffer)..];
        if (!buffer.IsEmpty) (_backlog ??= new ArrayBufferWriter<byte>()).Write(buffer);
    }

    public override ValueTask WriteAsync(ReadOnlyMemory<byte> buffer, CancellationToken cancellationToken = default)
    {
        Write(buffer.Span);
        return ValueTask.CompletedTask;
    }

    /// <summary>Blocks until everything that was written has been sent. Only the writer may call it.</summary>
    public void Drain()
    {
        for (ReadOnlySpan<byte> left = _backlog is null ? [] : _backlog.WrittenSpan; !left.IsEmpty; left = left[Send(left)..])
            socket.Poll(LongWait, SelectMode.SelectWrite);
        _backlog = null;
    }

    public void EndSending() => socket.Shutdown(SocketShutdown.Send);

    public override void Flush()
    {
    }

    public override Task FlushAsync(CancellationToken cancellationToken) => Task.CompletedTask;

    public override long Seek(long offset, SeekOrigin origin) => throw new NotSupportedException();

    public override void SetLength(long value) => throw new NotSupportedException();

    /// <summary>Interrupts the waits of the reader and the writer. Unlike disposal, it does not wait for them.</summary>
    public void Interrupt()
    {
        try
        {
            socket.Shutdown(SocketShutdown.Both);
        }
        catch (Exception error) when (TcpSockets.IsConnectionGone(error))
        {
            // The connection is already closed.
        }
    }

    protected override void Dispose(bool disposing)
    {
        if (disposing) socket.Dispose();
        base.Dispose(disposing);
    }

    private int Receive(Span<byte> buffer, CancellationToken cancellationToken)
    {
        // TLS issues a zero-byte read in order to wait without a buffer.
        if (buffer.IsEmpty) return 0;
        while (true)
        {
            cancellationToken.ThrowIfCancellationRequested();
            if (!socket.Poll(cancellationToken.CanBeCanceled ? CancellableWait : LongWait, SelectMode.SelectRead)
                && !socket.Poll(TimeSpan.Zero, SelectMode.SelectError)) continue;
            int count = socket.Receive(buffer, SocketFlags.None, out SocketError error);
            if (error != SocketError.WouldBlock) return Checked(count, error);
        }
    }

    private int Send(ReadOnlySpan<byte> bytes) =>
        socket.Send(bytes, SocketFlags.None, out SocketError error) is var count && error == SocketError.WouldBlock ? count : Checked(count, error);

    private static int Checked(int count, SocketError error) =>
        error == SocketError.Success ? count : throw new IOException("the connection has failed", new SocketException((int)error));
}
