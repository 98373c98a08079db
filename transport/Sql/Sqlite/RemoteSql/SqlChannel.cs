using System.Net.Sockets;
using DEngine.Connection;
using DEngine.Protocol.Primitives;
using DEngine.Protocol.Wire.Greeting;
using DEngine.RemoteSql;
using Microsoft.Data.Sqlite;
using SQLitePCL;

namespace DEngine.Sqlite;

/// <summary>
/// The client's end of one socket for remote SQL. One caller uses it at a time, but any thread can cancel. See <see cref="DatabaseCalls"/> for the parameter
/// <c>blocks</c>. If a call throws an error for which <see cref="TcpSockets.IsConnectionGone"/> is true, the channel must be disposed of.
/// </summary>
internal sealed class SqlChannel : IDisposable
{
    private const int ResponseBytesMax = 256 << 20;

    private static readonly ReadOnlyMemory<byte> CancelFrame = SqlCodec.Write(new SqlRequest.Cancel());

    private readonly EstablishedConnection _connection;
    private readonly SqlFrames _frames;

    /// <summary>Keeps a cancellation from being sent in the middle of a request, or after its response.</summary>
    private readonly Lock _lock = new();
    private bool _isWaiting, _isCanceled, _blocks;

    /// <summary>The frames that precede the next request. The lock guards them.</summary>
    private byte[] _deferred = [];

    private SqlChannel(NodeAddress node, EstablishedConnection connection) => (Node, _connection, _frames) = (node, connection, new(ReceiveAsync));

    public NodeAddress Node { get; }

    /// <summary>Gets or sets how long the node may be silent. It sends heartbeats while it runs a request.</summary>
    public TimeSpan SilenceTimeout
    {
        get;
        set => (field, _connection.Socket.ReceiveTimeout) = (value, (int)value.TotalMilliseconds);
    }

    /// <summary>Gets whether the node has closed the channel, which it has if it has sent anything that was not requested.</summary>
    public bool IsClosed => _connection.Socket.Poll(TimeSpan.Zero, SelectMode.SelectRead);

    /// <exception cref="IOException">The node has rejected the handshake, or has not responded.</exception>
    /// <exception cref="SocketException">The connection has failed.</exception>
    public static async Task<SqlChannel> ConnectAsync(NodeAddress node, string clusterId, ConnectionOptions options, CancellationToken cancellationToken)
    {
        var hello = new ClientHello
        {
            VersionMin = SqlCodec.WireVersion,
            VersionMax = SqlCodec.WireVersion,
            Role = ConnectionRole.Sql,
            ClusterId = clusterId,
            Sender = NodeId.None,
            Target = NodeId.None,
            FrameBytesMax = ResponseBytesMax,
        };
        EstablishedConnection connection = await TcpSockets.ConnectAsync(node.Host, node.Port, hello, options, cancellationToken).ConfigureAwait(false);
        if (connection.ServerHello.Status == HandshakeStatus.Ok) return new SqlChannel(node, connection);
        await connection.Stream.DisposeAsync().ConfigureAwait(false);
        throw new IOException(connection.ServerHello.Status switch
        {
            HandshakeStatus.BadHello => "it runs a release of DEngine before 0.9.0, which has no remote SQL",
            HandshakeStatus.UnsupportedVersion => connection.ServerHello.Release.DescribeMismatch("the node"),
            HandshakeStatus.Full => "it has reached its limit on connections",
            HandshakeStatus.Stopping => "it is stopping",
            HandshakeStatus.WrongCluster => $"it belongs to the cluster \"{connection.ServerHello.ClusterId}\"",
            var status => $"it has rejected the connection ({status})",
        });
    }

    /// <summary>Sends a request, and waits for its response. A cancellation is passed on to the node, whose response then gives the outcome.</summary>
    /// <exception cref="SqliteException">The request is too large, and was not sent.</exception>
    public async ValueTask<SqlResponse> RequestAsync(SqlRequest request, bool blocks, CancellationToken cancellationToken)
    {
        ReadOnlyMemory<byte> frame = SqlCodec.Write(request);
        if (frame.Length > _connection.ServerHello.FrameBytesMax)
        {
            throw new SqliteException(
                $"The command was not sent, because its SQL and parameters take {frame.Length} bytes, and the node accepts at most "
                + $"{_connection.ServerHello.FrameBytesMax}. Split the work.", raw.SQLITE_TOOBIG);
        }

        lock (_lock) frame = WithDeferred(frame);
        _blocks = blocks;
        if (blocks) _connection.Stream.Write(frame.Span);
        else await _connection.Stream.WriteAsync(frame, CancellationToken.None).ConfigureAwait(false);
        lock (_lock) (_isWaiting, _isCanceled) = (true, false);
        try
        {
            using CancellationTokenRegistration canceling = cancellationToken.UnsafeRegister(static channel => ((SqlChannel)channel!).Cancel(), this);
            byte[]? message;
            while ((message = await _frames.ReadAsync(ResponseBytesMax).ConfigureAwait(false)) is [])
            {
                // The node does not notice a cancellation that it has received together with the request.
                if (Volatile.Read(ref _isCanceled)) Cancel();
            }

            return SqlCodec.ReadResponse(message!);
        }
        finally
        {
            lock (_lock) _isWaiting = false;
        }
    }

    /// <summary>Sends a short request that has no response. A failure is left for the next request to find.</summary>
    public void Post(SqlRequest request)
    {
        lock (_lock) TryWrite(WithDeferred(SqlCodec.Write(request)));
    }

    /// <summary>Like <see cref="Post"/>, but waits briefly for the next request, so that a busy connection wakes the node only once for both.</summary>
    public void PostSoon(SqlRequest request)
    {
        lock (_lock) _deferred = [.. _deferred, .. SqlCodec.Write(request).Span];
        DeferredPosts.Add(this);
    }

    /// <summary>Sends what <see cref="PostSoon"/> has held back. The node has read all earlier requests, so the write does not block.</summary>
    public void SendDeferred()
    {
        lock (_lock)
        {
            if (_deferred.Length > 0) TryWrite(WithDeferred(frame: default));
        }
    }

    /// <summary>Asks the node to cancel the request whose response is awaited, if there is one.</summary>
    public void Cancel()
    {
        lock (_lock)
        {
            _isCanceled = _isWaiting;
            if (_isWaiting) TryWrite(CancelFrame);
        }
    }

    public void Dispose() => _connection.Stream.Dispose();

    private ReadOnlyMemory<byte> WithDeferred(ReadOnlyMemory<byte> frame)
    {
        (byte[] deferred, _deferred) = (_deferred, []);
        return deferred.Length == 0 ? frame : (byte[])[.. deferred, .. frame.Span];
    }

    private void TryWrite(ReadOnlyMemory<byte> frame)
    {
        try
        {
            _connection.Stream.Write(frame.Span);
        }
        catch (Exception error) when (TcpSockets.IsConnectionGone(error))
        {
            // The node rolls back and closes everything that belongs to a lost connection.
        }
    }

    private async ValueTask<int> ReceiveAsync(Memory<byte> buffer)
    {
        if (_blocks) return _connection.Stream.Read(buffer.Span);
        Task<int> reading = _connection.Stream.ReadAsync(buffer).AsTask();
        await ((Task)reading.WaitAsync(SilenceTimeout)).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);

        // If this process was paused, the timer can fire before the bytes that have arrived in the meantime are delivered.
        if (!reading.IsCompleted) await ((Task)reading.WaitAsync(TimeSpan.FromMilliseconds(100))).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        if (reading.IsCompleted || _connection.Socket.Available > 0) return await reading.ConfigureAwait(false);
        Dispose();
        await ((Task)reading).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        throw new IOException("it has stopped responding");
    }
}
