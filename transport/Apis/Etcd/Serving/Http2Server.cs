using System.Net;
using DEngine.Server.Http;
using Microsoft.AspNetCore.Connections;
using Microsoft.AspNetCore.Server.Kestrel.Core;
using Microsoft.Extensions.Options;

namespace DEngine.Etcd.Serving;

/// <summary>
/// Speaks HTTP/2 on connections that the node's HTTP server has accepted and still owns. It is a separate Kestrel server, because limits are set per server,
/// and those for HTTP/1.1 would harm streams.
/// </summary>
internal sealed class Http2Server : IAsyncDisposable
{
    /// <summary>
    /// Effectively unlimited. <see cref="GrpcDispatcher"/> rejects the calls that exceed the node's limits, whereas this limit would make clients wait.
    /// </summary>
    private const int StreamsMax = 1 << 24;

    private readonly KestrelServer _kestrel;
    private ConnectionDelegate? _http2;

    private Http2Server(int windowBytes, Func<ConnectionDelegate, ConnectionDelegate> around, ILoggerFactory loggers)
    {
        // TLS is terminated before Kestrel, which then sees the scheme https on a plain connection.
        KestrelServerOptions options = new() { AddServerHeader = false, AllowAlternateSchemes = true };
        options.RequestHeaderEncodingSelector = AuthorityEncoding.Select;

        // The HTTP API is served here too, and its URL counts as a header.
        options.Limits.MaxRequestLineSize = HttpServer.RequestLineBytesMax;
        options.Limits.MaxRequestHeadersTotalSize = HttpServer.RequestLineBytesMax + HttpServer.HeaderBytesMax;

        // With the default of 100, a unary call would wait behind 100 open watches.
        options.Limits.Http2.MaxStreamsPerConnection = StreamsMax;

        // A stream gets half of the connection's window, so that one stream that is not read leaves capacity for the others.
        options.Limits.Http2.InitialStreamWindowSize = windowBytes / 2;
        options.Limits.Http2.InitialConnectionWindowSize = windowBytes;

        // A minimum data rate would reset the whole connection because of one stalled watcher.
        options.Limits.MinResponseDataRate = null;

        // etcd clients keep an idle connection open indefinitely. An infinite timeout overflows in Kestrel, which then closes the connection within a second.
        options.Limits.KeepAliveTimeout = TimeSpan.FromDays(3650);
        options.Listen(IPAddress.None, 0, listen =>
        {
            listen.Protocols = HttpProtocols.Http2;
            listen.Use(next => _http2 = around(next));
        });
        _kestrel = new KestrelServer(Options.Create(options), new NoListener(), loggers);
    }

    /// <param name="windowBytes">The flow-control window, which is how much a connection's client may send ahead of the handlers.</param>
    /// <param name="around">Wraps Kestrel's handling of a connection.</param>
    /// <param name="dispatcher">The dispatcher that receives the requests.</param>
    /// <param name="loggers">The logger factory for Kestrel.</param>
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
