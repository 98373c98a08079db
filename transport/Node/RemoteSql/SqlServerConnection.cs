using System.Diagnostics;
using System.Net.Sockets;
using DEngine.Connection;
using DEngine.Network;
using DEngine.Network.Service;
using DEngine.Tls;

namespace DEngine.RemoteSql;

/// <summary>
/// The node's end of a remote SQL connection. It reads and runs requests on a thread of its own, so its SQL never occupies the application's thread pool.
/// While a request runs, <see cref="Tick"/> sends heartbeats, and cancels the request if the client has sent anything or has disconnected.
/// </summary>
internal sealed class SqlServerConnection : IDisposable
{
    private static readonly TimeSpan HeartbeatInterval = TimeSpan.FromMilliseconds(250), IdleLimit = TimeSpan.FromMinutes(10);

    private readonly SqlSocket _socket;
    private readonly SqlSession _session;
    private readonly DirectStream _wire;
    private readonly Stream _stream;
    private readonly SqlFrames _frames;

    /// <summary>Guards the fields below, and the writes to the stream.</summary>
    private readonly Lock _lock = new();
    private CancellationTokenSource? _running;
    private bool _isSending, _isClosed;

    /// <summary>When the connection has last sent something, or has begun or ended a request.</summary>
    private long _activeAt = Stopwatch.GetTimestamp();

    public SqlServerConnection(SqlSocket socket, SqlSession session)
    {
        (_socket, _session, _wire) = (socket, session, new DirectStream(socket.Socket));
        socket.Socket.Blocking = false;
        if (socket.Stream is TlsStream secure) secure.Wire.Driver = _wire;
        _stream = socket.Stream as TlsStream ?? (Stream)_wire;
        _frames = new SqlFrames(buffer => _stream.ReadAsync(buffer));
    }

    /// <summary>Serves requests until the connection ends. The stream blocks, so each of its tasks has completed when it is returned.</summary>
    /// <exception cref="IOException">The connection has ended.</exception>
    public void Run()
    {
        Send(new SqlResponse());
        _session.Connection = this;
        for (Func<int, bool> accepts = TryReserve; ; _session.Memory.EndRequest())
        {
            byte[]? message = _frames.ReadAsync(_socket.FrameBytesMax, accepts).AsTask().GetAwaiter().GetResult();
            SqlRequest? request = message is null ? null : SqlCodec.ReadRequest(message);
            if (request is { HasResponse: false })
            {
                _ = _session.Run(request, CancellationToken.None);
                continue;
            }

            using var running = new CancellationTokenSource();
            lock (_lock)
            {
                if (_isClosed) return;
                (_running, _activeAt) = (running, Stopwatch.GetTimestamp());
            }

            _socket.BeginRequest();
            try
            {
                Send(request is null ? new() { Failure = SqlFailure.Of(SqlMemory.Exhausted()) } : _session.Run(request, running.Token));
            }
            finally
            {
                lock (_lock) _running = null;
                _socket.EndRequest();
            }
        }

        // A message also exists as strings, whose characters take two bytes. The short messages that have no response must never be skipped.
        bool TryReserve(int length) => length < byte.MaxValue || _session.Memory.TryAdd(3L * length);
    }

    /// <summary>Watches the connection. Another thread calls it periodically, and it never blocks.</summary>
    public void Tick(bool isStopping)
    {
        lock (_lock)
        {
            if (_isClosed) return;
            TimeSpan quiet = Stopwatch.GetElapsedTime(_activeAt);
            try
            {
                if (_running is not null)
                {
                    if (_socket.Socket.Poll(TimeSpan.Zero, SelectMode.SelectRead)) _running.Cancel();
                    if (quiet >= HeartbeatInterval) Write(SqlFrames.Heartbeat);
                }
                else if (quiet >= IdleLimit || (isStopping && !_isSending))
                {
                    var reason = new SqlFailure(ErrorCodes.NotReady, isStopping ? RequestErrors.Stopped : $"It was idle for {IdleLimit.Minutes} minutes.");
                    if (!_isSending) Write(SqlCodec.Write(new SqlResponse { Failure = reason, IsClosing = true }));
                    Close();
                }
            }
            catch (Exception error) when (TcpSockets.IsConnectionGone(error))
            {
                Close();
            }
        }
    }

    public void Dispose()
    {
        lock (_lock) _isClosed = true;
        _wire.Dispose();
    }

    private void Close()
    {
        _isClosed = true;
        _running?.Cancel();
        _wire.Interrupt();
    }

    private void Send(SqlResponse response)
    {
        ReadOnlyMemory<byte> frame = SqlCodec.Write(response);
        lock (_lock)
        {
            (_running, _isSending) = (null, true);
            Write(frame);
        }

        _wire.Drain();
        lock (_lock) _isSending = false;
    }

    private void Write(ReadOnlyMemory<byte> frame)
    {
        _activeAt = Stopwatch.GetTimestamp();
        _stream.WriteAsync(frame).AsTask().GetAwaiter().GetResult();
    }
}
