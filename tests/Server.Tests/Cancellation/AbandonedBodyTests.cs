using System.Net;
using System.Net.Sockets;
using DEngine.Configuration;
using DEngine.Etcd;
using DEngine.Server.Http;
using Microsoft.AspNetCore.Http;
using Microsoft.Extensions.Logging.Abstractions;

namespace DEngine.Server.Tests.Cancellation;

/// <summary>
/// A client can disconnect between any two writes of an encoder. Given an empty buffer, protobuf retries forever, and other encoders throw.
/// </summary>
public sealed class AbandonedBodyTests
{
    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task An_encoder_gets_a_buffer_after_its_client_has_disconnected(bool isHttp2)
    {
        TaskCompletionSource<int> bufferBytes = new(TaskCreationOptions.RunContinuationsAsynchronously);
        using NodeHandle node = new();
        HandedOverConnections connections = new(NullLogger.Instance);
        await using IEtcdApi etcd = EtcdApi.Create(node, HttpRequestLimits.Of(new DEngineOptions()), NullLoggerFactory.Instance);
        await using HttpServer server = await HttpServer.StartAsync(
            node, connections, new Dictionary<string, HttpRoute> { ["/answer"] = new(HttpMethods.Get, RespondAsync) },
            bodyBytesMax: 0, NullLoggerFactory.Instance, etcd);
        using TcpListener listener = new(IPAddress.Loopback, 0);
        listener.Start();
        using RawCall call = await RawCall.ConnectAsync($"{listener.LocalEndpoint}");
        Assert.True(connections.Offer(await listener.AcceptSocketAsync()));

        await (isHttp2 ? call.BeginHttp2Async("/answer", [], responseBytes: 1) : call.BeginHttp1Async("/answer", [], responseBytes: 1));
        if (isHttp2) await call.ResetAsync();
        else call.Break();

        Assert.NotEqual(0, await bufferBytes.Task.WaitAsync(Waiting.Limit));

        async Task RespondAsync(HttpContext context)
        {
            await context.Response.WriteAsync("begun");
            await Task.Delay(Timeout.Infinite, context.RequestAborted)
                .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing | ConfigureAwaitOptions.ContinueOnCapturedContext);
            bufferBytes.SetResult(context.Response.BodyWriter.GetMemory().Length);
        }
    }
}
