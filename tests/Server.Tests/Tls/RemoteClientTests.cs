using System.Net;
using DEngine.Etcd.Rpc;
using DEngine.Server.Tests.CommandLine;
using DEngine.Server.Tests.Processes;
using Google.Protobuf;
using Grpc.Core;
using Grpc.Net.Client;
using static DEngine.Server.Tests.Tls.TlsCluster;

namespace DEngine.Server.Tests.Tls;

/// <summary>The node has TLS without mutual TLS, and treats every client as one on another machine.</summary>
public sealed class RemoteClientTests
{
    [Theory]
    [InlineData(false, HttpStatusCode.Unauthorized)]
    [InlineData(true, HttpStatusCode.OK)]
    public async Task A_remote_client_needs_a_certificate_unless_the_node_is_insecure(bool isInsecure, HttpStatusCode expected)
    {
        await using TlsCluster cluster = await StartAsync(isInsecure);
        await using DEngineClient trusted = cluster.Connect(), anonymous = Connect(cluster);
        await trusted.PutAsync("k", "v");

        foreach (string version in (string[])["1.1", "2.0"])
        {
            using HttpClient http = Https.ClientFor(cluster.Nodes.Endpoints[0], InCode(null, cluster.Authority), version);
            Assert.Equal(expected, await http.StatusOfAsync("/get?key=k"));
        }

        Assert.Equal(isInsecure, await Record.ExceptionAsync(async () => await anonymous.GetAsync("k")) is not UnauthenticatedException);
    }

    [Fact]
    public async Task A_password_replaces_the_certificate_only_while_authentication_is_enabled()
    {
        await using TlsCluster cluster = await StartAsync(isInsecure: false);
        string endpoint = cluster.Nodes.Endpoints[0];
        await cluster.Nodes[1].Client.PutAsync("k", "v");
        Assert.Equal(0, (await Session.Run(["user", "add", "root:password", .. cluster.ArgumentsFor(1)])).ExitCode);
        Assert.Equal(0, (await Session.Run(["auth", "enable", .. cluster.ArgumentsFor(1)])).ExitCode);
        string[] asRoot = ["-e", endpoint, "--timeout", "60", "--cacert", cluster.PathOf("ca.pem"), "--user", "root:password"];
        Assert.Equal("v", (await Session.Run(["get", "k", .. asRoot])).Out.Trim());

        // These connections have no credentials, and are still open when authentication is disabled.
        await using DEngineClient native = Connect(cluster, "requestTimeout=2s");
        using HttpClient http = Https.ClientFor(endpoint, InCode(null, cluster.Authority), "2.0");
        using GrpcChannel channel = GrpcChannel.ForAddress(http.BaseAddress!, new GrpcChannelOptions { HttpClient = http });
        using var watch = new Watch.WatchClient(channel).Watch(deadline: DateTime.UtcNow + RealCluster.WaitLimit);
        await RealCluster.UntilAsync(async () => await Record.ExceptionAsync(async () => await native.GetAsync("k")) is UnauthenticatedException);
        Assert.Equal(HttpStatusCode.Unauthorized, await http.StatusOfAsync("/get?key=k"));
        await AssertWatchIsRejectedAsync();

        Assert.Equal(0, (await Session.Run(["auth", "disable", .. asRoot])).ExitCode);

        await AssertWatchIsRejectedAsync();
        await Assert.ThrowsAsync<RpcException>(async () => await new KV.KVClient(channel).RangeAsync(new RangeRequest { Key = ByteString.CopyFromUtf8("k") }));
        Assert.Equal(HttpStatusCode.Unauthorized, await http.StatusOfAsync("/get?key=k"));
        await Assert.ThrowsAnyAsync<DEngineException>(async () => await native.PutAsync("k", "changed"));
        Assert.Equal("v", (await cluster.Nodes[1].Client.GetAsync("k"))?.ValueText);

        async Task AssertWatchIsRejectedAsync()
        {
            await watch.RequestStream.WriteAsync(new WatchRequest { CreateRequest = new() { Key = ByteString.CopyFromUtf8("k"), StartRevision = 1 } });
            Assert.True(await watch.ResponseStream.MoveNext(CancellationToken.None));
            Assert.True(watch.ResponseStream.Current.Canceled);
        }
    }

    private static DEngineClient Connect(TlsCluster cluster, string timeout = "requestTimeout=60s") =>
        DEngineClient.Connect(cluster.Nodes.Endpoints[0], timeout, $"cacert={cluster.PathOf("ca.pem")}");

    private static async Task<TlsCluster> StartAsync(bool isInsecure)
    {
        TlsCluster cluster = new()
        {
            ServesEtcdApi = true,
            Configure = (_, tls) => (tls.EnableMtls, tls.IsLocal) = (false, _ => false),
            ConfigureNode = options => options.Cluster.Insecure = isInsecure,
        };
        await cluster.StartAsync(1);
        return cluster;
    }
}
