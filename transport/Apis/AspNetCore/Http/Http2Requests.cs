using Microsoft.AspNetCore.Http.Features;
using Microsoft.AspNetCore.Server.Kestrel.Core;
using Microsoft.AspNetCore.Server.Kestrel.Core.Features;

namespace DEngine.Server.Http;

/// <summary>
/// Serves the requests of HTTP/2 that are no gRPC, with the handlers and limits of HTTP/1.1. A proxy offers both protocols for all that it passes, and so do curl
/// and browsers. It is a feature of each connection.
/// </summary>
/// <param name="dispatcher">Has the handlers.</param>
/// <param name="limits">Those of the server of HTTP/1.1.</param>
internal sealed class Http2Requests(HttpDispatcher dispatcher, KestrelServerLimits limits)
{
    public Task ServeAsync(DefaultHttpContext context)
    {
        IFeatureCollection features = context.Features;
        features.GetRequiredFeature<IHttpMaxRequestBodySizeFeature>().MaxRequestBodySize = limits.MaxRequestBodySize;

        // Kestrel's least rates would end the whole connection, and behind a proxy that carries the requests of many clients.
        features.GetRequiredFeature<IHttpMinRequestBodyDataRateFeature>().MinDataRate = null;
        PacedRequest request = new(context) { MinDataRate = limits.MinRequestBodyDataRate };
        PacedResponse response = new(context) { MinDataRate = limits.MinResponseDataRate };
        context.Request.Body = request.AsStream(leaveOpen: true);
        features.Set<IRequestBodyPipeFeature>(request);
        features.Set<IHttpMinRequestBodyDataRateFeature>(request);
        features.Set<IHttpResponseBodyFeature>(response);
        features.Set<IHttpMinResponseDataRateFeature>(response);

        // HTTP/2 forbids this header, and Kestrel would log a warning for each.
        context.Response.OnStarting(static headers => Task.FromResult(((IHeaderDictionary)headers).Remove("Connection")), context.Response.Headers);
        return dispatcher.ProcessRequestAsync(context);
    }
}
