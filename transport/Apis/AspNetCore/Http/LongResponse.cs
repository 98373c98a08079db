using DEngine.Network.Responses;
using DEngine.Network.Service;
using Microsoft.AspNetCore.Server.Kestrel.Core;
using Microsoft.AspNetCore.Server.Kestrel.Core.Features;

namespace DEngine.Server.Http;

/// <summary>Helpers for a response that is streamed from the store.</summary>
internal static class LongResponse
{
    /// <summary>
    /// The minimum data rate. The client holds no memory that others need, so it may be slow. The rate only frees the connection of a client that has stopped
    /// reading.
    /// </summary>
    private static readonly MinDataRate SlowestClient = new(bytesPerSecond: 256, gracePeriod: TimeSpan.FromSeconds(10));

    public static ResponseWriter OutputOf(HttpContext context, ResponseMemoryPool pool, CancellationToken cancellationToken)
    {
        context.Features.Get<IHttpMinResponseDataRateFeature>()?.MinDataRate = SlowestClient;
        return new ResponseWriter(context.Response.BodyWriter, pool, cancellationToken);
    }

    /// <summary>
    /// Creates the scope that holds what a response reads from the store. The scope is set as a feature of the request, and is disposed when the
    /// request ends.
    /// </summary>
    public static ResponseScope ScopeOf(HttpContext context, StoreService service, HttpRequestLimits limits)
    {
        ResponseScope scope = new(service, limits.ResponsePool);
        context.Response.RegisterForDispose(scope);
        context.Features.Set(scope);
        return scope;
    }
}
