using System.Net.Sockets;
using DEngine.Configuration;
using DEngine.Engine;
using DEngine.Network;
using DEngine.Network.Limits;

namespace DEngine.Server.Http;

/// <summary>
/// Hosts all HTTP endpoints of one node, in the server or embedded: the API on the node's own port, and health checks and metrics on the metrics port.
/// </summary>
internal sealed partial class NodeHttp : IHttpApi
{
    private readonly NodeHandle _node = new();
    private readonly HandedOverConnections _connections;
    private readonly HttpRequestLimits _limits;
    private readonly ByteBudget _tlsMemory;
    private IEtcdApi? _etcd;
    private HttpServer? _api;
    private HttpServer? _monitoring;
    private MonitoringPort? _monitoringPort;

    private NodeHttp(DEngineOptions options, ILoggerFactory loggers)
    {
        _limits = HttpRequestLimits.Of(options);
        _tlsMemory = new ByteBudget(MemoryPlan.BuffersOf(options).TlsBytes);
        _connections = new(loggers.CreateLogger(HandedOverConnections.Category), _tlsMemory);
    }

    /// <param name="options">The node's options.</param>
    /// <param name="loggers">The logger factory for Kestrel and the handlers.</param>
    /// <param name="log">The logger for the metrics port.</param>
    /// <param name="onFatal">Called with an unexpected exception from the metrics port. If null, the exception is only logged.</param>
    /// <param name="etcd">Creates the etcd API, or is null if that API is not served.</param>
    /// <param name="monitoring">The sockets for health checks and metrics, which replace the port in the options.</param>
    /// <exception cref="ConfigurationException">The metrics port cannot be opened.</exception>
    public static async Task<NodeHttp> StartAsync(
        DEngineOptions options, ILoggerFactory loggers, ILogger log, Action<Exception>? onFatal, EtcdApiFactory? etcd, Listeners? monitoring = null)
    {
        NodeHttp http = new(options, loggers);
        try
        {
            HttpRequestLimits limits = http._limits;
            HostFilter? hosts = HostFilter.Of(options);
            http._etcd = etcd?.Invoke(http._node, limits, loggers);
            http._api = await HttpServer.StartAsync(
                http._node, http._connections, Routes.Api(http._node, limits, options.ReadConsistency),
                limits.TxnBodyBytesMax, loggers, http._etcd, hosts).ConfigureAwait(false);
            if (monitoring is null && !options.Monitoring.PrometheusEnabled)
                return http;

            HandedOverConnections checks = new(loggers.CreateLogger(HandedOverConnections.Category));
            Dictionary<string, HttpRoute> routes = Routes.MonitoringPort(http._node, limits);
            if (http._etcd is { } api) routes["/health"] = routes["/livez"] = new HttpRoute(HttpMethods.Get, context => ServeEtcdCheckAsync(api, context));
            http._monitoring = await HttpServer.StartAsync(http._node, checks, routes, bodyBytesMax: 0, loggers, hosts: hosts).ConfigureAwait(false);
            monitoring ??= await ListenForMonitoringAsync(options).ConfigureAwait(false);
            http._monitoringPort = new MonitoringPort(
                monitoring, checks.Offer, trouble => LogTrouble(log, trouble), onFatal ?? (error => LogFailed(log, error)));
            return http;
        }
        catch
        {
            await http.DisposeAsync().ConfigureAwait(false);
            throw;
        }
    }

    /// <summary>Returns the factory for an embedded node, whose application must survive a failure of the metrics port.</summary>
    /// <param name="etcd">Creates the etcd API, or is null if that API is not served.</param>
    /// <param name="stopping">Cancelled when the application begins to stop.</param>
    public static HttpApiFactory Factory(EtcdApiFactory? etcd, CancellationToken stopping) => async (options, given) =>
    {
        SafeLoggerFactory loggers = new(given);
        NodeHttp http = await StartAsync(options, loggers, loggers.CreateLogger(EngineLog.EngineCategory), onFatal: null, etcd).ConfigureAwait(false);
        _ = stopping.Register(http.SetStopping);
        return http;
    };

    public bool Offer(Socket socket) => _connections.Offer(socket);

    public void Attach(NodeParts parts)
    {
        _limits.Heap = _tlsMemory.Heap = parts.Store.Service.Loop.Heap;
        _node.SetParts(parts);
    }

    /// <inheritdoc cref="NodeHandle.SetStopping"/>
    public void SetStopping() => _node.SetStopping();

    /// <summary>
    /// Drains the API's connections. Streams are ended only after their connections have stopped accepting new ones, because otherwise their clients would
    /// reopen them on this node.
    /// </summary>
    public async Task DrainAsync()
    {
        await _api!.DrainConnectionsAsync().ConfigureAwait(false);
        Task draining = _api.DrainAsync();
        SetStopping();
        await draining.ConfigureAwait(false);
    }

    public async ValueTask DisposeAsync()
    {
        foreach (IAsyncDisposable part in new IAsyncDisposable?[] { _monitoringPort, _monitoring, _api, _etcd }.OfType<IAsyncDisposable>())
            await part.DisposeAsync().ConfigureAwait(false);
        _node.Dispose();
    }

    /// <summary>
    /// Serves an etcd health check on the metrics port, where probes that were written for etcd expect it. Like every request on that port, it releases its
    /// connection slot after the response.
    /// </summary>
    private static Task ServeEtcdCheckAsync(IEtcdApi etcd, HttpContext context)
    {
        context.Response.Headers.Connection = "close";
        return etcd.ServeGatewayAsync(context);
    }

    /// <summary>
    /// Opens the metrics port on the node's own listen addresses, so that the metrics are reachable from wherever the node is, and from nowhere else.
    /// </summary>
    /// <exception cref="ConfigurationException">The port cannot be opened. If the node's own port is in use as well, the exception reports both.</exception>
    private static async Task<Listeners> ListenForMonitoringAsync(DEngineOptions options)
    {
        try
        {
            return await EnginePorts.ListenAsync(options, options.Monitoring.PrometheusPort, CancellationToken.None).ConfigureAwait(false);
        }
        catch (ConfigurationException first) when (!EnginePorts.IsAddressMissing(first))
        {
            try
            {
                (await EnginePorts.ListenAsync(options, monitoringPort: null, CancellationToken.None).ConfigureAwait(false)).Dispose();
            }
            catch (ConfigurationException second)
            {
                throw new ConfigurationException([.. second.Errors, .. first.Errors], second);
            }
            throw;
        }
    }

    [LoggerMessage(280, LogLevel.Warning, "the metrics port is not accepting connections: {Trouble}")]
    private static partial void LogTrouble(ILogger logger, string trouble);

    [LoggerMessage(281, LogLevel.Error, "the metrics port failed unexpectedly")]
    private static partial void LogFailed(ILogger logger, Exception exception);
}
