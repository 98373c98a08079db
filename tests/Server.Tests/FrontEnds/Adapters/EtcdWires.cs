using System.Runtime.CompilerServices;
using System.Text.Json.Nodes;
using DEngine.Server.Tests.Processes;
using Google.Protobuf;
using Grpc.Core;
using Grpc.Net.Client;

namespace DEngine.Server.Tests.FrontEnds.Adapters;

/// <summary>Sends one request of etcd's API, and returns its responses.</summary>
internal interface IEtcdWire
{
    /// <exception cref="RpcException">The call has failed.</exception>
    IAsyncEnumerable<T> CallAsync<T>((string Service, string Method, string Path) route, IMessage request, string? token, CancellationToken cancellationToken)
        where T : class, IMessage<T>, new();
}

internal sealed class GrpcWire(string address) : IEtcdWire, IDisposable
{
    private readonly GrpcChannel _channel = GrpcChannel.ForAddress(
        $"http://{address}",
        new GrpcChannelOptions { MaxReceiveMessageSize = null, HttpHandler = new SocketsHttpHandler { UseProxy = false }, DisposeHttpClient = true });

    public async IAsyncEnumerable<T> CallAsync<T>(
        (string Service, string Method, string Path) route, IMessage request, string? token, [EnumeratorCancellation] CancellationToken cancellationToken)
        where T : class, IMessage<T>, new()
    {
        // On the wire every kind of call with one request is the same.
        Marshaller<IMessage> messages = new(message => message.ToByteArray(), new MessageParser<T>(() => new()).ParseFrom);
        using AsyncServerStreamingCall<IMessage> call = _channel.CreateCallInvoker().AsyncServerStreamingCall(
            new Method<IMessage, IMessage>(MethodType.ServerStreaming, $"etcdserverpb.{route.Service}", route.Method, messages, messages), null,
            new CallOptions(token is null ? [] : [new Metadata.Entry("token", token)], DateTime.UtcNow + (2 * RealCluster.WaitLimit), cancellationToken),
            request);
        while (await call.ResponseStream.MoveNext(cancellationToken)) yield return (T)call.ResponseStream.Current;
    }

    public void Dispose() => _channel.Dispose();
}

internal sealed class GatewayWire(HttpWire http) : IEtcdWire
{
    public async IAsyncEnumerable<T> CallAsync<T>(
        (string Service, string Method, string Path) route, IMessage request, string? token, [EnumeratorCancellation] CancellationToken cancellationToken)
        where T : class, IMessage<T>, new()
    {
        await foreach ((_, string line) in http.SendAsync($"/v3/{route.Path}", JsonFormatter.Default.Format(request), token, cancellationToken))
        {
            // A stream wraps each response, and its error, in an outer object.
            JsonNode response = JsonNode.Parse(line)!;
            if (response["error"] is null) yield return JsonParser.Default.Parse<T>((response["result"] ?? response).ToJsonString());
            else throw ErrorOf(response["error"] as JsonObject ?? response);
        }
    }

    private static RpcException ErrorOf(JsonNode error) => new(new Status((StatusCode)(int)error["code"]!, (string)error["message"]!));
}
