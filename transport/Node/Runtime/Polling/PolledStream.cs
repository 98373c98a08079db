using System.Net.Sockets;
using System.Runtime.CompilerServices;
using System.Threading.Tasks.Sources;
using DEngine.Tls;

namespace DEngine.Runtime.Polling;

/// <summary>
/// A connection in the loop's <see cref="Poller"/>. A read completes on the loop, and its reader goes on there. A write is tried at once on the caller's
/// thread, and the loop sends what did not fit. One read and one write at a time; a cancellation closes the connection.
/// </summary>
internal sealed class PolledStream(Socket socket, Poller poller, long id) : Stream
{
    private static readonly ConditionalWeakTable<Socket, PolledStream> OfSocket = [];

    private readonly Lock _gate = new();
    private readonly Operation _read = new();
    private readonly Operation _write = new();
    private Memory<byte> _space;
    private ReadOnlyMemory<byte> _unsent;

    /// <summary>Events are edges: these say that one has come, and no call has found the socket empty, or full, since.</summary>
    private bool _mayRead = true;
    private bool _mayWrite;

    /// <summary>The end may come with the last bytes, in one event.</summary>
    private bool _hasEnded;
    private bool _isQueued;
    private bool _isClosed;

    public long Id => id;

    public Poller Poller => poller;

    /// <summary>Peers are read before clients, and without a limit of time.</summary>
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

    /// <summary>The polled stream that this one is, or is laid over; null: the pool reads it.</summary>
    public static PolledStream? Under(Stream stream) => (stream is TlsStream tls ? tls.Wire.Driver : stream) as PolledStream;

    /// <summary>Closes any socket. The poll says nothing of one that is closed behind its back, and its reader would wait for ever.</summary>
    public static void Close(Socket socket)
    {
        socket.Dispose();
        if (OfSocket.TryGetValue(socket, out PolledStream? stream)) stream.Dispose();
    }

    /// <summary>False: the socket stays as it was.</summary>
    public bool TryBegin(Epoll epoll)
    {
        OfSocket.AddOrUpdate(socket, this);
        try
        {
            socket.Blocking = false;
            if (epoll.TryAdd(socket, id)) return true;
            socket.Blocking = true;
        }
        catch (ObjectDisposedException)
        {
            // Its owner finds that out at the first read.
        }

        OfSocket.Remove(socket);
        return false;
    }

    /// <summary>With an empty buffer, completes when bytes or the end may have come.</summary>
    public override ValueTask<int> ReadAsync(Memory<byte> buffer, CancellationToken cancellationToken = default)
    {
        short version = _read.Begin(this, cancellationToken);
        bool isReady;
        lock (_gate)
        {
            if (_isClosed) _read.Fail(Closed());
            _space = buffer;
            _read.IsWaiting = !_isClosed;
            isReady = BecomesReady();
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

    /// <summary>Loop thread.</summary>
    public void OnEvents(uint events)
    {
        bool reads, writes;
        lock (_gate)
        {
            _hasEnded |= (events & Epoll.Ended) != 0;
            _mayRead |= (events & (Epoll.Readable | Epoll.Ended)) != 0;
            _mayWrite |= (events & (Epoll.Writable | Epoll.Ended)) != 0;
            (reads, writes) = (BecomesReady(), _mayWrite && _write.IsWaiting);
        }

        if (writes) Write();
        if (reads) poller.OnReady(this);
    }

    /// <summary>Completes the read that waits, if something has come. Loop thread.</summary>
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
            _space = default;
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

    /// <summary>Any thread. Needs nothing of the loop, which may hang.</summary>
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

    /// <summary>Under the gate. Whether the stream is to join the poll's queue, which holds it once.</summary>
    private bool BecomesReady() => !_isQueued && (_isQueued = _mayRead && _read.IsWaiting);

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

    /// <summary>Under the gate. Negative without an error: nothing has come.</summary>
    private int Receive(out Exception? error)
    {
        error = null;
        if (_space.IsEmpty) return 0;
        try
        {
            int count = socket.Receive(_space.Span, SocketFlags.None, out SocketError status);
            _mayRead = _hasEnded || count == _space.Length;
            error = status is SocketError.Success or SocketError.WouldBlock ? null : new SocketException((int)status);
            return status == SocketError.Success ? count : -1;
        }
        catch (ObjectDisposedException)
        {
            error = Closed();
            return -1;
        }
    }

    /// <summary>Under the gate. Sends as much as the socket takes.</summary>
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

    /// <summary>A read or a write that waits. Its caller goes on in place after a success, and on the pool after a failure.</summary>
    private sealed class Operation : IValueTaskSource<int>, IValueTaskSource
    {
        private ManualResetValueTaskSourceCore<int> _core;
        private CancellationTokenRegistration _cancellation;

        /// <summary>Under the stream's gate. Whoever clears it completes the operation.</summary>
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
