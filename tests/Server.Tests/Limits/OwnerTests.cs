using System.Net;
using System.Net.Sockets;
using System.Text.Json;
using DEngine.Configuration;
using DEngine.Server.Http;
using DEngine.Server.Tests.Access;
using DEngine.Server.Tests.CommandLine;
using DEngine.Server.Tests.Etcd.Services;
using DEngine.Server.Tests.FrontEnds;
using DEngine.Server.Tests.Processes;
using DEngine.Server.Tests.Tls;
using Etcdserverpb;
using Grpc.Core;
using Grpc.Net.Client;
using KeepAlive = Grpc.Core.AsyncDuplexStreamingCall<Etcdserverpb.LeaseKeepAliveRequest, Etcdserverpb.LeaseKeepAliveResponse>;

namespace DEngine.Server.Tests.Limits;

/// <summary>
/// No caller can lock others out by holding connections, watches or calls. The users are root, app and noisy. Both app and noisy may use the
/// keys under own/.
/// </summary>
public sealed class OwnerTests : IDisposable
{
    private const int Slots = 8;

    private readonly List<IDisposable> _held = [];

    public void Dispose() => _held.ForEach(static held => held.Dispose());

    [Theory]
    [EachFrontEnd(Except = [FrontEnd.Embedded])]
    public Task Despite_leaked_connections_another_user_and_root_are_admitted_and_the_leaking_user_is_not(FrontEnd frontEnd) =>
        RunAsync(FewConnections, async cluster =>
    {
        await LeakAsync(cluster, "noisy");

        DEngineException rejection = await Assert.ThrowsAnyAsync<DEngineException>(
            () => cluster.Connect(frontEnd, user: "noisy", timeout: TimeSpan.FromSeconds(1)).PutAsync("own/k", "v").AsTask());

        // A native client tries other nodes until its timeout expires.
        Assert.Equal(frontEnd == FrontEnd.Native ? ErrorCodes.NoLeader : ErrorCodes.Overloaded, rejection.Code);
        await cluster.Connect(frontEnd, user: "app").PutAsync("own/k", "v");
        await cluster.Connect(frontEnd, user: "root").PutAsync("k", "v");
        Assert.InRange(cluster.Leader.Metrics.ClientConnections, 1, Slots);
    });

    [Theory]
    [EachFrontEnd(Except = [FrontEnd.Embedded])]
    public Task A_connection_that_renews_a_lease_outlasts_leaked_connections_that_have_watches(FrontEnd frontEnd) => RunAsync(FewConnections, async cluster =>
    {
        // A native client that has lost its connection must give up before the idle connection of app ends and frees a slot.
        IKeyValueClient holder = cluster.Connect(frontEnd, user: "noisy", timeout: RealCluster.WaitLimit / 3);
        long lease = (await holder.GrantLeaseAsync(TimeSpan.FromHours(1))).Id;
        await holder.RenewLeaseAsync(lease);
        List<Watching> leaked = [];
        while (cluster.Leader.Metrics.ClientConnections < Slots)
            leaked.Add(await Watching.BeginAsync(cluster.Connect(FrontEnd.Native, user: "noisy"), "own/k"));

        await cluster.Connect(FrontEnd.Http, user: "app").PutAsync("own/k", "v");

        Assert.NotNull(await holder.RenewLeaseAsync(lease));
        foreach (Watching watch in leaked) await watch.DisposeAsync();
    });

    [Theory]
    [EachFrontEnd(Except = [FrontEnd.Embedded])]
    public Task A_connection_with_a_watch_outlasts_the_idle_ones_of_its_user(FrontEnd frontEnd) => RunAsync(FewConnections, async cluster =>
    {
        await using Watching watch = await Watching.BeginAsync(cluster.Connect(frontEnd, user: "noisy"), "own/k");
        await LeakAsync(cluster, "noisy", Slots - cluster.Leader.Metrics.ClientConnections);

        long written = await cluster.Connect(FrontEnd.Http, user: "app").PutAsync("own/k", "v");

        Assert.Equal(written, (await watch.NextAsync()).Revision);
    });

    [Theory]
    [EachFrontEnd(Except = [FrontEnd.Embedded])]
    public Task The_longest_idle_connection_is_evicted_rather_than_the_oldest(FrontEnd frontEnd) => RunAsync(FewConnections, async cluster =>
    {
        IKeyValueClient oldest = cluster.Connect(frontEnd, user: "noisy");
        await oldest.PutAsync("own/k", "v");
        await LeakAsync(cluster, "noisy", Slots - cluster.Leader.Metrics.ClientConnections);
        await oldest.PutAsync("own/k", "v");

        await cluster.Connect(FrontEnd.Http, user: "app").PutAsync("own/k", "v");

        await oldest.PutAsync("own/k", "v");
    });

    [Theory]
    [EachFrontEnd(Except = [FrontEnd.Embedded])]
    public Task An_administrator_is_admitted_although_no_connection_can_be_evicted(FrontEnd frontEnd) => RunAsync(FewConnections, async cluster =>
    {
        await LeakAsync(cluster, "root");
        await cluster.Connect(frontEnd, user: "root").PutAsync("k", "v");
    });

    [Fact]
    public async Task With_TLS_the_client_certificate_identifies_the_owner_of_a_connection()
    {
        await using TlsCluster cluster = new() { ServesEtcdApi = true, ConfigureNode = FewConnections };
        await cluster.StartAsync(1);
        await SecureAsync(cluster.Nodes[1].Client.Auth);
        Uri address = new($"https://{cluster.Nodes.Endpoints[0]}");
        List<HttpStatusCode> responses = [];
        for (int i = 0; i <= Slots; i++) responses.Add(await GetAsync(HttpOf("noisy"), new Uri(address, "/scan?prefix=own/")));
        Assert.Equal([.. Enumerable.Repeat(HttpStatusCode.OK, Slots), HttpStatusCode.TooManyRequests], responses);

        Assert.Equal(HttpStatusCode.OK, await GetAsync(HttpOf("app"), new Uri(address, "/scan?prefix=own/")));
        await new KV.KVClient(DisposeAfterTest(GrpcChannel.ForAddress(address, new GrpcChannelOptions { HttpClient = HttpOf("root") })))
            .PutAsync(new() { Key = GrpcNode.Utf8("k") });
        cluster.Write("client", TlsCluster.Issue(cluster.Authority, "root"));
        await using DEngineClient native = cluster.Connect();
        await native.PutAsync("k", "v");

        HttpClient HttpOf(string user) => DisposeAfterTest(TlsPortTests.Https(TlsCluster.InCode(TlsCluster.Issue(cluster.Authority, user), cluster.Authority)));
    }

    [Fact]
    public Task Without_authentication_the_address_with_the_most_connections_yields_to_others_and_can_still_run_top() =>
        FrontEndCluster.RunAsync(1, FewConnections, async cluster =>
    {
        await LeakAsync(cluster, user: null);
        Assert.Equal(HttpStatusCode.TooManyRequests, await GetAsync(Http(cluster, token: null), new Uri("/scan?prefix=own/", UriKind.Relative)));
        Session top = await Session.Run("top", "--once", "--endpoints", cluster.Nodes.Endpoints[0]);
        Assert.Matches($@"CROWDED: node 1 has {Slots} of {Slots} connections[\s\S]* {Slots}( +-){{4}}  127\.0\.0\.1", top.Out);

        // Only Linux has further addresses on loopback.
        if (OperatingSystem.IsLinux())
            Assert.Equal(HttpStatusCode.OK, await GetAsync(Http(cluster, token: null, from: "127.0.0.2"), new Uri("/scan?prefix=own/", UriKind.Relative)));
    });

    [Fact]
    public Task Deleting_a_user_closes_only_that_users_connections() => RunAsync(configure: null, async cluster =>
    {
        foreach (FrontEnd frontEnd in (FrontEnd[])[FrontEnd.Http, FrontEnd.Grpc])
        {
            foreach (string user in (string[])["noisy", "app"]) await cluster.Connect(frontEnd, user: user).PutAsync("own/k", "v");
        }

        await cluster.Connect(FrontEnd.Native, user: "noisy").PutAsync("own/k", "v");
        Assert.Equal((3, 2), (ConnectionsOf("noisy"), ConnectionsOf("app")));

        await cluster.Trusted.Auth.DeleteUserAsync("noisy");

        await Waiting.UntilAsync(() => ConnectionsOf("noisy") == 0);
        Assert.Equal(2, ConnectionsOf("app"));

        int ConnectionsOf(string user) => cluster.Leader.Metrics.ClientOwners.Count(connection => connection.Owner.User == user);
    });

    [Theory]
    [EachFrontEnd(Except = [FrontEnd.Embedded])]
    public Task A_user_whose_watches_are_spread_over_connections_loses_one_to_another_user(FrontEnd frontEnd) =>
        RunAsync(options => options.Watch.MaxWatcherCount = 2, async cluster =>
    {
        await using Watching first = await Watching.BeginAsync(cluster.Connect(frontEnd, user: "noisy"), "own/k");
        await using Watching newest = await Watching.BeginAsync(cluster.Connect(frontEnd, user: "noisy"), "own/k");

        await using Watching admitted = await Watching.BeginAsync(cluster.Connect(frontEnd, user: "app"), "own/k");

        await Waiting.UntilAsync(() => cluster.Leader.Parts.Store.WatchOwners.Select(static watch => watch.Owner.User).Order().SequenceEqual(["app", "noisy"]));
        await using Watching ofRoot = await Watching.BeginAsync(cluster.Connect(frontEnd, user: "root"), "own/k");
        long written = await cluster.Trusted.PutAsync("own/k", "v");
        foreach (Watching watch in (Watching[])[first, admitted, ofRoot]) Assert.Equal(written, (await watch.NextAsync()).Revision);
    });

    [Fact]
    public Task A_user_that_holds_all_watches_over_HTTP_loses_one_to_another_user() => RunAsync(FewConnections, async cluster =>
    {
        HttpClient noisy = Http(cluster, await TokenOfAsync(cluster, "noisy"));
        List<HttpStatusCode> responses = [];
        while (!responses.Contains(HttpStatusCode.TooManyRequests))
            responses.Add(
                DisposeAfterTest(await noisy.GetAsync(new Uri("/watch?key=own/k", UriKind.Relative), HttpCompletionOption.ResponseHeadersRead)).StatusCode);

        await using Watching admitted = await Watching.BeginAsync(cluster.Connect(FrontEnd.Http, user: "app"), "own/k");

        await Waiting.UntilAsync(() => cluster.Leader.Parts.Store.WatchOwners.Count(static watch => watch.Owner.User == "noisy") == responses.Count - 2);
    });

    [Theory]
    [InlineData("noisy", "app")]
    [InlineData("root", "root")]
    public Task Leaked_gRPC_streams_lock_out_neither_another_user_nor_root(string leaker, string newcomer) =>
        RunAsync(LimitToNineCalls, async cluster =>
        {
            Lease.LeaseClient leases =
                new(DisposeAfterTest(
                    GrpcChannel.ForAddress($"http://{cluster.Nodes.Endpoints[0]}", new GrpcChannelOptions { HttpClient = Http(cluster, token: null) })));
            Metadata login = new() { { "token", await TokenOfAsync(cluster, leaker) } };
            RpcException rejection = await Assert.ThrowsAsync<RpcException>(async () =>
            {
                while (true)
                {
                    AsyncDuplexStreamingCall<LeaseKeepAliveRequest, LeaseKeepAliveResponse> stream = DisposeAfterTest(leases.LeaseKeepAlive(login));
                    await Task.WhenAny(stream.RequestStream.WriteAsync(new() { ID = 1 }));
                    await stream.ResponseStream.MoveNext(CancellationToken.None);
                }
            });
            Assert.Equal(StatusCode.ResourceExhausted, rejection.StatusCode);

            await cluster.Connect(FrontEnd.Grpc, user: newcomer).PutAsync("own/k", "v");
        });

    [Fact]
    public Task A_user_that_fills_the_call_limit_with_puts_is_rejected_and_a_quiet_user_is_unaffected() => RunAsync(LimitToNineCalls, async cluster =>
    {
        (GrpcChannel quiet, GrpcChannel flooding) =
            (Channel(cluster, await TokenOfAsync(cluster, "app")), Channel(cluster, await TokenOfAsync(cluster, "noisy")));
        KeepAlive[] streams = [await KeepAliveAsync(quiet), await KeepAliveAsync(quiet), await KeepAliveAsync(quiet)];
        PutRequest put = new() { Key = GrpcNode.Utf8("own/k") };
        await new KV.KVClient(flooding).PutAsync(put);

        // These puts stay open, because their requests do not end.
        Marshaller<byte[]> bytes = Marshallers.Create<byte[]>(static sent => sent, static received => received);
        Method<byte[], byte[]> slowPut = new(MethodType.DuplexStreaming, "etcdserverpb.KV", "Put", bytes, bytes);
        await Waiting.UntilAsync(async () => await CallsOfAsync(cluster, "noisy") == 0);
        for (int i = 0; i < 6; i++) DisposeAfterTest(flooding.CreateCallInvoker().AsyncDuplexStreamingCall(slowPut, host: null, default));
        await Waiting.UntilAsync(async () => await CallsOfAsync(cluster, "noisy") == 6);

        await new KV.KVClient(quiet).PutAsync(put);
        Assert.Equal(StatusCode.ResourceExhausted,
            (await Assert.ThrowsAsync<RpcException>(() => new KV.KVClient(flooding).PutAsync(put).ResponseAsync)).StatusCode);
        foreach (KeepAlive stream in streams) await RenewAsync(stream);
    });

    [Fact]
    public Task A_process_keeps_its_leases_alive_although_its_user_has_leaked_all_calls() => RunAsync(LimitToNineCalls, async cluster =>
    {
        string token = await TokenOfAsync(cluster, "noisy");
        GrpcChannel leaking = Channel(cluster, token);
        for (int i = 0; i < 9; i++) await KeepAliveAsync(leaking);

        KeepAlive healthy = await KeepAliveAsync(Channel(cluster, token));
        await cluster.Connect(FrontEnd.Grpc, user: "app").PutAsync("own/k", "v");

        await RenewAsync(healthy);
    });

    [Fact]
    public Task A_stream_is_evicted_from_the_connection_that_leaked_them_and_not_from_its_users_newest_connection() =>
        RunAsync(LimitToNineCalls, async cluster =>
    {
        string token = await TokenOfAsync(cluster, "noisy");
        (GrpcChannel leaking, GrpcChannel healthy) = (Channel(cluster, token), Channel(cluster, token));
        for (int i = 0; i < 7; i++) await KeepAliveAsync(leaking);
        KeepAlive[] streams = [await KeepAliveAsync(healthy), await KeepAliveAsync(healthy)];

        await cluster.Connect(FrontEnd.Grpc, user: "app").PutAsync("own/k", "v");

        await Waiting.UntilAsync(async () => await CallsOfAsync(cluster, "noisy") < 9);
        foreach (KeepAlive stream in streams) await RenewAsync(stream);
    });

    [Fact]
    public Task A_write_is_certainly_not_applied_if_a_full_node_rejects_the_authentication_that_precedes_it() => RunAsync(FewConnections, async cluster =>
    {
        IKeyValueClient client = cluster.Connect(FrontEnd.Native, user: "noisy", timeout: TimeSpan.FromSeconds(3));
        await TokenOfAsync(cluster, "noisy");
        await client.PutAsync("own/k", "opens the session");
        await LeakAsync(cluster, "noisy", Slots - 1);

        // The connection that has been idle longest is evicted, and the client reconnects.
        await cluster.Connect(FrontEnd.Http, user: "app").PutAsync("own/other", "v");
        await Assert.ThrowsAnyAsync<DEngineException>(() => client.GetAsync("own/k").AsTask());

        await Assert.ThrowsAsync<NoLeaderException>(() => client.PutAsync("own/k", "v").AsTask());
    });

    [Fact]
    public async Task Root_is_admitted_by_its_password_even_with_the_certificate_of_the_user_that_holds_all_connections()
    {
        await using TlsCluster cluster = new() { ServesEtcdApi = true, ConfigureNode = FewConnections };
        await cluster.StartAsync(1);
        await SecureAsync(cluster.Nodes[1].Client.Auth);
        cluster.Write("client", TlsCluster.Issue(cluster.Authority, "noisy"));
        Uri address = new($"https://{cluster.Nodes.Endpoints[0]}");
        for (int i = 0; i < Slots; i++) Assert.Equal(HttpStatusCode.OK, await GetAsync(Https(), new Uri(address, "/scan?prefix=own/")));
        string password = SecuredNode.PasswordOf("root");

        Session put = await Session.Run(["put", "k", "v", "--user", $"root:{password}", .. cluster.ArgumentsFor(1)]);
        Assert.True(put.ExitCode == 0, put.Error);
        GrpcChannel channel = DisposeAfterTest(GrpcChannel.ForAddress(address, new GrpcChannelOptions { HttpClient = Https() }));
        AuthenticateResponse login = await new Auth.AuthClient(channel).AuthenticateAsync(new() { Name = "root", Password = password });
        await new KV.KVClient(channel).PutAsync(new() { Key = GrpcNode.Utf8("k") }, new Metadata { { "token", login.Token } });
        await using DEngineClient root = Native($"requestTimeout=60s,user=root,password={password}"), noisy = Native("requestTimeout=1s");
        await root.PutAsync("k", "v");
        await Assert.ThrowsAsync<NoLeaderException>(() => noisy.PutAsync("own/k", "v").AsTask());

        HttpClient Https() => DisposeAfterTest(TlsPortTests.Https(TlsCluster.InCode(TlsCluster.Issue(cluster.Authority, "noisy"), cluster.Authority)));

        DEngineClient Native(string settings) => DEngineClient.Connect(
        [
            .. cluster.Nodes.Endpoints,
            $"{settings},cacert={cluster.PathOf("ca.pem")},cert={cluster.PathOf("client.pem")},key={cluster.PathOf("client-key.pem")}",
        ]);
    }

    private static void LimitToNineCalls(DEngineOptions options) => (options.Limits.MaxConnections, options.Watch.MaxWatcherCount) = (Slots, 1);

    private static async Task RenewAsync(KeepAlive stream)
    {
        await stream.RequestStream.WriteAsync(new() { ID = 1 });
        Assert.True(await stream.ResponseStream.MoveNext(CancellationToken.None));
    }

    private static void FewConnections(DEngineOptions options) => options.Limits.MaxConnections = Slots;

    private static Task RunAsync(Action<DEngineOptions>? configure, Func<FrontEndCluster, Task> test) => FrontEndCluster.RunAsync(1, configure, async cluster =>
    {
        await SecureAsync(cluster.Trusted.Auth);
        await test(cluster);
    });

    private static async Task SecureAsync(StoreAuth auth)
    {
        await SecuredNode.SecureAsync(auth);
        await SecuredNode.AddUserAsync(auth, "noisy", new KeyPermission(KeyRange.Prefix("own/"), KeyAccess.ReadWrite));
    }

    private static Task<string> TokenOfAsync(FrontEndCluster cluster, string user) =>
        cluster.Leader.Parts.Authentication.IssueTokenAsync(user, SecuredNode.PasswordOf(user), "test", CancellationToken.None);

    private static async Task<HttpStatusCode> GetAsync(HttpClient http, Uri address)
    {
        using HttpResponseMessage response = await http.GetAsync(address);
        return response.StatusCode;
    }

    /// <summary>Fills connection slots with idle connections, by default all of them.</summary>
    private async Task LeakAsync(FrontEndCluster cluster, string? user, int count = Slots)
    {
        string? token = user is null ? null : await TokenOfAsync(cluster, user);
        for (int i = 0; i < count; i++) Assert.Equal(HttpStatusCode.OK, await GetAsync(Http(cluster, token), new Uri("/scan?prefix=own/", UriKind.Relative)));
    }

    private async Task<KeepAlive> KeepAliveAsync(GrpcChannel channel)
    {
        KeepAlive stream = DisposeAfterTest(new Lease.LeaseClient(channel).LeaseKeepAlive());
        await RenewAsync(stream);
        return stream;
    }

    private async Task<int> CallsOfAsync(FrontEndCluster cluster, string user)
    {
        using HttpClient root = Http(cluster, await TokenOfAsync(cluster, "root"));
        TopResponse top = JsonSerializer.Deserialize(await root.GetStringAsync(new Uri("/top", UriKind.Relative)), TopJson.Default.TopResponse)!;
        return top.Held!.Owners.Where(owner => owner.User == user).Sum(static owner => owner.Calls);
    }

    private GrpcChannel Channel(FrontEndCluster cluster, string token) =>
        DisposeAfterTest(GrpcChannel.ForAddress($"http://{cluster.Nodes.Endpoints[0]}", new GrpcChannelOptions { HttpClient = Http(cluster, token) }));

    private HttpClient Http(FrontEndCluster cluster, string? token, string from = "127.0.0.1")
    {
        HttpClient http =
            DisposeAfterTest(new HttpClient(new SocketsHttpHandler { UseProxy = false, MaxResponseDrainSize = 0, ConnectCallback = ConnectAsync }));
        (http.BaseAddress, http.Timeout) = (new Uri($"http://{cluster.Nodes.Endpoints[0]}"), RealCluster.WaitLimit);
        if (token is not null) http.DefaultRequestHeaders.Add("token", token);
        return http;

        async ValueTask<Stream> ConnectAsync(SocketsHttpConnectionContext context, CancellationToken cancellationToken)
        {
            Socket socket = new(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp) { NoDelay = true };
            socket.Bind(new IPEndPoint(IPAddress.Parse(from), 0));
            await socket.ConnectAsync(context.DnsEndPoint, cancellationToken);
            return new NetworkStream(socket, ownsSocket: true);
        }
    }

    private T DisposeAfterTest<T>(T held)
        where T : IDisposable
    {
        _held.Add(held);
        return held;
    }
}
