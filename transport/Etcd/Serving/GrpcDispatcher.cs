using System.Globalization;
using Grpc.Core;
using Microsoft.AspNetCore.Hosting.Server;
using Microsoft.AspNetCore.Hosting.Server.Abstractions;
using Microsoft.AspNetCore.Http.Features;

namespace DEngine.Etcd.Serving;

/// <summary>Hands each request of HTTP/2 to its gRPC method, without routing or middleware.</summary>
internal sealed class GrpcDispatcher(GrpcMethods methods) : IHttpApplication<DefaultHttpContext>
{
    public const int CallsMax = 50_000;

    /// <summary>A context is kept with its stream, which Kestrel uses again.</summary>
    public DefaultHttpContext CreateContext(IFeatureCollection contextFeatures)
    {
        if (contextFeatures is not IHostContextContainer<DefaultHttpContext> stream) return new DefaultHttpContext(contextFeatures);
        if (stream.HostContext is not { } used) return stream.HostContext = new DefaultHttpContext(contextFeatures);
        used.Initialize(contextFeatures);
        return used;
    }

    public void DisposeContext(DefaultHttpContext context, Exception? exception) => context.Uninitialize();

    public Task ProcessRequestAsync(DefaultHttpContext context) =>
        methods.Find(context.Request.Path.Value) is { } method ? method(context) : Refuse(context, StatusCode.Unimplemented, "unknown method");

    private static Task Refuse(HttpContext context, StatusCode code, string message)
    {
        context.Response.ContentType = "application/grpc";
        context.Response.Headers.GrpcStatus = ((int)code).ToString(CultureInfo.InvariantCulture);
        context.Response.Headers.GrpcMessage = message;
        return Task.CompletedTask;
    }
}
