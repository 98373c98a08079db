using DEngine.Configuration;
using DEngine.Etcd.Rpc;
using Google.Protobuf;
using Grpc.Core;
using Grpc.Net.Client;

namespace DEngine.Server.Tests.Etcd.Services;

/// <summary>One embedded node with etcd's API, and one connection to it.</summary>
public sealed class GrpcNode : IAsyncLifetime
{
    private EmbeddedTestCluster _cluster = null!;

    internal static DateTime Deadline => DateTime.UtcNow.AddMinutes(2);

    internal Action<DEngineOptions>? Configure { get; init; }

    internal GrpcChannel Channel { get; private set; } = null!;

    internal EmbeddedEngine Engine => _cluster[1];

    internal KV.KVClient Keys => new(Channel);

    internal Lease.LeaseClient Leases => new(Channel);

    internal static ByteString Utf8(string text) => ByteString.CopyFromUtf8(text);

    internal static RangeRequest Prefix(string prefix) => new() { Key = Utf8(prefix), RangeEnd = ByteString.CopyFrom(KeyRange.Prefix(prefix).End.Span) };

    internal static async Task AssertRejectedAsync(StatusCode code, string text, Func<Task> call)
    {
        RpcException error = await Assert.ThrowsAsync<RpcException>(call);
        Assert.Equal((code, text), (error.StatusCode, error.Status.Detail));
    }

    internal static async Task<T> NextAsync<T>(IAsyncStreamReader<T> stream)
    {
        Assert.True(await stream.MoveNext(CancellationToken.None));
        return stream.Current;
    }

    /// <summary>Calls the unary Range as a stream, which is the same on the wire, so that the client reads the response only on demand.</summary>
    internal static AsyncServerStreamingCall<RangeResponse> BeginRange(GrpcChannel channel, RangeRequest range)
    {
        Method<RangeRequest, RangeResponse> method = new(
            MethodType.ServerStreaming, "etcdserverpb.KV", "Range",
            Marshallers.Create(static request => request.ToByteArray(), RangeRequest.Parser.ParseFrom),
            Marshallers.Create(static response => response.ToByteArray(), RangeResponse.Parser.ParseFrom));
        return channel.CreateCallInvoker().AsyncServerStreamingCall(method, host: null, new CallOptions(deadline: Deadline), range);
    }

    public async Task InitializeAsync()
    {
        _cluster = await LoggedCluster.StartAsync(1, new EngineServices().WithEtcdApi(), Configure);
        Channel = GrpcChannel.ForAddress(
            $"http://{_cluster.Endpoints[0]}",
            new GrpcChannelOptions { MaxReceiveMessageSize = null, HttpHandler = new SocketsHttpHandler { UseProxy = false } });
    }

    public async Task DisposeAsync()
    {
        Channel.Dispose();
        await _cluster.DisposeAsync();
    }

    internal async Task<long> PutAsync(string key, string value, long lease = 0) =>
        (await Keys.PutAsync(new PutRequest { Key = Utf8(key), Value = Utf8(value), Lease = lease }, deadline: Deadline)).Header.Revision;

    internal async Task<long> GrantAsync() => (await Leases.LeaseGrantAsync(new LeaseGrantRequest { TTL = 600 })).ID;

    internal AsyncDuplexStreamingCall<WatchRequest, WatchResponse> OpenStream() => new Watch.WatchClient(Channel).Watch(deadline: Deadline);
}
