using System.Net;
using DEngine.Server.Http;
using Microsoft.AspNetCore.Connections;
using Microsoft.AspNetCore.Server.Kestrel.Core;
using Microsoft.Extensions.Options;

namespace DEngine.Etcd.Serving;

/// <summary>
/// Speaks HTTP/2 on connections that the node's HTTP server has accepted, and goes on owning. It is a Kestrel of its own because limits belong to a server, and
/// those of HTTP/1.1 would harm streams.
/// </summary>
internal sealed class Http2Server : IAsyncDisposable
{
    /// <summary>In effect no limit: <see cref="GrpcDispatcher"/> refuses what is too much for the node, where this would make clients wait.</summary>
    private const int StreamsMax = 1 << 24;

    private readonly KestrelServer _kestrel;
    private ConnectionDelegate? _http2;

    private Http2Server(int windowBytes, Func<ConnectionDelegate, ConnectionDelegate> around, ILoggerFactory loggers)
    {
        // TLS ends before Kestrel, which then sees the scheme https on a plain connection.
        KestrelServerOptions options = new() { AddServerHeader = false, AllowAlternateSchemes = true };
        options.RequestHeaderEncodingSelector = AuthorityEncoding.Select;

        // The HTTP API is served here too, and its URL counts as a header.
        options.Limits.MaxRequestLineSize = HttpServer.RequestLineBytesMax;
        options.Limits.MaxRequestHeadersTotalSize = HttpServer.RequestLineBytesMax + HttpServer.HeaderBytesMax;

        // With the default of 100, a unary call waits behind as many watches.
        options.Limits.Http2.MaxStreamsPerConnection = StreamsMax;

        // One stream that is not read leaves room for the others.
        options.Limits.Http2.InitialStreamWindowSize = windowBytes / 2;
        options.Limits.Http2.InitialConnectionWindowSize = windowBytes;

        // A least rate would reset the whole connection for one stalled watcher.
        options.Limits.MinResponseDataRate = null;

        // etcd's clients keep an idle connection for good. An infinite timeout overflows in Kestrel, which then closes the connection within a second.
        options.Limits.KeepAliveTimeout = TimeSpan.FromDays(3650);
        options.Listen(IPAddress.None, 0, listen =>
        {
            listen.Protocols = HttpProtocols.Http2;
            listen.Use(next => _http2 = around(next));
        });
        _kestrel = new KestrelServer(Options.Create(options), new NoListener(), loggers);
    }

    /// <param name="windowBytes">What the client of a connection may send ahead of the handlers.</param>
    /// <param name="around">Wraps Kestrel's handling of a connection.</param>
    /// <param name="dispatcher">Gets the requests.</param>
    /// <param name="loggers">For Kestrel.</param>
    public static async Task<Http2Server> StartAsync(
        int windowBytes, Func<ConnectionDelegate, ConnectionDelegate> around, GrpcDispatcher dispatcher, ILoggerFactory loggers)
    {
        Http2Server server = new(windowBytes, around, loggers);
        await server._kestrel.StartAsync(dispatcher, CancellationToken.None).ConfigureAwait(false);
        return server;
    }

    public Task ServeAsync(ConnectionContext connection) => _http2!(connection);

    public async ValueTask DisposeAsync()
    {
        await _kestrel.StopAsync(CancellationToken.None).ConfigureAwait(false);
        _kestrel.Dispose();
    }

    private sealed class NoListener : IConnectionListenerFactory, IConnectionListener
    {
        public EndPoint EndPoint { get; } = new IPEndPoint(IPAddress.None, 0);

        public ValueTask<IConnectionListener> BindAsync(EndPoint endpoint, CancellationToken cancellationToken = default) => new(this);

        public ValueTask<ConnectionContext?> AcceptAsync(CancellationToken cancellationToken = default) => default;

        public ValueTask UnbindAsync(CancellationToken cancellationToken = default) => default;

        public ValueTask DisposeAsync() => default;
    }
}
