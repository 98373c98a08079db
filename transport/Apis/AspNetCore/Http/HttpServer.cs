using System.Net;
using DEngine.Network.Limits;
using DEngine.Threads;
using Microsoft.AspNetCore.Server.Kestrel.Core;
using Microsoft.Extensions.Options;

namespace DEngine.Server.Http;

/// <summary>Runs Kestrel without a host, routing or middleware, so a request goes straight to its handler.</summary>
internal sealed class HttpServer : IAsyncDisposable
{
    /// <summary>The maximum length of a request line. A scan names two keys of 4 KiB, and each of their bytes may be percent-encoded.</summary>
    public const int RequestLineBytesMax = 25 << 10;

    public const int HeaderBytesMax = 16 << 10;

    /// <summary>How much of an oversized body is still read after its handler has rejected it, so that the client receives the response.</summary>
    private const long DrainedBytesMax = 64 << 20;

    private const int DrainingMax = 1024;

    /// <summary>The minimum data rate. Kestrel's default lets a client take an hour for a megabyte, and hold memory that others need all that time.</summary>
    private static readonly MinDataRate SlowestClient = new(bytesPerSecond: 32 << 10, gracePeriod: TimeSpan.FromSeconds(10));

    private static readonly TimeSpan ConnectionDrainTimeout = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan DrainTime = TimeSpan.FromSeconds(2);
    private static readonly TimeSpan LastResponsesTimeout = TimeSpan.FromSeconds(1);

    private readonly KestrelServer _kestrel;
    private readonly ConnectionDrain _connectionDrain;
    private readonly CancellationTokenSource _abort = new();
    private Task? _stopping;

    private HttpServer(KestrelServer kestrel, ConnectionDrain connectionDrain) => (_kestrel, _connectionDrain) = (kestrel, connectionDrain);

    private Task Stopping => _stopping ??= _kestrel.StopAsync(_abort.Token);

    /// <inheritdoc cref="ConnectionDrain"/>
    public async Task DrainConnectionsAsync()
    {
        using CancellationTokenSource enough = new(ConnectionDrainTimeout);
        await _connectionDrain.DrainAsync(enough.Token).ConfigureAwait(false);
    }

    /// <summary>
    /// Stops accepting requests, and waits briefly for those in progress. The remaining ones stay connected, and get their responses when the engine stops.
    /// </summary>
    public Task DrainAsync() => Stopping.EndsWithinAsync(DrainTime);

    /// <summary>Stops the server, and aborts the connections that remain after a short wait.</summary>
    public async ValueTask DisposeAsync()
    {
        _abort.CancelAfter(LastResponsesTimeout);
        await Stopping.ConfigureAwait(false);
        _kestrel.Dispose();
        _abort.Dispose();
    }

    /// <summary>Starts a server for the connections that a port has already accepted and counts against its limit.</summary>
    public static async Task<HttpServer> StartAsync(
        NodeHandle node, HandedOverConnections transport, IReadOnlyDictionary<string, HttpRoute> routes,
        long bodyBytesMax, ILoggerFactory loggers, IEtcdApi? etcd = null, HostFilter? hosts = null)
    {
        KestrelServerOptions options = new() { AddServerHeader = false };
        options.Limits.MaxRequestLineSize = RequestLineBytesMax;
        options.Limits.MaxRequestHeadersTotalSize = HeaderBytesMax;
        options.Limits.MaxRequestBodySize = Math.Max(bodyBytesMax, DrainedBytesMax);
        options.Limits.MinRequestBodyDataRate = SlowestClient;
        options.Limits.MinResponseDataRate = SlowestClient;

        // The metrics port accepts no bodies, and has too few connection slots to spend any on draining them.
        UnreadBodies unread = new(bodyBytesMax > 0 ? DrainingMax : 0);
        HttpDispatcher dispatcher = new(node, routes, etcd, unread, loggers.CreateLogger("DEngine.Http")) { Hosts = hosts };
        Http2Requests others = new(dispatcher, options.Limits);
        options.Listen(IPAddress.None, 0, listen =>
        {
            listen.Protocols = HttpProtocols.Http1;
            if (etcd is not null) listen.Use(http1 => Http2Preface.Choose(connection => etcd.ServeHttp2Async(connection, others), http1));
            listen.Use(http1 => JsonRejectionWriter.Around(http1, dispatcher.Counting));
            listen.Use(http1 => UnauthenticatedHeaderLimit.Around(http1, new ByteBudget(UnauthenticatedHeaderLimit.BytesMax)));
        });

        KestrelServer kestrel = new(Options.Create(options), transport, loggers);
        try
        {
            await kestrel.StartAsync(dispatcher, CancellationToken.None).ConfigureAwait(false);
            return new HttpServer(kestrel, dispatcher.ConnectionDrain);
        }
        catch
        {
            kestrel.Dispose();
            throw;
        }
    }
}
