using System.Net;
using DEngine.Server.Tests.Access;
using DEngine.Server.Tests.Processes;
using Grpc.Core;
using static DEngine.Server.Tests.Etcd.Limits.RequestCostTests;

namespace DEngine.Server.Tests.Etcd.Limits;

/// <summary>A node checks authentication, then applies its limits, and only then parses.</summary>
public sealed class RejectionOrderTests(SecuredNode node) : IClassFixture<SecuredNode>
{
    private const string NoCredentials = "etcdserver: user name is empty";

    private static readonly Marshaller<byte[]> Raw = Marshallers.Create<byte[]>(static bytes => bytes, static bytes => bytes);

    [Fact]
    public async Task No_gRPC_request_that_needs_authentication_is_parsed_for_an_unauthenticated_caller()
    {
        string token = await node.TokenOfAsync("root");
        foreach ((string method, (Need need, _)) in Operations.Grpc)
        {
            const string Malformed = "dengine: the request is not a well-formed protobuf message";
            bool isOpen = need == Need.Nothing || method == "/etcdserverpb.Watch/Watch";
            Assert.Equal((method, isOpen ? Malformed : NoCredentials), (method, (await RejectionAsync(method, [0xFF], token: null)).Detail));
            Assert.Equal((method, Malformed), (method, (await RejectionAsync(method, [0xFF], token)).Detail));
        }
    }

    [Theory]
    [InlineData("/v3/kv/txn")]
    [InlineData("/v3/cluster/member/add")]
    [InlineData("/v3/election/observe")]
    [InlineData("/v3/lease/keepalive")]
    public async Task No_gateway_body_is_parsed_for_an_unauthenticated_caller(string path) =>
        Assert.Contains(NoCredentials, (await node.SendAsync(path, "{]", token: null)).Line, StringComparison.Ordinal);

    [Fact]
    public async Task An_authenticated_user_gets_an_error_that_names_the_exceeded_limit()
    {
        string token = await node.TokenOfAsync("root");
        Assert.Equal("etcdserver: too many operations in txn request", (await RejectionAsync("/etcdserverpb.KV/Txn", Times(900_000, Field(1)), token)).Detail);
        Assert.Contains("nested at most 16 levels deep", (await RejectionAsync("/etcdserverpb.KV/Txn", Nested(5000), token)).Detail, StringComparison.Ordinal);
        Assert.Contains("nested at most 16 levels deep", (await node.SendAsync("/v3/kv/txn", NestedJson(5000), token)).Line, StringComparison.Ordinal);
        (int status, string line) = await node.SendAsync("/promote", $"{{'node_ids':[{string.Join(',', Enumerable.Range(1, 100_000))}]}}", token);
        Assert.Equal(((int)HttpStatusCode.BadRequest, true), (status, line.Contains("more than 1024 node IDs", StringComparison.Ordinal)));
    }

    [Fact]
    public async Task A_compressed_request_has_the_limit_of_any_other()
    {
        Status rejection = await RejectionAsync("/etcdserverpb.Auth/Authenticate", Field(2, new byte[32 << 20]), token: null, encoding: "gzip");
        Assert.Equal(StatusCode.ResourceExhausted, rejection.StatusCode);
    }

    [Theory]
    [InlineData("/etcdserverpb.Auth/Authenticate")]
    [InlineData("/etcdserverpb.Watch/Watch")]
    public async Task A_request_that_cannot_be_decompressed_is_rejected_as_an_invalid_argument(string path)
    {
        using HttpClient http = new() { DefaultRequestVersion = HttpVersion.Version20, DefaultVersionPolicy = HttpVersionPolicy.RequestVersionExact };
        http.DefaultRequestHeaders.Add("grpc-encoding", "gzip");
        using ByteArrayContent compressed = new([1, 0, 0, 0, 7, .. "no gzip"u8]) { Headers = { ContentType = new("application/grpc") } };

        using HttpResponseMessage response = await http.PostAsync(new Uri($"http://{node.Address}{path}"), compressed);

        Dictionary<string, string> fields = response.Headers.Concat(response.TrailingHeaders).ToDictionary(field => field.Key, field => field.Value.Single());
        Assert.Equal(StatusCode.InvalidArgument, Enum.Parse<StatusCode>(fields["grpc-status"]));
        Assert.Contains("grpc-encoding", fields["grpc-message"], StringComparison.Ordinal);
    }

    /// <summary>On the wire every call is a stream in both directions.</summary>
    private async Task<Status> RejectionAsync(string path, byte[] request, string? token, string? encoding = null)
    {
        Metadata headers = [];
        if (token is not null) headers.Add("token", token);
        if (encoding is not null) headers.Add("grpc-internal-encoding-request", encoding);
        Method<byte[], byte[]> method = new(MethodType.ServerStreaming, path.Split('/')[1], path.Split('/')[2], Raw, Raw);
        using AsyncServerStreamingCall<byte[]> call =
            node.Channel.CreateCallInvoker().AsyncServerStreamingCall(method, null, new(headers, DateTime.UtcNow + RealCluster.WaitLimit), request);
        return (await Assert.ThrowsAsync<RpcException>(() => call.ResponseStream.MoveNext())).Status;
    }
}
