using System.Net;
using System.Net.Sockets;
using System.Security.Cryptography.X509Certificates;
using DEngine.Etcd.Rpc;
using DEngine.Server.Tests.CommandLine;
using DEngine.Server.Tests.Etcd.Admin;
using DEngine.Server.Tests.Kubernetes.Support;
using DEngine.Server.Tests.Processes;
using Grpc.Net.Client;
using static DEngine.Server.Tests.Etcd.Services.GrpcNode;

namespace DEngine.Server.Tests.Etcd.AsEtcd;

/// <summary>The server under the name etcd, started the way that tools start etcd.</summary>
public sealed class StartTests : IDisposable
{
    private const string Key = "{'key':'a2V5'}";

    private readonly EtcdLink _etcd = new();
    private readonly string[] _addresses = [.. FreePorts.Take(3).Select(port => $"127.0.0.1:{port}")];

    public void Dispose() => _etcd.Dispose();

    [Fact]
    public async Task The_server_starts_with_envtests_flags_and_keeps_its_data_at_another_port_after_a_kill()
    {
        Assert.Matches(@"(?m)^\s*--unsafe-no-fsync\b", await _etcd.AskAsync("--help"));
        using (RealNode first = Start(_addresses[0]))
        {
            using GatewayClient gateway = await HealthyAsync(first, _addresses[0]);
            _ = await gateway.CallAsync("kv/put", Key);
            await first.KillAsync();
        }

        using RealNode second = Start(_addresses[1]);
        using GatewayClient again = await HealthyAsync(second, _addresses[1]);

        Assert.Equal("1", (await again.CallAsync("kv/range", Key)).GetProperty("count").GetString());
        Assert.Equal($"http://{_addresses[1]}",
            (await again.CallAsync("cluster/member/list")).GetProperty("members")[0].GetProperty("clientURLs")[0].GetString());
        Assert.StartsWith($"etcd Version: {(await again.GetAsync("/version")).Field("etcdserver")}\n",
            await _etcd.AskAsync("--version"), StringComparison.Ordinal);
        Assert.Equal(0, await second.TerminateAsync());
        Assert.DoesNotContain(" warn ", second.Output, StringComparison.Ordinal);

        RealNode Start(string address) => _etcd.Start([
            $"--advertise-client-urls=http://{address}", $"--data-dir={_etcd.Data}", $"--listen-client-urls=http://{address}",
            "--listen-peer-urls=http://localhost:0", "--unsafe-no-fsync=true"]);
    }

    /// <summary>Kubernetes' tests send their first request as soon as the socket accepts a connection.</summary>
    [Fact]
    public async Task The_server_starts_as_Kubernetes_tests_start_it_even_over_the_socket_of_a_killed_server()
    {
        string path = Path.Combine(_etcd.Data, "etcd.sock");
        for (int start = 1; start <= 2; start++)
        {
            using RealNode node = _etcd.StartAsKubernetesDoes();
            await Waiting.UntilAsync(() => AcceptsAsync(path), () => node.Output);
            using GrpcChannel channel = GrpcChannel.ForAddress("http://localhost", new()
            {
                HttpHandler = new SocketsHttpHandler { UseProxy = false, ConnectCallback = async (_, _) => await ConnectAsync(path) },
                DisposeHttpClient = true,
            });

            PutResponse put = await new KV.KVClient(channel).PutAsync(new PutRequest { Key = Utf8("key"), PrevKv = true }, deadline: Deadline);

            Assert.Equal(start - 1, put.PrevKv?.Version ?? 0);
            if (start == 1) await node.KillAsync();
            else await KeepsItsSocketUntilItStopsAsync(node);
        }

        async Task KeepsItsSocketUntilItStopsAsync(RealNode node)
        {
            await AssertRejectedAsync(_etcd.StartAsKubernetesDoes(), "etcd.sock: the address is already in use");
            Assert.True(await AcceptsAsync(path));
            Assert.Equal(0, await node.TerminateAsync());
            Assert.False(Path.Exists(path));
        }
    }

    [Fact]
    public async Task The_server_starts_as_Debians_unit_starts_it_and_serves_every_URL()
    {
        using ServiceManager manager = new();
        using RealNode node = _etcd.Start(
            [], "DAEMON_ARGS=", "ETCD_NAME=host", $"ETCD_DATA_DIR={_etcd.Data}", $"NOTIFY_SOCKET={manager.Address}", "ETCD_UNSUPPORTED_ARCH=arm64",
            $"ETCD_LISTEN_CLIENT_URLS=http://{_addresses[0]},http://{_addresses[1]}", $"ETCD_LISTEN_METRICS_URLS=http://{_addresses[2]}");

        Assert.Equal("READY=1", await manager.NextAsync());

        using GatewayClient one = new(_addresses[0]), other = new(_addresses[1]), monitoring = new(_addresses[2]);
        _ = await one.CallAsync("kv/put", Key);
        Assert.Equal("1", (await other.CallAsync("kv/range", Key)).GetProperty("count").GetString());
        Assert.Equal((200, 501), ((await monitoring.GetAsync("/livez")).Code, (await monitoring.PostAsync("/v3/kv/range", Key)).Code));
        Assert.Equal(0, await node.TerminateAsync());
    }

    [Fact]
    public async Task With_certificates_only_a_client_that_presents_one_is_admitted()
    {
        using Credentials files = new();
        using RealNode node = _etcd.Start([
            "--data-dir", _etcd.Data, "--listen-client-urls", $"https://{_addresses[0]}", "--listen-metrics-urls", $"http://{_addresses[1]}",
            "--cert-file", files.Member.Certificate, "--key-file", files.Member.Key, "--trusted-ca-file", files.Authority, "--client-cert-auth"]);
        (await HealthyAsync(node, _addresses[1])).Dispose();

        using HttpClient stranger = files.Connect($"https://{_addresses[0]}");
        using HttpResponseMessage rejected = await stranger.GetAsync(new Uri("/get?key=key", UriKind.Relative));
        using GatewayClient clear = new(_addresses[0]);

        Assert.Equal((HttpStatusCode.Unauthorized, 400), (rejected.StatusCode, (await clear.PostAsync("/v3/kv/range", Key)).Code));
        Assert.Equal(
            0, (await Session.Run(["put", "key", "value", "--endpoints", $"https://{_addresses[0]}", "--timeout", "60", .. files.ClientArguments])).ExitCode);
    }

    /// <summary>
    /// Common tools give etcd's users certificates that are valid for both server and client authentication. In a DEngine cluster, such a
    /// certificate identifies a member, which may act on behalf of any user. A server that was started as etcd must not treat it that way.
    /// </summary>
    [Fact]
    public async Task A_certificate_with_both_usages_cannot_impersonate_root()
    {
        using Credentials files = new();
        using RealNode node = _etcd.Start([
            "--data-dir", _etcd.Data, "--listen-client-urls", $"https://{_addresses[0]}", "--listen-metrics-urls", $"http://{_addresses[1]}",
            "--cert-file", files.Member.Certificate, "--key-file", files.Member.Key, "--trusted-ca-file", files.Authority, "--client-cert-auth"]);
        (await HealthyAsync(node, _addresses[1])).Dispose();
        using var certificate = X509Certificate2.CreateFromPemFile(files.ApiServer.Certificate, files.ApiServer.Key);
        using var authority = X509CertificateLoader.LoadCertificateFromFile(files.Authority);
        using SocketsHttpHandler handler = new();
        handler.SslOptions.ClientCertificates = [certificate];
        handler.SslOptions.CertificateChainPolicy = new()
        {
            TrustMode = X509ChainTrustMode.CustomRootTrust,
            CustomTrustStore = { authority },
            RevocationMode = X509RevocationMode.NoCheck,
        };
        using HttpClient http = new(handler) { BaseAddress = new Uri($"https://{_addresses[0]}") };
        Assert.Equal(HttpStatusCode.OK, await PostAsync("auth/user/add", """{"name":"root","password":"secret"}"""));
        _ = await PostAsync("auth/role/add", """{"name":"root"}""");
        Assert.Equal(HttpStatusCode.OK, await PostAsync("auth/user/grant", """{"user":"root","role":"root"}"""));
        Assert.Equal(HttpStatusCode.OK, await PostAsync("auth/enable", "{}"));

        http.DefaultRequestHeaders.Add("DEngine-Caller", "name=root");
        using HttpResponseMessage read = await http.GetAsync(new Uri("/get?key=key", UriKind.Relative));
        Assert.Equal(HttpStatusCode.Unauthorized, read.StatusCode);

        async Task<HttpStatusCode> PostAsync(string path, string json)
        {
            using StringContent body = new(json);
            using HttpResponseMessage response = await http.PostAsync(new Uri($"/v3/{path}", UriKind.Relative), body);
            return response.StatusCode;
        }
    }

    /// <summary>Peers do not have to authenticate as a user, so a server that was started as etcd must not admit them on its client port.</summary>
    [Fact]
    public async Task No_node_can_join_a_server_that_was_started_as_etcd()
    {
        using RealCluster cluster = new(nodes: 2) { Founder = 1 };
        using RealNode node = _etcd.Start(["--data-dir", _etcd.Data, "--listen-client-urls", $"http://{cluster.Addresses[0]}"]);
        using GatewayClient gateway = await HealthyAsync(node, cluster.Addresses[0]);

        cluster.Start(2);

        await node.UntilOutputContainsAsync("this node was started as a single member");
        Assert.Equal(1, (await gateway.CallAsync("cluster/member/list")).GetProperty("members").GetArrayLength());
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task The_directory_of_a_real_etcd_is_rejected_and_left_unchanged(bool hasOwnDataToo)
    {
        if (hasOwnDataToo) await (await EmbeddedEngine.StartInDirectoryAsync(_etcd.Data)).DisposeAsync();
        await File.WriteAllTextAsync(Path.Combine(Directory.CreateDirectory(Path.Combine(_etcd.Data, "member", "snap")).FullName, "db"), "keys");
        string[] before = Listing();

        await AssertRejectedAsync(_etcd.StartAsKubernetesDoes(), "contains data written by etcd", "dengine import --from-etcd");

        Assert.Equal(before, Listing());

        string[] Listing() => [.. new DirectoryInfo(_etcd.Data).EnumerateFileSystemInfos("*", SearchOption.AllDirectories)
            .Select(entry => $"{entry.FullName} {entry.LastWriteTimeUtc.Ticks}").Order(StringComparer.Ordinal)];
    }

    [Theory]
    [InlineData("2/identity", "contains the data of a cluster node")]
    [InlineData("identity", "the parent directory of")]
    [InlineData("snap/db wal/0.wal", "contains data written by etcd")]
    public async Task Data_that_the_server_would_not_serve_is_not_mistaken_for_an_empty_directory(string files, string rejection)
    {
        foreach (string file in files.Split(' ').Select(name => Path.Combine(_etcd.Data, name)))
        {
            Directory.CreateDirectory(Path.GetDirectoryName(file)!);
            await File.WriteAllTextAsync(file, "data");
        }

        await AssertRejectedAsync(_etcd.Start(["--data-dir", _etcd.Data, "--listen-client-urls", $"http://{_addresses[0]}"]), rejection);
        Assert.False(Path.Exists(Path.Combine(_etcd.Data, "1")));
    }

    [Fact]
    public async Task All_rejected_flags_are_reported_together_and_no_directory_is_created()
    {
        await AssertRejectedAsync(
            _etcd.Start(
                ["--data-dir", _etcd.Data, "--listen-client-urls", $"http://{_addresses[0]}", "--wal-dir", "wal", "--cert-fil=x"], "ETCD_AUTO_TLS=true"),
            "--wal-dir is not supported", "'--cert-fil' is not a known etcd flag", "ETCD_AUTO_TLS is not supported");

        Assert.False(Path.Exists(_etcd.Data));
    }

    private static async Task AssertRejectedAsync(RealNode started, params string[] texts)
    {
        using (started)
        {
            Assert.Equal(2, await started.WaitForExitAsync());
            Assert.All(texts, text => Assert.Contains(text, started.Output, StringComparison.Ordinal));
        }
    }

    private static async Task<GatewayClient> HealthyAsync(RealNode node, string address)
    {
        GatewayClient gateway = new(address);
        await Waiting.UntilAsync(IsHealthyAsync, () => node.Output);
        return gateway;

        async Task<bool> IsHealthyAsync()
        {
            Assert.False(node.HasExited, node.Output);
            try
            {
                return (await gateway.GetAsync("/health")).Code == 200;
            }
            catch (HttpRequestException)
            {
                return false;
            }
        }
    }

    private static async Task<bool> AcceptsAsync(string path)
    {
        try
        {
            await (await ConnectAsync(path)).DisposeAsync();
            return true;
        }
        catch (SocketException)
        {
            return false;
        }
    }

    private static async Task<Stream> ConnectAsync(string path)
    {
        Socket socket = new(AddressFamily.Unix, SocketType.Stream, ProtocolType.Unspecified);
        try
        {
            await socket.ConnectAsync(new UnixDomainSocketEndPoint(path));
            return new NetworkStream(socket, ownsSocket: true);
        }
        catch
        {
            socket.Dispose();
            throw;
        }
    }
}
