using Microsoft.AspNetCore.Http.Features;
using Microsoft.AspNetCore.Server.Kestrel.Core;
using Microsoft.AspNetCore.Server.Kestrel.Core.Features;

namespace DEngine.Server.Http;

/// <summary>
/// Serves HTTP/2 requests that are not gRPC, with the handlers and limits of HTTP/1.1. Proxies offer both protocols for everything that they forward, and so do
/// curl and browsers. It is set as a feature of each connection.
/// </summary>
/// <param name="dispatcher">The dispatcher that has the handlers.</param>
/// <param name="limits">The limits of the HTTP/1.1 server.</param>
internal sealed class Http2Requests(HttpDispatcher dispatcher, KestrelServerLimits limits)
{
    public Task ServeAsync(DefaultHttpContext context)
    {
        IFeatureCollection features = context.Features;
        features.GetRequiredFeature<IHttpMaxRequestBodySizeFeature>().MaxRequestBodySize = limits.MaxRequestBodySize;

        // Kestrel's minimum data rates would close the whole connection, which behind a proxy carries the requests of many clients.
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
