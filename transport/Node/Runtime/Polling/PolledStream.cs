using System.Net.Sockets;
using System.Runtime.CompilerServices;
using System.Threading.Tasks.Sources;
using DEngine.Tls;

namespace DEngine.Runtime.Polling;

/// <summary>
/// A connection that is served by the loop's <see cref="Poller"/>. A read completes on the event loop, and its continuation runs there. A write is attempted
/// immediately on the caller's thread, and the loop sends whatever did not fit. Only one read and one write may be in progress at a time. Cancellation closes
/// the connection.
/// </summary>
internal sealed class PolledStream(Socket socket, Poller poller, long id) : Stream
{
    private static readonly ConditionalWeakTable<Socket, PolledStream> BySocket = [];

    private readonly Lock _gate = new();
    private readonly Operation _read = new();
    private readonly Operation _write = new();
    private Memory<byte> _readBuffer;
    private ReadOnlyMemory<byte> _unsent;

    /// <summary>
    /// Events are edge-triggered, so these flags record that an event has arrived, and that no call has found the socket empty (or full) since.
    /// </summary>
    private bool _mayRead = true;
    private bool _mayWrite;

    /// <summary>Whether the connection has ended. The end may arrive in the same event as the last bytes.</summary>
    private bool _hasEnded;
    private bool _isQueued;
    private bool _isClosed;

    public long Id => id;

    public Poller Poller => poller;

    /// <summary>Whether this is a peer's connection. Peers are read before clients, and without a time limit.</summary>
    public bool IsPeer { get; init; }

    public override bool CanRead => true;

    public override bool CanWrite => true;

    public override bool CanSeek => false;

    public override long Length => throw new NotSupportedException();

    public override long Position
    {
        get => throw new NotSupportedException();
        set => throw new NotSupportedException();
    }

    /// <summary>Returns the polled stream that the given stream is or wraps, or null if the thread pool reads the stream.</summary>
    public static PolledStream? Under(Stream stream) => (stream is TlsStream tls ? tls.Wire.Driver : stream) as PolledStream;

    /// <summary>
    /// Closes a socket and its polled stream, if it has one. epoll does not report a socket that was closed directly, so its reader would otherwise wait
    /// forever.
    /// </summary>
    public static void Close(Socket socket)
    {
        socket.Dispose();
        if (BySocket.TryGetValue(socket, out PolledStream? stream)) stream.Dispose();
    }

    /// <summary>Registers the socket with epoll. Returns false if that fails, in which case the socket is unchanged.</summary>
    public bool TryBegin(Epoll epoll)
    {
        BySocket.AddOrUpdate(socket, this);
        try
        {
            socket.Blocking = false;
            if (epoll.TryAdd(socket, id)) return true;
            socket.Blocking = true;
        }
        catch (ObjectDisposedException)
        {
            // The socket's owner finds out on its first read that the socket is closed.
        }

        BySocket.Remove(socket);
        return false;
    }

    /// <summary>Reads from the socket. With an empty buffer, it completes when data or the end of the stream may have arrived.</summary>
    public override ValueTask<int> ReadAsync(Memory<byte> buffer, CancellationToken cancellationToken = default)
    {
        short version = _read.Begin(this, cancellationToken);
        bool isReady;
        lock (_gate)
        {
            if (_isClosed) _read.Fail(Closed());
            _readBuffer = buffer;
            _read.IsWaiting = !_isClosed;
            isReady = TryMarkQueued();
        }

        if (isReady) poller.OnReady(this);
        return new ValueTask<int>(_read, version);
    }

    public override ValueTask WriteAsync(ReadOnlyMemory<byte> buffer, CancellationToken cancellationToken = default)
    {
        lock (_gate)
        {
            _unsent = buffer;
            if (Send() is { } error) return ValueTask.FromException(error);
            if (_unsent.IsEmpty) return ValueTask.CompletedTask;
        }

        short version = _write.Begin(this, cancellationToken);
        bool isReady;
        lock (_gate)
        {
            if (_isClosed) _write.Fail(Closed());
            _write.IsWaiting = !_isClosed;
            isReady = _mayWrite;
        }

        if (isReady) Write();
        return new ValueTask(_write, version);
    }

    /// <summary>Handles the socket's epoll events. Call it only on the event loop.</summary>
    public void OnEvents(uint events)
    {
        bool reads, writes;
        lock (_gate)
        {
            _hasEnded |= (events & Epoll.Ended) != 0;
            _mayRead |= (events & (Epoll.Readable | Epoll.Ended)) != 0;
            _mayWrite |= (events & (Epoll.Writable | Epoll.Ended)) != 0;
            (reads, writes) = (TryMarkQueued(), _mayWrite && _write.IsWaiting);
        }

        if (writes) Write();
        if (reads) poller.OnReady(this);
    }

    /// <summary>Completes the pending read, if anything has arrived. Call it only on the event loop.</summary>
    public void Read()
    {
        int count;
        Exception? error;
        lock (_gate)
        {
            _isQueued = false;
            if (!_read.IsWaiting) return;
            count = Receive(out error);
            if (count < 0 && error is null) return;
            _read.IsWaiting = false;
            _readBuffer = default;
        }

        if (error is null) _read.Complete(count);
        else _read.Fail(error);
    }

    public override Task<int> ReadAsync(byte[] buffer, int offset, int count, CancellationToken cancellationToken) =>
        ReadAsync(buffer.AsMemory(offset, count), cancellationToken).AsTask();

    public override Task WriteAsync(byte[] buffer, int offset, int count, CancellationToken cancellationToken) =>
        WriteAsync(buffer.AsMemory(offset, count), cancellationToken).AsTask();

    public override Task FlushAsync(CancellationToken cancellationToken) => Task.CompletedTask;

    public override void Flush()
    {
    }

    public override int Read(byte[] buffer, int offset, int count) => throw new NotSupportedException();

    public override void Write(byte[] buffer, int offset, int count) => throw new NotSupportedException();

    public override long Seek(long offset, SeekOrigin origin) => throw new NotSupportedException();

    public override void SetLength(long value) => throw new NotSupportedException();

    /// <summary>Closes the connection without involving the event loop, which may be hung. Thread-safe.</summary>
    protected override void Dispose(bool disposing)
    {
        lock (_gate)
        {
            _isClosed = true;
            if (_read.IsWaiting) _read.Fail(Closed());
            if (_write.IsWaiting) _write.Fail(Closed());
            _read.IsWaiting = _write.IsWaiting = false;
        }

        socket.Dispose();
        poller.OnClosed(this);
        base.Dispose(disposing);
    }

    private static IOException Closed() => new("the connection has been closed");

    /// <summary>Returns whether the stream must be added to the poller's ready queue, which contains it at most once. The caller must hold the lock.</summary>
    private bool TryMarkQueued() => !_isQueued && (_isQueued = _mayRead && _read.IsWaiting);

    private void Write()
    {
        Exception? error;
        lock (_gate)
        {
            if (!_write.IsWaiting) return;
            error = Send();
            if (error is null && !_unsent.IsEmpty) return;
            _write.IsWaiting = false;
        }

        if (error is null) _write.Complete(0);
        else _write.Fail(error);
    }

    /// <summary>
    /// Receives into the pending read's buffer. A negative result without an error means that no data has arrived. The caller must hold the lock.
    /// </summary>
    private int Receive(out Exception? error)
    {
        error = null;
        if (_readBuffer.IsEmpty) return 0;
        try
        {
            int count = socket.Receive(_readBuffer.Span, SocketFlags.None, out SocketError status);
            _mayRead = _hasEnded || count == _readBuffer.Length;
            error = status is SocketError.Success or SocketError.WouldBlock ? null : new SocketException((int)status);
            return status == SocketError.Success ? count : -1;
        }
        catch (ObjectDisposedException)
        {
            error = Closed();
            return -1;
        }
    }

    /// <summary>Sends as much as the socket accepts. The caller must hold the lock.</summary>
    private Exception? Send()
    {
        try
        {
            while (!_unsent.IsEmpty)
            {
                _unsent = _unsent[socket.Send(_unsent.Span, SocketFlags.None, out SocketError status)..];
                if (status == SocketError.Success) continue;
                _mayWrite = false;
                return status == SocketError.WouldBlock ? null : new SocketException((int)status);
            }

            _unsent = default;
            return null;
        }
        catch (ObjectDisposedException)
        {
            return Closed();
        }
    }

    /// <summary>A pending read or write. Its continuation runs inline after a success, and on the thread pool after a failure.</summary>
    private sealed class Operation : IValueTaskSource<int>, IValueTaskSource
    {
        private ManualResetValueTaskSourceCore<int> _core;
        private CancellationTokenRegistration _cancellation;

        /// <summary>Whether the operation is pending. It is guarded by the stream's lock, and the code that clears it must complete the operation.</summary>
        public bool IsWaiting { get; set; }

        public short Begin(PolledStream stream, CancellationToken cancellationToken)
        {
            _core.Reset();
            _core.RunContinuationsAsynchronously = false;
            _cancellation = cancellationToken.UnsafeRegister(static state => ((PolledStream)state!).Dispose(), stream);
            return _core.Version;
        }

        public void Complete(int result) => _core.SetResult(result);

        public void Fail(Exception error)
        {
            _core.RunContinuationsAsynchronously = true;
            _core.SetException(error);
        }

        public int GetResult(short token)
        {
            _cancellation.Unregister();
            return _core.GetResult(token);
        }

        void IValueTaskSource.GetResult(short token) => GetResult(token);

        public ValueTaskSourceStatus GetStatus(short token) => _core.GetStatus(token);

        public void OnCompleted(Action<object?> continuation, object? state, short token, ValueTaskSourceOnCompletedFlags flags) =>
            _core.OnCompleted(continuation, state, token, flags);
    }
}
