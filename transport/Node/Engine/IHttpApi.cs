using System.Net.Sockets;
using DEngine.Configuration;
using DEngine.Network.Tls;
using Microsoft.Extensions.Logging;

namespace DEngine.Engine;

/// <summary>A node's HTTP server. The package DEngine.AspNetCore implements it, so that this assembly needs no ASP.NET Core.</summary>
internal interface IHttpApi : IAsyncDisposable
{
    /// <summary>The startup progress, which the server reports to health checks until the node is attached.</summary>
    StartupProgress Progress { get; }

    /// <inheritdoc cref="EngineServices.ServesHttp2"/>
    bool ServesHttp2 { get; }

    /// <inheritdoc cref="EngineServices.HttpConnections"/>
    bool Offer(Socket socket);

    /// <inheritdoc cref="EngineServices.HttpsConnections"/>
    bool Offer(TlsConnection connection);

    /// <summary>Attaches the node. Until then, the server responds that the node is starting.</summary>
    void Attach(NodeParts parts);

    /// <summary>Stops accepting requests, and gives those in progress a short time to finish.</summary>
    Task DrainAsync();
}

/// <summary>Starts an <see cref="IHttpApi"/>, before the node reads its log.</summary>
internal delegate Task<IHttpApi> HttpApiFactory(DEngineOptions options, ILoggerFactory loggers);
