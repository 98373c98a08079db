using System.Net;
using DEngine.Etcd.Rpc;
using DEngine.Server.Tests.Processes;
using Google.Protobuf;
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
        Assert.Equal(HealthCheckResponse.Types.ServingStatus.Serving, (await new Health.HealthClient(node.Channel).CheckAsync(new HealthCheckRequest())).Status);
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

        // Kestrel looks at its timeouts once a second.
        await Task.Delay(2500);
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
    public async Task A_long_answer_holds_its_memory_until_the_client_has_taken_it_or_has_left()
    {
        // Answers have eight times this.
        GrpcNode small = new() { Configure = options => options.Backpressure.MaxPendingWriteBytes = 4 << 20 };
        await small.InitializeAsync();
        try
        {
            for (int i = 0; i < 18; i++) await small.PutAsync($"long/{i}", new string('v', 1 << 20));
            using HttpClient stalled = new(new SocketsHttpHandler { UseProxy = false });
            using (await StallAsync(stalled, small, "long/"))
            {
                await RefusedAsync(StatusCode.ResourceExhausted, "etcdserver: too many requests", () => small.Keys.RangeAsync(Prefix("long/")).ResponseAsync);
                await small.PutAsync("short", "1");
            }

            await RealCluster.UntilAsync(() => small.Keys.RangeAsync(Prefix("long/")).ResponseAsync.ContinueWith(read => read.IsCompletedSuccessfully, TaskScheduler.Default));
        }
        finally
        {
            await small.DisposeAsync();
        }
    }

    [Fact]
    [Trait("Size", "Long")]
    public async Task A_stalled_client_with_little_memory_does_not_keep_a_long_answer_out_for_good()
    {
        GrpcNode small = new() { Configure = options => options.Backpressure.MaxPendingWriteBytes = 4 << 20 };
        await small.InitializeAsync();
        try
        {
            for (int i = 0; i < 33; i++) await small.PutAsync($"long/{i:00}", new string('v', 1 << 20));
            using HttpClient stalled = new(new SocketsHttpHandler { UseProxy = false });
            using HttpResponseMessage unread = await StallAsync(stalled, small, "long/00");
            await RefusedAsync(StatusCode.ResourceExhausted, "etcdserver: too many requests", () => small.Keys.RangeAsync(Prefix("long/")).ResponseAsync);
            await RealCluster.UntilAsync(() => small.Keys.RangeAsync(Prefix("long/")).ResponseAsync.ContinueWith(read => read.IsCompletedSuccessfully, TaskScheduler.Default));
        }
        finally
        {
            await small.DisposeAsync();
        }
    }

    [Fact]
    public async Task A_sorted_range_needs_room_for_its_limit_and_not_for_all_its_keys()
    {
        GrpcNode small = new() { Configure = options => options.Backpressure.MaxPendingWriteBytes = 2 << 20 };
        await small.InitializeAsync();
        try
        {
            foreach (int i in Enumerable.Range(0, 20).Append(12)) await small.PutAsync($"long/{i:00}", new string('v', 1 << 20));
            RangeRequest range = Prefix("long/");
            (range.SortTarget, range.SortOrder, range.Limit) = (RangeRequest.Types.SortTarget.Version, RangeRequest.Types.SortOrder.Descend, 5);

            // An answer that is alone may exceed the budget.
            using HttpClient stalled = new(new SocketsHttpHandler { UseProxy = false });
            using HttpResponseMessage unread = await StallAsync(stalled, small, "long/00");
            RangeResponse answer = await small.Keys.RangeAsync(range);

            Assert.Equal(["12", "00", "01", "02", "03"], answer.Kvs.Select(entry => entry.Key.ToStringUtf8()[^2..]));
            Assert.Equal((true, 20L), (answer.More, answer.Count));
        }
        finally
        {
            await small.DisposeAsync();
        }
    }

    [Fact]
    public async Task A_caller_without_a_login_reads_nothing_once_authentication_is_on()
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
            await RefusedAsync(StatusCode.InvalidArgument, "etcdserver: user name is empty", () => guarded.Keys.RangeAsync(Prefix("secret")).ResponseAsync);
        }
        finally
        {
            await guarded.DisposeAsync();
        }
    }

    [Fact]
    public async Task A_client_with_a_password_is_told_that_it_needs_none() => await RefusedAsync(
        StatusCode.FailedPrecondition,
        "etcdserver: authentication is not enabled",
        () => new DEngine.Etcd.Rpc.Auth.AuthClient(node.Channel).AuthenticateAsync(new AuthenticateRequest { Name = "root", Password = "secret" }).ResponseAsync);

    /// <summary>Asks for a range, and reads only the headers of the answer.</summary>
    private static async Task<HttpResponseMessage> StallAsync(HttpClient client, GrpcNode target, string prefix)
    {
        byte[] range = Prefix(prefix).ToByteArray();
        using HttpRequestMessage request = new(HttpMethod.Post, $"http://{target.Channel.Target}/etcdserverpb.KV/Range")
        {
            Version = HttpVersion.Version20,
            VersionPolicy = HttpVersionPolicy.RequestVersionExact,
            Content = new ByteArrayContent([0, 0, 0, 0, (byte)range.Length, .. range]) { Headers = { ContentType = new("application/grpc") } },
        };
        return await client.SendAsync(request, HttpCompletionOption.ResponseHeadersRead);
    }
}
