using System.Net;
using System.Net.Sockets;
using System.Threading.Channels;
using DEngine.Network.Access;
using DEngine.Network.Limits;
using DEngine.Network.Tls;
using Microsoft.AspNetCore.Connections;
using Microsoft.AspNetCore.Connections.Features;
using Microsoft.AspNetCore.Server.Kestrel.Transport.Sockets;

namespace DEngine.Server.Http;

/// <summary>
/// Replaces Kestrel's listening socket. The engine listens on the node's single port, inspects each connection's first byte, and hands the HTTP connections
/// over to this class.
/// </summary>
/// <param name="logger">The logger for Kestrel's transport.</param>
/// <param name="wideMemory">See <see cref="TlsConnectionContext"/>.</param>
internal sealed class HandedOverConnections(ILogger logger, ByteBudget? wideMemory = null) : IConnectionListenerFactory
{
    /// <summary>The log category. It is Kestrel's, because the messages come from Kestrel.</summary>
    public const string Category = "Microsoft.AspNetCore.Server.Kestrel.Transport.Sockets";

    /// <summary>The connections that Kestrel has not accepted yet. Each holds a connection slot of its port, which bounds this queue.</summary>
    private readonly Channel<Offered> _waiting = Channel.CreateUnbounded<Offered>();

    /// <summary>
    /// Takes ownership of a connection. Returns false if it was not taken, in which case the caller must close it. It never blocks, and is thread-safe.
    /// </summary>
    public bool Offer(Socket socket) => _waiting.Writer.TryWrite(new Offered(socket, null));

    /// <inheritdoc cref="Offer(Socket)"/>
    public bool Offer(TlsConnection connection) => _waiting.Writer.TryWrite(new Offered(connection.Socket, connection));

    /// <param name="endpoint">The endpoint, which is used only in messages. Nothing is bound.</param>
    /// <param name="cancellationToken">Not used, because the method does not wait.</param>
    public ValueTask<IConnectionListener> BindAsync(EndPoint endpoint, CancellationToken cancellationToken = default) =>
        ValueTask.FromResult<IConnectionListener>(new Listener(endpoint, _waiting, logger, wideMemory));

    private readonly record struct Offered(Socket Socket, TlsConnection? Tls);

    private sealed class Listener(EndPoint endpoint, Channel<Offered> waiting, ILogger logger, ByteBudget? wideMemory) : IConnectionListener
    {
        /// <summary>
        /// Creates connections with small buffers. By default, each connection reads a megabyte ahead of its handler, which no limit would account for. A
        /// handler continues on the thread pool thread that read its bytes.
        /// </summary>
        private readonly SocketConnectionContextFactory _contexts = new(
            new SocketConnectionFactoryOptions
            {
                MaxReadBufferSize = ByteBudget.FreeBytes,
                MaxWriteBufferSize = ByteBudget.FreeBytes,
                UnsafePreferInlineScheduling = true,
            },
            logger);

        public EndPoint EndPoint => endpoint;

        public async ValueTask<ConnectionContext?> AcceptAsync(CancellationToken cancellationToken = default)
        {
            while (await waiting.Reader.WaitToReadAsync(cancellationToken).ConfigureAwait(false))
            {
                if (waiting.Reader.TryRead(out Offered offered) && Wrap(offered.Socket, offered.Tls) is { } connection)
                    return connection;
            }
            return null;
        }

        public ValueTask UnbindAsync(CancellationToken cancellationToken = default)
        {
            _ = waiting.Writer.TryComplete();
            while (waiting.Reader.TryRead(out Offered offered))
                offered.Socket.Dispose();
            return ValueTask.CompletedTask;
        }

        public ValueTask DisposeAsync()
        {
            _contexts.Dispose();
            return ValueTask.CompletedTask;
        }

        /// <summary>
        /// Wraps a socket for Kestrel. Returns null if the client has disconnected in the meantime, because one lost connection must not end the accept loop.
        /// </summary>
        private ConnectionContext? Wrap(Socket socket, TlsConnection? tls)
        {
            try
            {
                if (socket.AddressFamily != AddressFamily.Unix) socket.NoDelay = true;
                ConnectionContext connection = tls is null ? _contexts.Create(socket) : new TlsConnectionContext(tls, wideMemory);
                Eviction.Register(socket, () => connection.Abort(new ConnectionAbortedException("The connection was evicted.")), connection.ConnectionClosed);
                connection.Features.Set(ConnectionAuthentication.Of(socket));
                connection.Features.Set<IMemoryPoolFeature>(NeverEmptyPool.Instance);
                return connection;
            }
            catch (Exception e) when (e is SocketException or ObjectDisposedException)
            {
                socket.Dispose();
                return null;
            }
        }
    }
}
