using DEngine.Etcd.Rpc;
using Grpc.Core;
using Grpc.Health.V1;
using Grpc.Net.Client;
using Grpc.Reflection.V1;
using static DEngine.Server.Tests.Etcd.Services.GrpcNode;

namespace DEngine.Server.Tests.Etcd.Services;

public sealed class GrpcServerTests(GrpcNode node) : IClassFixture<GrpcNode>
{
    [Fact]
    public async Task Health_and_reflection_are_served()
    {
        Assert.Equal(HealthCheckResponse.Types.ServingStatus.Serving,
            (await new Health.HealthClient(node.Channel).CheckAsync(new HealthCheckRequest())).Status);
        using AsyncDuplexStreamingCall<ServerReflectionRequest, ServerReflectionResponse> reflection =
            new ServerReflection.ServerReflectionClient(node.Channel).ServerReflectionInfo(deadline: Deadline);
        await reflection.RequestStream.WriteAsync(new ServerReflectionRequest { ListServices = "" });
        Assert.Contains("etcdserverpb.KV", (await NextAsync(reflection.ResponseStream)).ListServicesResponse.Service.Select(service => service.Name));
    }

    [Fact]
    public async Task An_idle_connection_stays_open()
    {
        int connections = 0;
        using SocketsHttpHandler handler = new()
        {
            UseProxy = false,
            PlaintextStreamFilter = (connection, _) =>
            {
                Interlocked.Increment(ref connections);
                return new(connection.PlaintextStream);
            },
        };
        using GrpcChannel channel = GrpcChannel.ForAddress($"http://{node.Channel.Target}", new GrpcChannelOptions { HttpHandler = handler });
        KV.KVClient keys = new(channel);
        await keys.RangeAsync(Prefix("idle"));

        // Kestrel checks its timeouts once a second, and updates its Date header at the same time. A second connection counts these ticks.
        HashSet<string?> dates = [];
        await Waiting.UntilAsync(async () =>
        {
            using AsyncUnaryCall<RangeResponse> call = node.Keys.RangeAsync(Prefix("idle"));
            dates.Add((await call.ResponseHeadersAsync).GetValue("date"));
            return dates.Count > 3;
        });
        await keys.RangeAsync(Prefix("idle"));
        Assert.Equal(1, connections);
    }

    [Fact]
    public async Task An_unknown_method_is_unimplemented()
    {
        Marshaller<byte[]> bytes = Marshallers.Create<byte[]>(message => message, message => message);
        Method<byte[], byte[]> method = new(MethodType.Unary, "etcdserverpb.KV", "Nothing", bytes, bytes);
        RpcException error = await Assert.ThrowsAsync<RpcException>(
            () => node.Channel.CreateCallInvoker().AsyncUnaryCall(method, null, default, Array.Empty<byte>()).ResponseAsync);
        Assert.Equal(StatusCode.Unimplemented, error.StatusCode);
    }

    [Fact]
    public async Task A_caller_without_credentials_cannot_read_once_authentication_is_enabled()
    {
        GrpcNode guarded = new();
        await guarded.InitializeAsync();
        try
        {
            await guarded.PutAsync("secret", "1");
            StoreAuth auth = guarded.Engine.Client.Auth;
            await auth.AddUserAsync("root", password: null);
            await auth.GrantRoleAsync("root", "root");
            await auth.EnableAsync();
            await AssertRejectedAsync(StatusCode.InvalidArgument, "etcdserver: user name is empty",
                () => guarded.Keys.RangeAsync(Prefix("secret")).ResponseAsync);
        }
        finally
        {
            await guarded.DisposeAsync();
        }
    }

    [Fact]
    public async Task Authenticate_reports_that_authentication_is_not_enabled() => await AssertRejectedAsync(
        StatusCode.FailedPrecondition,
        "etcdserver: authentication is not enabled",
        () =>
            new DEngine.Etcd.Rpc.Auth.AuthClient(node.Channel).AuthenticateAsync(new AuthenticateRequest { Name = "root", Password = "secret" }).ResponseAsync);
}
