using System.IO.Pipelines;
using System.Net;
using System.Net.Security;
using System.Text;
using DEngine.Etcd.Rpc;
using DEngine.Server.Tests.Processes;
using Google.Protobuf;
using Grpc.Core;
using Grpc.Net.Client;
using static DEngine.Server.Tests.Tls.TlsCluster;

namespace DEngine.Server.Tests.Tls;

/// <summary>
/// Proxies, curl and browsers offer both h2 and http/1.1 in the TLS handshake. They then send every kind of request over the protocol that the
/// node chooses.
/// </summary>
public sealed class BothProtocolsTests
{
    [Fact]
    public async Task One_connection_carries_gRPC_the_HTTP_API_and_the_gateway()
    {
        await using TlsCluster cluster = new() { ServesEtcdApi = true };
        await cluster.StartAsync(1);
        using HttpClient http = OfferingBoth(cluster);
        string large = new('x', 900_000);

        Assert.Equal(HttpVersion.Version20, (await SendAsync(http, "/put", $$"""{"key":"k","value":"{{large}}"}""")).Version);
        Assert.Contains(large, (await SendAsync(http, "/get?key=k")).Body, StringComparison.Ordinal);
        Assert.Contains("\"count\":\"1\"", (await SendAsync(http, "/v3/kv/range", """{"key":"aw=="}""")).Body, StringComparison.Ordinal);
        using (GrpcChannel channel = GrpcChannel.ForAddress(http.BaseAddress!, new GrpcChannelOptions { HttpClient = http }))
            Assert.Equal(1, (await new KV.KVClient(channel).RangeAsync(new RangeRequest { Key = ByteString.CopyFromUtf8("k") })).Count);

        string longest = string.Concat(Enumerable.Repeat("%01", 4096));
        Assert.Equal(HttpStatusCode.OK, (await SendAsync(http, $"/scan?start={longest}&end={longest[..^1]}2")).Status);
        Assert.Equal(HttpStatusCode.NotFound, (await SendAsync(http, "/nothing")).Status);
        Assert.Equal(HttpStatusCode.RequestEntityTooLarge, (await SendAsync(http, "/put", new string(' ', 20 << 20))).Status);
        Assert.Equal(1, cluster.Nodes[1].Metrics.ClientConnections);
    }

    [Fact]
    public async Task A_watch_over_HTTP_2_streams_and_ends_when_its_client_disconnects()
    {
        await using TlsCluster cluster = new() { ServesEtcdApi = true };
        await cluster.StartAsync(1);
        using HttpClient http = OfferingBoth(cluster);
        using (StreamReader events = new(await http.GetStreamAsync(new Uri("/watch?key=k&from_revision=1", UriKind.Relative))))
        {
            await cluster.Nodes[1].Client.PutAsync("k", "seen");
            while (!(await events.ReadLineAsync())!.Contains("seen", StringComparison.Ordinal)) await Task.Yield();
        }

        await RealCluster.UntilAsync(async () =>
            (await SendAsync(http, "/metrics")).Body.Split('\n').Any(line => line.StartsWith("dengine_store_watches", StringComparison.Ordinal)
            && line.EndsWith(" 0", StringComparison.Ordinal)));
    }

    [Fact]
    public async Task A_rejected_certificate_gets_401_and_the_reason_but_a_gRPC_client_does_not_get_Unauthenticated()
    {
        await using TlsCluster cluster = new() { ServesEtcdApi = true };
        await cluster.StartAsync(1);
        using HttpClient http = OfferingBoth(cluster, showsCertificate: false);
        foreach (string? body in Enumerable.Range(0, 90).Select(round => round % 3 == 0 ? null : new string(' ', round % 3 == 1 ? 1000 : 200_000)))
        {
            (HttpStatusCode status, _, string text) = await SendAsync(http, "/put", body);
            Assert.Equal(HttpStatusCode.Unauthorized, status);
            Assert.Contains("no client certificate was presented", text, StringComparison.Ordinal);
        }

        using GrpcChannel channel =
            GrpcChannel.ForAddress(http.BaseAddress!, new GrpcChannelOptions { HttpClient = http, HttpVersionPolicy = HttpVersionPolicy.RequestVersionExact });
        RpcException rejection = await Assert.ThrowsAsync<RpcException>(async () => await new KV.KVClient(channel).RangeAsync(new RangeRequest()));
        Assert.NotEqual(StatusCode.Unauthenticated, rejection.StatusCode);
    }

    [Fact]
    public async Task A_client_of_HTTP_2_that_hangs_up_leaves_no_error_in_the_log()
    {
        await using TlsCluster cluster = new() { ServesEtcdApi = true };
        await cluster.StartAsync(1);
        for (int client = 0; client < 5; client++)
        {
            using HttpClient http = OfferingBoth(cluster);
            await SendAsync(http, "/healthz");
        }

        await cluster.Nodes[1].StopAsync();

        Assert.DoesNotContain(cluster.Lines, line => line.Contains("exception", StringComparison.OrdinalIgnoreCase));
    }

    [Fact]
    public async Task A_node_without_etcds_API_chooses_HTTP_1()
    {
        await using TlsCluster cluster = new();
        await cluster.StartAsync(1);
        using HttpClient http = OfferingBoth(cluster);
        (HttpStatusCode status, Version version, _) = await SendAsync(http, "/readyz");
        Assert.Equal((HttpStatusCode.OK, HttpVersion.Version11), (status, version));
    }

    [Fact]
    [Trait("Size", "Long")]
    public async Task A_stream_that_stalls_is_reset_and_its_connection_stays_open()
    {
        await using TlsCluster cluster = new() { ServesEtcdApi = true };
        await cluster.StartAsync(1);
        int connections = 0;
        using HttpClient http = OfferingBoth(cluster, onConnect: () => connections++);
        for (int key = 0; key < 4; key++) await cluster.Nodes[1].Client.PutAsync($"{key}", new string('x', 900_000));

        // A node writes only two backups at a time.
        Uri snapshot = new("/snapshot", UriKind.Relative);
        using Stream first = await http.GetStreamAsync(snapshot), second = await http.GetStreamAsync(snapshot);
        Pipe never = new();
        await never.Writer.WriteAsync(Encoding.UTF8.GetBytes(new string(' ', 50_000)));
        using StreamContent half = new(never.Reader.AsStream());
        Exception reset = await Assert.ThrowsAnyAsync<Exception>(() => http.PostAsync(new Uri("/put", UriKind.Relative), half));
        Assert.IsNotType<TimeoutException>(reset.InnerException);

        await RealCluster.UntilAsync(async () => (await SendAsync(http, "/snapshot")).Status == HttpStatusCode.OK);
        await Assert.ThrowsAnyAsync<IOException>(() => first.CopyToAsync(Stream.Null));
        Assert.Equal(1, connections);
    }

    private static HttpClient OfferingBoth(TlsCluster cluster, bool showsCertificate = true, Action? onConnect = null)
    {
        TlsCertificates certificates = InCode(showsCertificate ? Issue(cluster.Authority, "proxy") : null, cluster.Authority);
        SocketsHttpHandler handler = new()
        {
            UseProxy = false,
            SslOptions = new SslClientAuthenticationOptions
            {
                ClientCertificateContext = certificates.Current.Own,
                CertificateChainPolicy = certificates.Current.CreatePolicy(),
            },
            PlaintextStreamFilter = (connected, _) =>
            {
                onConnect?.Invoke();
                return ValueTask.FromResult(connected.PlaintextStream);
            },
        };
        return new HttpClient(handler)
        {
            BaseAddress = new Uri($"https://{cluster.Nodes.Endpoints[0]}"),
            DefaultRequestVersion = HttpVersion.Version20,
            DefaultVersionPolicy = HttpVersionPolicy.RequestVersionOrLower,
            Timeout = RealCluster.WaitLimit,
        };
    }

    /// <summary>Sends a POST, or a GET if there is no body.</summary>
    private static async Task<(HttpStatusCode Status, Version Version, string Body)> SendAsync(HttpClient http, string path, string? body = null)
    {
        Uri uri = new(path, UriKind.Relative);
        using StringContent content = new(body ?? "");
        using HttpResponseMessage response = body is null ? await http.GetAsync(uri) : await http.PostAsync(uri, content);
        return (response.StatusCode, response.Version, await response.Content.ReadAsStringAsync());
    }
}
