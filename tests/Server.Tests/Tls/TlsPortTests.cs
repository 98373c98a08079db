using System.Net;
using System.Net.Security;
using System.Net.Sockets;
using DEngine.Connection;
using DEngine.Protocol.Primitives;
using DEngine.Protocol.Wire.Frames;
using DEngine.Protocol.Wire.Greeting;
using DEngine.Server.Tests.CommandLine;
using DEngine.Server.Tests.Processes;
using DEngine.Tls;
using static DEngine.Server.Tests.Tls.TlsCluster;

namespace DEngine.Server.Tests.Tls;

public sealed class TlsPortTests
{
    /// <summary>.NET's own client, which shares no code with ours.</summary>
    internal static HttpClient Https(TlsCertificates certificates) => new(new SocketsHttpHandler
    {
        UseProxy = false,
        SslOptions = new SslClientAuthenticationOptions
        {
            ClientCertificateContext = certificates.Current.Own,
            CertificateChainPolicy = certificates.Current.CreatePolicy(),
        },
    });

    [Fact]
    public async Task Mutual_TLS_rejects_a_missing_a_foreign_and_an_expired_certificate_with_the_reason()
    {
        await using TlsCluster cluster = new();
        await cluster.StartAsync(1);
        using CertificateAuthority foreign = NewAuthority();
        (IssuedCertificate? Shown, string Reason)[] cases =
        [
            (null, "no client certificate was presented"),
            (Issue(foreign, "eve"), "not among the trusted certificate authorities"),
            (cluster.Authority.Issue("old", [], Now.AddDays(-9), Now.AddDays(-2)), "expired on"),
            (cluster.Authority.Issue("early", [], Now.AddDays(2), Now.AddDays(9)), "is not valid before"),
        ];
        foreach ((IssuedCertificate? shown, string reason) in cases)
        {
            TlsCertificates certificates = InCode(shown, cluster.Authority);
            using HttpClient http = Https(certificates);
            using StringContent body = new("""{"key":"k","value":"v"}""");
            using HttpResponseMessage response = await http.PostAsync(new Uri($"https://{cluster.Nodes.Endpoints[0]}/put"), body);
            Assert.Equal(HttpStatusCode.Unauthorized, response.StatusCode);
            Assert.Contains(reason, await response.Content.ReadAsStringAsync(), StringComparison.Ordinal);
            Assert.Contains(reason, await RejectionAsync(cluster, ConnectionRole.Client, certificates), StringComparison.Ordinal);
            Assert.Contains(reason, await RejectionAsync(cluster, ConnectionRole.Peer, certificates), StringComparison.Ordinal);
        }

        Assert.Null(await cluster.Nodes[1].Client.GetAsync("k"));
        await cluster.UntilLoggedAsync(1, "no client certificate was presented");
    }

    [Fact]
    public async Task A_native_client_reports_that_its_certificate_is_rejected_and_continues_with_a_new_one()
    {
        await using TlsCluster cluster = new();
        await cluster.StartAsync(1);
        cluster.Write("client", cluster.Authority.Issue("old", [], Now.AddDays(-9), Now.AddDays(-2)));
        await using DEngineClient client = cluster.Connect();
        foreach (Task request in new Task[] { client.PutAsync("k", "v").AsTask(), client.GetAsync("k").AsTask(), client.WatchAsync("k").FirstAsync().AsTask() })
        {
            UnauthenticatedException rejection = await Assert.ThrowsAsync<UnauthenticatedException>(() => request.WaitAsync(RealCluster.WaitLimit / 2));
            Assert.Contains("expired on", rejection.Message, StringComparison.Ordinal);
        }

        cluster.Write("client", Issue(cluster.Authority, "ada"));
        await RealCluster.UntilAsync(() => Task.FromResult(client.ConnectedNode is not null));
        Assert.Null(await client.GetAsync("k"));
    }

    [Fact]
    public async Task A_witness_accepts_a_loss_only_from_a_member_or_root()
    {
        await using TlsCluster cluster = new();
        await cluster.StartAsync(3, lastIsWitness: true);
        Assert.Contains("a witness stores no users", await ResponseToAsync(Issue(cluster.Authority, "ada")), StringComparison.Ordinal);
        Assert.Contains("no data loss to accept", await ResponseToAsync(Issue(cluster.Authority, "root")), StringComparison.Ordinal);
        Assert.Contains("no data loss to accept", await ResponseToAsync(Issue(cluster.Authority, "node", Loopback)), StringComparison.Ordinal);

        async Task<string> ResponseToAsync(IssuedCertificate shown)
        {
            cluster.Write("client", shown);
            return (await Session.Run(["accept-loss", "--yes", .. cluster.ArgumentsFor(3)])).Error;
        }
    }

    [Fact]
    public async Task A_watch_survives_a_botched_renewal_of_the_client_certificate()
    {
        await using TlsCluster cluster = new();
        await cluster.StartAsync(1);
        await using DEngineClient client = cluster.Connect();
        KeyWatchOptions fromNow = new() { FromRevision = await client.PutAsync("k", "before") + 1 };
        Task<WatchBatch> next = client.WatchAsync("k", fromNow).FirstAsync().AsTask();

        cluster.Write("client", cluster.Authority.Issue("old", [], Now.AddDays(-9), Now.AddDays(-2)));
        await cluster.Nodes.StopNodeAsync(1);
        EmbeddedEngine node = await cluster.Nodes.StartNodeAsync(1);
        await cluster.UntilLoggedAsync(1, "expired on");
        cluster.Write("client", Issue(cluster.Authority, "ada"));

        await node.Client.PutAsync("k", "v");
        Assert.Equal("v", Assert.Single((await next.WaitAsync(RealCluster.WaitLimit)).Events).Entry.ValueText);
    }

    [Fact]
    public async Task A_peer_needs_a_members_certificate_although_clients_need_none()
    {
        await using TlsCluster cluster = new();
        cluster.Configure = (_, tls) => (tls.EnableMtls, tls.Certificates) = (false, InCode(Issue(cluster.Authority, "in code", Loopback), cluster.Authority));
        await cluster.StartAsync(1);
        TlsCertificates none = InCode(null, cluster.Authority);
        await using DEngineClient client =
            new(new DEngineClientOptions { Endpoints = cluster.Nodes.Endpoints, Certificates = none, RequestTimeout = RealCluster.WaitLimit });
        string large = new('x', 900_000);
        await client.PutAsync("large", large);
        Assert.Equal(large, (await client.GetAsync("large"))?.ValueText);
        using HttpClient http = Https(none);
        Assert.Contains(large, await http.GetStringAsync(new Uri($"https://{cluster.Nodes.Endpoints[0]}/get?key=large")), StringComparison.Ordinal);

        foreach (ConnectionRole role in new[] { ConnectionRole.Peer, ConnectionRole.Heartbeats })
        {
            Assert.Contains("did not present a certificate", await RejectionAsync(cluster, role, none), StringComparison.Ordinal);
            Assert.Contains("is not a member certificate",
                await RejectionAsync(cluster, role, InCode(Issue(cluster.Authority, "ada"), cluster.Authority)), StringComparison.Ordinal);
            Assert.Contains("requires TLS", await RejectionAsync(cluster, role, null), StringComparison.Ordinal);
        }
    }

    [Fact]
    public async Task A_client_rejects_a_node_with_an_untrusted_CA_or_the_wrong_name()
    {
        await using TlsCluster cluster = new();
        await cluster.StartAsync(1);
        string endpoint = cluster.Nodes.Endpoints[0];
        Session untrusted = await Session.Run("put", "k", "v", "-e", $"https://{endpoint}", "--timeout", "60");
        Assert.Equal(3, untrusted.ExitCode);
        Assert.Contains("not among the trusted certificate authorities", untrusted.Error, StringComparison.Ordinal);
        await cluster.UntilLoggedAsync(1, "may not trust this node's certificate");

        Session misnamed =
            await Session.Run(["put", "k", "v", "-e", endpoint.Replace("127.0.0.1", "localhost", StringComparison.Ordinal), .. cluster.ArgumentsFor(1)[2..]]);
        Assert.Contains("is valid for 127.0.0.1, not for localhost", misnamed.Error, StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_watch_over_HTTPS_ends_when_its_client_disconnects()
    {
        await using TlsCluster cluster = new();
        await cluster.StartAsync(1);
        using (HttpClient http = Https(InCode(Issue(cluster.Authority, "ada"), cluster.Authority)))
        {
            using StreamReader events = new(await http.GetStreamAsync(new Uri($"https://{cluster.Nodes.Endpoints[0]}/watch?key=k&from_revision=1")));
            await cluster.Nodes[1].Client.PutAsync("k", "seen");
            while (!(await events.ReadLineAsync())!.Contains("seen", StringComparison.Ordinal)) await Task.Yield();
            Assert.Equal(1, cluster.Nodes[1].Metrics.ClientConnections);
        }

        await RealCluster.UntilAsync(() => Task.FromResult(cluster.Nodes[1].Metrics.ClientConnections == 0));
    }

    [Fact]
    public async Task A_handshake_that_sends_too_much_is_closed()
    {
        await using TlsCluster cluster = new();
        await cluster.StartAsync(1);

        // A ClientHello that declares 120,000 bytes, in records of 16 KiB.
        byte[] record = [0x16, 3, 1, 0x40, 0, .. new byte[16 << 10]];
        byte[] bytes = [.. Enumerable.Repeat(record, 6).SelectMany(all => all)];
        new byte[] { 1, 0x01, 0xD4, 0xC0, 3, 3 }.CopyTo(bytes, 5);
        await UntilClosedAsync(cluster, bytes);
        await cluster.UntilLoggedAsync(1, "its TLS handshake is larger than 64 KiB");
    }

    [Fact]
    [Trait("Size", "Long")]
    public async Task A_handshake_that_stalls_is_closed()
    {
        await using TlsCluster cluster = new();
        await cluster.StartAsync(1);
        await UntilClosedAsync(cluster, [0x16, 3, 1, 0x02, 0, 1]);
        await RealCluster.UntilAsync(() => Task.FromResult(cluster.Nodes[1].Metrics.ClientConnections == 0));
    }

    private static async Task UntilClosedAsync(TlsCluster cluster, byte[] bytes)
    {
        using Socket socket = new(SocketType.Stream, ProtocolType.Tcp);
        using CancellationTokenSource timeout = new(RealCluster.WaitLimit);
        await socket.ConnectAsync(IPEndPoint.Parse(cluster.Nodes.Endpoints[0]));
        try
        {
            await socket.SendAsync(bytes, timeout.Token);
            while (await socket.ReceiveAsync(new byte[256], timeout.Token) > 0) await Task.Yield();
        }
        catch (SocketException)
        {
            // A reset closes it too.
        }
    }

    private static async Task<string> RejectionAsync(TlsCluster cluster, ConnectionRole role, TlsCertificates? certificates)
    {
        bool isClient = role == ConnectionRole.Client;
        ClientHello hello = new()
        {
            VersionMin = Handshake.WireVersion,
            VersionMax = Handshake.WireVersion,
            Role = role,
            ClusterId = "dengine",
            Sender = isClient ? default : new NodeId(2),
            Target = isClient ? default : new NodeId(1),
            FrameBytesMax = FrameFormat.ClientFrameBytesMax,
        };
        ConnectionOptions options = new() { ConnectTimeout = RealCluster.WaitLimit, Tls = certificates is null ? null : new TlsDialing(certificates) };
        int port = IPEndPoint.Parse(cluster.Nodes.Endpoints[0]).Port;
        return (await Assert.ThrowsAsync<TlsException>(() => TcpSockets.ConnectAsync("127.0.0.1", port, hello, options, CancellationToken.None))).Message;
    }
}
