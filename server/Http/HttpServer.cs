using System.Net;
using Microsoft.AspNetCore.Server.Kestrel.Core;
using Microsoft.Extensions.Options;

namespace DEngine.Server.Http;

/// <summary>Kestrel alone, without host, routing or middleware: a request goes straight to its handler.</summary>
internal sealed class HttpServer : IAsyncDisposable
{
    /// <summary>A scan names two keys of 4 KiB, each byte of which may be percent-encoded.</summary>
    private const int RequestLineBytesMax = 25 << 10;

    private const int HeaderBytesMax = 16 << 10;

    /// <summary>By default a client may take an hour for a megabyte, and hold the memory of others all that time.</summary>
    private static readonly MinDataRate SlowestClient = new(bytesPerSecond: 32 << 10, gracePeriod: TimeSpan.FromSeconds(10));

    private static readonly TimeSpan DrainTime = TimeSpan.FromSeconds(2);
    private readonly KestrelServer _kestrel;
    private bool _isDisposed;

    private HttpServer(KestrelServer kestrel) => _kestrel = kestrel;

    /// <summary>Requests under way get a little time, then their connections are cut. A second call does nothing.</summary>
    public async ValueTask DisposeAsync()
    {
        if (_isDisposed)
            return;
        _isDisposed = true;
        using CancellationTokenSource enough = new(DrainTime);
        await _kestrel.StopAsync(enough.Token).ConfigureAwait(false);
        _kestrel.Dispose();
    }

    /// <summary>Serves connections that a port has accepted, and counts.</summary>
    public static async Task<HttpServer> StartAsync(
        HandedOverConnections transport, IReadOnlyDictionary<string, HttpRoute> routes, long bodyBytesMax, ILoggerFactory loggers)
    {
        KestrelServerOptions options = new() { AddServerHeader = false };
        options.Limits.MaxRequestLineSize = RequestLineBytesMax;
        options.Limits.MaxRequestHeadersTotalSize = HeaderBytesMax;
        options.Limits.MaxRequestBodySize = bodyBytesMax;
        options.Limits.MinRequestBodyDataRate = SlowestClient;
        options.Limits.MinResponseDataRate = SlowestClient;
        options.Listen(IPAddress.None, 0, listen =>
        {
            listen.Protocols = HttpProtocols.Http1;
            listen.Use(JsonRefusals.Around);
        });

        KestrelServer kestrel = new(Options.Create(options), transport, loggers);
        try
        {
            await kestrel.StartAsync(new HttpDispatcher(routes, loggers.CreateLogger("DEngine.Http")), CancellationToken.None).ConfigureAwait(false);
            return new HttpServer(kestrel);
        }
        catch
        {
            kestrel.Dispose();
            throw;
        }
    }
}
