using System.Net;
using DEngine.Network.Limits;
using Microsoft.AspNetCore.Server.Kestrel.Core;
using Microsoft.Extensions.Options;

namespace DEngine.Server.Http;

/// <summary>Kestrel alone, without host, routing or middleware: a request goes straight to its handler.</summary>
internal sealed class HttpServer : IAsyncDisposable
{
    /// <summary>A scan names two keys of 4 KiB, each byte of which may be percent-encoded.</summary>
    public const int RequestLineBytesMax = 25 << 10;

    public const int HeaderBytesMax = 16 << 10;

    /// <summary>Handlers refuse what is too long for them. So much of it is still read, for its client to get the answer.</summary>
    private const long DrainedBytesMax = 64 << 20;

    private const int DrainingMax = 1024;

    /// <summary>By default a client may take an hour for a megabyte, and hold the memory of others all that time.</summary>
    private static readonly MinDataRate SlowestClient = new(bytesPerSecond: 32 << 10, gracePeriod: TimeSpan.FromSeconds(10));

    private static readonly TimeSpan FarewellTime = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan DrainTime = TimeSpan.FromSeconds(2);
    private static readonly TimeSpan LastAnswersTime = TimeSpan.FromSeconds(1);

    private readonly KestrelServer _kestrel;
    private readonly Farewell _farewell;
    private readonly CancellationTokenSource _cut = new();
    private Task? _stopping;

    private HttpServer(KestrelServer kestrel, Farewell farewell) => (_kestrel, _farewell) = (kestrel, farewell);

    private Task Stopping => _stopping ??= _kestrel.StopAsync(_cut.Token);

    /// <inheritdoc cref="Farewell"/>
    public async Task SendClientsAwayAsync()
    {
        using CancellationTokenSource enough = new(FarewellTime);
        await _farewell.SayAsync(enough.Token).ConfigureAwait(false);
    }

    /// <summary>Takes no more requests, and gives those under way a little time. The rest stay connected: the end of the engine answers them.</summary>
    public Task DrainAsync() => Task.WhenAny(Stopping, Task.Delay(DrainTime));

    /// <summary>Cuts the connections that are left after a moment.</summary>
    public async ValueTask DisposeAsync()
    {
        _cut.CancelAfter(LastAnswersTime);
        await Stopping.ConfigureAwait(false);
        _kestrel.Dispose();
        _cut.Dispose();
    }

    /// <summary>Serves connections that a port has accepted, and counts.</summary>
    public static async Task<HttpServer> StartAsync(
        NodeHandle node, HandedOverConnections transport, IReadOnlyDictionary<string, HttpRoute> routes, long bodyBytesMax, ILoggerFactory loggers, IEtcdApi? etcd = null)
    {
        KestrelServerOptions options = new() { AddServerHeader = false };
        options.Limits.MaxRequestLineSize = RequestLineBytesMax;
        options.Limits.MaxRequestHeadersTotalSize = HeaderBytesMax;
        options.Limits.MaxRequestBodySize = Math.Max(bodyBytesMax, DrainedBytesMax);
        options.Limits.MinRequestBodyDataRate = SlowestClient;
        options.Limits.MinResponseDataRate = SlowestClient;

        // The port of the metrics takes no bodies, and has too few places to wait for any.
        UnreadBodies unread = new(bodyBytesMax > 0 ? DrainingMax : 0);
        HttpDispatcher dispatcher = new(node, routes, etcd, unread, loggers.CreateLogger("DEngine.Http"));
        Http2Requests others = new(dispatcher, options.Limits);
        options.Listen(IPAddress.None, 0, listen =>
        {
            listen.Protocols = HttpProtocols.Http1;
            if (etcd is not null) listen.Use(http1 => Http2Preface.Choose(connection => etcd.ServeHttp2Async(connection, others), http1));
            listen.Use(http1 => JsonRefusals.Around(http1, dispatcher.Counting));
            listen.Use(http1 => StrangerHeads.Around(http1, new ByteBudget(StrangerHeads.BytesMax)));
        });

        KestrelServer kestrel = new(Options.Create(options), transport, loggers);
        try
        {
            await kestrel.StartAsync(dispatcher, CancellationToken.None).ConfigureAwait(false);
            return new HttpServer(kestrel, dispatcher.Farewell);
        }
        catch
        {
            kestrel.Dispose();
            throw;
        }
    }
}
