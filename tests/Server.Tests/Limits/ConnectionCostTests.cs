using System.Net;
using System.Net.Sockets;
using System.Text;
using DEngine.Etcd.Rpc;
using DEngine.Server.Tests.Access;
using DEngine.Server.Tests.Etcd.Services;
using DEngine.Server.Tests.FrontEnds;
using DEngine.Server.Tests.Processes;
using Grpc.Core;
using Grpc.Net.Client;

namespace DEngine.Server.Tests.Limits;

/// <summary>Connections and calls count against the memory budget, and unauthenticated connections get only a small share.</summary>
public sealed class ConnectionCostTests
{
    private const string Range = "/etcdserverpb.KV/Range", Unknown = "/no.Such/Method";

    [Theory]
    [InlineData(0, 384)]
    [InlineData(12_000, 192)]
    public Task A_small_budget_has_few_connections_and_calls_and_long_headers_count_double(int headerLength, int calls) =>
        FrontEndCluster.RunAsync(1, options => options.Memory.MaxBytes = 16 << 20, async cluster =>
        {
            Assert.Equal(128, cluster.Leader.Metrics.ClientConnectionsMax);
            using GrpcChannel channel = ChannelTo(cluster);
            Metadata headers = new() { { "note", new string('x', headerLength) } };

            for (int call = 0; call < calls; call++) await WatchAsync(new Watch.WatchClient(channel).Watch(headers));

            await GrpcNode.AssertRejectedAsync(
                StatusCode.ResourceExhausted, "etcdserver: too many requests", () => new KV.KVClient(channel).RangeAsync(GrpcNode.Prefix("k")).ResponseAsync);
        });

    [Theory]
    [InlineData(true, Unknown, 600)]
    [InlineData(false, Unknown, 20_000)]
    public Task A_connection_with_too_many_calls_that_send_no_request_is_closed(bool requiresAuthentication, string path, int calls) =>
        FrontEndCluster.RunAsync(1, null, async cluster =>
    {
        if (requiresAuthentication) await SecuredNode.SecureAsync(cluster.Trusted.Auth);
        using Socket flooding = await ConnectAsync(cluster);

        await SendUntilClosedAsync(flooding, Http2Calls(path, calls, endsHeaders: true));

        await cluster.Connect(FrontEnd.Grpc, user: requiresAuthentication ? "root" : null).PutAsync("key", "served");
    });

    [Fact]
    public Task An_unauthenticated_connection_cannot_take_all_calls_of_a_small_budget() =>
        FrontEndCluster.RunAsync(1, options => options.Memory.MaxBytes = 16 << 20, async cluster =>
    {
        await SecuredNode.SecureAsync(cluster.Trusted.Auth);
        using Socket anonymous = await ConnectAsync(cluster);

        await SendUntilClosedAsync(anonymous, Http2Calls("/etcdserverpb.Watch/Watch", calls: 384, endsHeaders: true));

        await cluster.Connect(FrontEnd.Grpc, user: "root").PutAsync("key", "served");
    });

    [Fact]
    public Task Unauthenticated_headers_must_fit_in_one_frame() => FrontEndCluster.RunAsync(1, null, async cluster =>
    {
        await SecuredNode.SecureAsync(cluster.Trusted.Auth);
        using Socket anonymous = await ConnectAsync(cluster);

        await SendUntilClosedAsync(anonymous, Http2Calls(Range, calls: 1, endsHeaders: false));
    });

    [Fact]
    public Task Long_unauthenticated_request_headers_share_one_megabyte() => FrontEndCluster.RunAsync(1, null, async cluster =>
    {
        await SecuredNode.SecureAsync(cluster.Trusted.Auth);
        byte[] unendedHead = Encoding.ASCII.GetBytes($"GET /get?key={new string('k', 20_000)} HTTP/1.1\r\nNote: {new string('x', 15_000)}\r\n");
        Socket[] unauthenticated = await Task.WhenAll(Enumerable.Range(0, 40).Select(_ => ConnectAsync(cluster)));
        try
        {
            await await Task.WhenAny(unauthenticated.Select(anonymous => SendUntilClosedAsync(anonymous, unendedHead)));

            await cluster.Connect(FrontEnd.Http, user: "root").PutAsync("key", "served");
        }
        finally
        {
            Array.ForEach(unauthenticated, anonymous => anonymous.Dispose());
        }
    });

    [Fact]
    public Task A_new_connection_with_a_token_opens_many_streams_concurrently() => FrontEndCluster.RunAsync(1, null, async cluster =>
    {
        await SecuredNode.SecureAsync(cluster.Trusted.Auth);
        using GrpcChannel login = ChannelTo(cluster), channel = ChannelTo(cluster);
        string token = (await new Auth.AuthClient(login).AuthenticateAsync(new() { Name = "root", Password = SecuredNode.PasswordOf("root") })).Token;

        await Task.WhenAll(Enumerable.Range(0, 1000).Select(_ => WatchAsync(new Watch.WatchClient(channel).Watch(new Metadata { { "token", token } }))));
    });

    [Theory]
    [EachFrontEnd(Except = [FrontEnd.Embedded, FrontEnd.Gateway])]
    public Task Unauthenticated_connections_are_evicted_for_a_user_and_users_keep_their_slots(FrontEnd frontEnd) =>
        FrontEndCluster.RunAsync(1, options => options.Limits.MaxConnections = 4, async cluster =>
        {
            await SecuredNode.SecureAsync(cluster.Trusted.Auth);
            IKeyValueClient first = cluster.Connect(frontEnd, user: "root");
            await first.PutAsync("key", "first");
            using Socket oldest = await ConnectAsync(cluster);
            Task closed = SendUntilClosedAsync(oldest, Http2Calls(Range, calls: 0, endsHeaders: true), RealCluster.WaitLimit);
            await RealCluster.UntilAsync(() => Task.FromResult(cluster.Leader.Metrics.ClientConnections == 2));
            using Socket second = await ConnectAsync(cluster), third = await ConnectAsync(cluster);
            foreach (Socket anonymous in (Socket[])[second, third]) await anonymous.SendAsync(Http2Calls(Range, calls: 0, endsHeaders: true));
            await RealCluster.UntilAsync(() => Task.FromResult(cluster.Leader.Metrics.ClientConnections == 4));

            IKeyValueClient next = cluster.Connect(FrontEnd.Native, user: "root");
            await RealCluster.UntilAsync(async () => await next.PutAsync("key", "next").OutcomeAsync() == Cases.Ok);

            // The first user's connection is even older, and would otherwise have been closed instead of this one.
            await closed;
        });

    private static GrpcChannel ChannelTo(FrontEndCluster cluster) => GrpcChannel.ForAddress(
        $"http://{cluster.Nodes.Endpoints[0]}", new GrpcChannelOptions { HttpHandler = new SocketsHttpHandler { UseProxy = false }, DisposeHttpClient = true });

    /// <summary>The stream stays open until its channel is disposed of.</summary>
    private static async Task WatchAsync(AsyncDuplexStreamingCall<WatchRequest, WatchResponse> stream)
    {
        await stream.RequestStream.WriteAsync(new() { CreateRequest = new() { Key = GrpcNode.Utf8("key") } });
        Assert.False((await GrpcNode.NextAsync(stream.ResponseStream).WaitAsync(RealCluster.WaitLimit)).Canceled);
    }

    private static async Task<Socket> ConnectAsync(FrontEndCluster cluster)
    {
        Socket socket = new(SocketType.Stream, ProtocolType.Tcp);
        await socket.ConnectAsync(IPEndPoint.Parse(cluster.Nodes.Endpoints[0]));
        return socket;
    }

    /// <summary>Sends bytes, and waits for the node to close the socket. The default limit is below Kestrel's own 30 s header timeout.</summary>
    private static async Task SendUntilClosedAsync(Socket socket, byte[] bytes, TimeSpan? timeout = null)
    {
        using CancellationTokenSource deadline = new(timeout ?? TimeSpan.FromSeconds(25));
        await using NetworkStream stream = new(socket);
        Task reading = stream.CopyToAsync(Stream.Null, deadline.Token);
        Exception? end = await Record.ExceptionAsync(() => Task.WhenAll(reading, stream.WriteAsync(bytes, deadline.Token).AsTask()));
        Assert.True(end is null or IOException, $"The node has not closed the connection: {end?.Message}");
    }

    /// <summary>Builds the HTTP/2 preface, and the headers of calls whose requests never arrive.</summary>
    private static byte[] Http2Calls(string path, int calls, bool endsHeaders)
    {
        const byte Headers = 1, Settings = 4, EndHeaders = 4;
        (string Name, string Value)[] fields =
        [
            (":method", "POST"), (":scheme", "http"), (":path", path), (":authority", "node"), ("content-type", "application/grpc"),
        ];
        byte[] block = [.. fields.SelectMany(field => (byte[])[0, .. Text(field.Name), .. Text(field.Value)])];
        return
        [
            .. "PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n"u8, .. Frame(Settings, 0, 0, []),
            .. Enumerable.Range(0, calls).SelectMany(call => Frame(Headers, endsHeaders ? EndHeaders : default, (2 * call) + 1, block)),
        ];

        static byte[] Text(string text) => [(byte)text.Length, .. Encoding.ASCII.GetBytes(text)];
        static byte[] Frame(byte type, byte flags, int stream, byte[] payload) =>
            [0, 0, (byte)payload.Length, type, flags, 0, 0, (byte)(stream >> 8), (byte)stream, .. payload];
    }
}
