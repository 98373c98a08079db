using System.Net;
using System.Runtime.CompilerServices;
using System.Text.Json.Nodes;
using DEngine.Server.Tests.Etcd.Support;
using DEngine.Server.Tests.Processes;
using Etcdserverpb;
using Google.Protobuf;
using Google.Protobuf.Reflection;
using Grpc.Core;
using Grpc.Net.Client;

namespace DEngine.Server.Tests.Etcd.Differential;

/// <summary>
/// Sends requests to one node, and returns each response or error as JSON. The message types are dotnet-etcd's, so that a wrong field number in
/// DEngine's is detected.
/// </summary>
internal abstract class Connection : IDisposable
{
    public static JsonFormatter Formatter { get; } = new(JsonFormatter.Settings.Default.WithPreserveProtoFieldNames(true));

    public abstract Task<JsonObject> CallAsync(IMessage request);

    /// <summary>Opens a watch stream with these requests. It ends with its token.</summary>
    public abstract IAsyncEnumerable<JsonObject> WatchAsync(IAsyncEnumerable<WatchRequest> requests, CancellationToken cancellationToken);

    public abstract void Dispose();

    protected static JsonObject Parse(string json) => JsonNode.Parse(json)!.AsObject();
}

internal sealed class GrpcConnection(string address) : Connection
{
    private readonly GrpcChannel _channel = TestedCluster.OpenChannel(address);

    public override async Task<JsonObject> CallAsync(IMessage request)
    {
        MethodDescriptor rpc = RpcReflection.Descriptor.Services.SelectMany(service => service.Methods).First(method => method.InputType == request.Descriptor);
        Marshaller<IMessage> marshaller = Marshallers.Create(message => message.ToByteArray(), rpc.OutputType.Parser.ParseFrom);

        // On the wire a unary call is a stream of one message, so this serves the keepalive too.
        Method<IMessage, IMessage> method = new(MethodType.Unary, rpc.Service.FullName, rpc.Name, marshaller, marshaller);
        try
        {
            CallOptions options = new(deadline: DateTime.UtcNow + RealCluster.WaitLimit);
            return Parse(Formatter.Format(await _channel.CreateCallInvoker().AsyncUnaryCall(method, null, options, request)));
        }
        catch (RpcException error)
        {
            return new() { ["code"] = (int)error.StatusCode, ["message"] = error.Status.Detail };
        }
    }

    public override async IAsyncEnumerable<JsonObject> WatchAsync(
        IAsyncEnumerable<WatchRequest> requests, [EnumeratorCancellation] CancellationToken cancellationToken)
    {
        using var call = new Etcdserverpb.Watch.WatchClient(_channel).Watch(cancellationToken: cancellationToken);
        _ = SendAsync();
        await foreach (WatchResponse response in call.ResponseStream.ReadAllAsync(cancellationToken)) yield return Parse(Formatter.Format(response));

        async Task SendAsync()
        {
            await foreach (WatchRequest request in requests.WithCancellation(cancellationToken))
                await call.RequestStream.WriteAsync(request, cancellationToken);
        }
    }

    public override void Dispose() => _channel.Dispose();
}

/// <summary>The gateway's responses are compared as received, so that the spelling of names and numbers counts.</summary>
internal sealed class JsonConnection(string address) : Connection
{
    private readonly HttpClient _http = new(new SocketsHttpHandler { UseProxy = false, MaxResponseDrainSize = 0 })
    {
        BaseAddress = new($"http://{address}/v3/"),
    };

    public override async Task<JsonObject> CallAsync(IMessage request)
    {
        using HttpResponseMessage response = await PostAsync(request, CancellationToken.None);
        JsonObject reply = Parse(await response.Content.ReadAsStringAsync());
        if (response.StatusCode != HttpStatusCode.OK) reply["http_status"] = (int)response.StatusCode;
        return reply;
    }

    /// <summary>Sends only the first request, because etcd's gateway stops reading a body when it begins to respond.</summary>
    public override async IAsyncEnumerable<JsonObject> WatchAsync(
        IAsyncEnumerable<WatchRequest> requests, [EnumeratorCancellation] CancellationToken cancellationToken)
    {
        using HttpResponseMessage response = await PostAsync(await requests.FirstAsync(cancellationToken), cancellationToken);
        using StreamReader lines = new(await response.Content.ReadAsStreamAsync(cancellationToken));
        while (await lines.ReadLineAsync(cancellationToken) is { } line) yield return Parse(line)["result"]?.AsObject() ?? throw new InvalidDataException(line);
    }

    public override void Dispose() => _http.Dispose();

    private async Task<HttpResponseMessage> PostAsync(IMessage request, CancellationToken cancellationToken)
    {
        string path = request switch
        {
            RangeRequest => "kv/range",
            PutRequest => "kv/put",
            DeleteRangeRequest => "kv/deleterange",
            TxnRequest => "kv/txn",
            CompactionRequest => "kv/compaction",
            LeaseGrantRequest => "lease/grant",
            LeaseRevokeRequest => "lease/revoke",
            LeaseKeepAliveRequest => "lease/keepalive",
            LeaseTimeToLiveRequest => "lease/timetolive",
            LeaseLeasesRequest => "lease/leases",
            WatchRequest => "watch",
            _ => throw new ArgumentException($"{request.Descriptor.Name} has no path", nameof(request)),
        };
        using HttpRequestMessage post = new(HttpMethod.Post, path) { Content = new StringContent(Formatter.Format(request)) };
        try
        {
            return await _http.SendAsync(post, HttpCompletionOption.ResponseHeadersRead, cancellationToken);
        }
        catch (HttpRequestException error)
        {
            throw new InvalidDataException($"{_http.BaseAddress}{path} does not answer {request}: {error.GetBaseException().Message}", error);
        }
    }
}
