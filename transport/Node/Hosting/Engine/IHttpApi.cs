using System.Net.Sockets;
using DEngine.Configuration;
using DEngine.Network.Tls;
using Microsoft.Extensions.Logging;

namespace DEngine.Engine;

/// <summary>A node's HTTP server. The package DEngine.AspNetCore implements it, so that this assembly needs no ASP.NET Core.</summary>
internal interface IHttpApi : IAsyncDisposable
{
    /// <summary>What it tells health checks until it has the node.</summary>
    StartProgress Progress { get; }

    /// <inheritdoc cref="EngineServices.ServesHttp2"/>
    bool ServesHttp2 { get; }

    /// <inheritdoc cref="EngineServices.HttpConnections"/>
    bool Offer(Socket socket);

    /// <inheritdoc cref="EngineServices.HttpsConnections"/>
    bool Offer(TlsConnection connection);

    /// <summary>Gives it the node. Until then it answers that the node is starting.</summary>
    void Attach(NodeParts parts);

    /// <summary>Takes no more requests, and gives those under way a little time.</summary>
    Task DrainAsync();
}

/// <summary>Starts an <see cref="IHttpApi"/>, before the node reads its log.</summary>
internal delegate Task<IHttpApi> HttpApiFactory(DEngineOptions options, ILoggerFactory loggers);
