using System.Globalization;
using DEngine.Server.Tests.CommandLine;
using DEngine.Server.Tests.Processes;
using DEngine.Tls;
using static DEngine.Server.Tests.Tls.TlsCluster;

namespace DEngine.Server.Tests.Tls;

public sealed class TlsSituationTests
{
    private static readonly uint[] All = [1, 2, 3];

    [Fact]
    public async Task A_new_authority_and_new_certificates_replace_the_files_without_a_restart_or_a_failed_write()
    {
        await using TlsCluster cluster = new();
        await cluster.StartAsync(3);
        using CertificateAuthority next = NewAuthority();
        await using DEngineClient writer = cluster.Connect();
        await cluster.UnderWritesAsync(writer, async () =>
        {
            cluster.Trust(cluster.Authority, next);
            foreach (uint node in All) await cluster.UntilLoggedAsync(node, "trusted certificate authorities: 2");
            cluster.Write("client", Issue(next, "ada"));
            foreach (uint node in All) cluster.Write($"n{node}", Issue(next, $"second {node}", Loopback));
            foreach (uint node in All) await cluster.UntilLoggedAsync(node, $"CN=second {node}");
            cluster.Trust(next);
            foreach (uint node in All) await RealCluster.UntilAsync(() => Task.FromResult(cluster.CountLines(node, "trusted certificate authorities: 1") == 2));

            // Connections that are already open prove nothing, so all of these are new.
            foreach (uint node in All) Assert.Equal(0, (await Session.Run(["get", "count", .. cluster.ArgumentsFor(node)])).ExitCode);
            await cluster.Nodes.StartNodeAsync(writer.ConnectedNode ?? 1);
            await cluster.Nodes.WaitForLeaderAsync();
        });

        cluster.Write("client", Issue(cluster.Authority, "ada"));
        Assert.Contains(
            "not among the trusted certificate authorities", (await Session.Run(["get", "count", .. cluster.ArgumentsFor(2)])).Error, StringComparison.Ordinal);
    }

    [Fact]
    [Trait("Size", "Long")]
    public async Task A_running_cluster_moves_to_TLS_node_by_node()
    {
        await using TlsCluster cluster = new() { Configure = (_, tls) => tls.EnableTls = tls.EnableMtls = false };
        await cluster.StartAsync(3);
        await using (DEngineClient clear = DEngineClient.Connect([.. cluster.Nodes.Endpoints, "requestTimeout=60s"]))
        {
            cluster.Configure = (_, tls) => tls.AllowClearText = true;
            await cluster.UnderWritesAsync(clear, RestartEachAsync);
        }

        await using DEngineClient secure = cluster.Connect();
        cluster.Configure = (_, _) => { };
        await cluster.UnderWritesAsync(secure, RestartEachAsync);
        Assert.Contains(
            "requires TLS", (await Session.Run("get", "count", "-e", cluster.Nodes.Endpoints[0], "--timeout", "60")).Error, StringComparison.Ordinal);

        async Task RestartEachAsync()
        {
            foreach (uint node in All)
            {
                await cluster.Nodes.StartNodeAsync(node);
                await cluster.Nodes.WaitForLeaderAsync();
            }
        }
    }

    [Fact]
    public async Task A_node_with_a_wrong_certificate_or_none_is_logged_clearly_on_both_sides_and_the_others_continue()
    {
        await using TlsCluster cluster = new();
        await cluster.StartAsync(3);
        await using DEngineClient writer = cluster.Connect();
        await cluster.UnderWritesAsync(writer, async () =>
        {
            cluster.Configure = (_, tls) => tls.EnableTls = tls.EnableMtls = false;
            await RestartAsync(atOthers: "node 3 does not use TLS", atItself: "it rejected the connection: the node requires TLS");
            await cluster.UntilLoggedAsync(1, "is TLS enabled on that node (tls.enable_tls)?");

            cluster.Configure = (_, _) => { };
            cluster.Write("n3", Issue(cluster.Authority, "elsewhere", "other.test"));
            await RestartAsync(
                "its certificate is valid for other.test, not for 127.0.0.1", "the certificate of node 3 is valid for other.test, not for 127.0.0.1");
            Assert.Equal(1, cluster.CountLines(3, "Other nodes will reject this node: its certificate is valid for other.test"));

            cluster.Write("n3", Issue(cluster.Authority, "a client"));
            await cluster.Nodes.StartNodeAsync(3);
            await cluster.UntilLoggedAsync(3, "the certificate of node 3 is not a member certificate");
            Assert.Null(cluster.Nodes[3].Leader);

            // The correct files fix the node without a restart.
            cluster.Write("n3", Issue(cluster.Authority, "mended", Loopback));
            await cluster.Nodes.WaitForLeaderAsync();
        });
        Assert.Equal(1, cluster.CountLines(1, "node 3 does not use TLS"));
        Assert.Equal(1, cluster.CountLines(1, "its certificate is valid for other.test"));

        async Task RestartAsync(string atOthers, string atItself)
        {
            await cluster.Nodes.StartNodeAsync(3);
            await Task.WhenAll(cluster.UntilLoggedAsync(1, atOthers), cluster.UntilLoggedAsync(2, atOthers), cluster.UntilLoggedAsync(3, atItself));
            Assert.Null(cluster.Nodes[3].Leader);
        }
    }

    [Fact]
    public async Task A_follower_asks_the_leader_over_TLS()
    {
        await using TlsCluster cluster = new();
        await cluster.StartAsync(3);
        uint follower = ((await cluster.Nodes.WaitForLeaderAsync()).NodeId % 3) + 1;

        // Only the leader knows each member's lag.
        await RealCluster.UntilAsync(async () =>
            (await Session.Run(["cluster", "--json", .. cluster.ArgumentsFor(follower)])).Out.Split("\"lag\":0").Length == 1 + All.Length);
    }

    [Fact]
    public async Task Unusable_files_leave_the_old_certificate_in_place_and_one_that_expires_soon_gives_a_warning_and_a_metric()
    {
        await using TlsCluster cluster = new();
        await cluster.StartAsync(1);
        IssuedCertificate ending = cluster.Authority.Issue("ending", Loopback, Now.AddDays(-300), Now.AddDays(2));
        await File.WriteAllTextAsync(cluster.PathOf("n1.pem"), ending.Certificate);
        await cluster.UntilLoggedAsync(1, "n1-key.pem has no RSA or ECDSA key that matches the certificate");
        Assert.Equal(0, (await Session.Run(["put", "k", "v", .. cluster.ArgumentsFor(1)])).ExitCode);
        Assert.Equal(0, cluster.CountLines(1, "is valid until"));

        cluster.Write("n1", ending);
        await cluster.UntilLoggedAsync(1, "The node's certificate is valid until");
        using HttpClient http = TlsPortTests.Https(InCode(Issue(cluster.Authority, "ada"), cluster.Authority));
        string line = (await http.GetStringAsync(new Uri($"https://{cluster.Nodes.Endpoints[0]}/metrics"))).Split('\n')
            .Single(line =>
                line.StartsWith("dengine_tls_expiry_seconds{", StringComparison.Ordinal) && line.Contains("certificate=\"node\"", StringComparison.Ordinal));
        Assert.InRange(double.Parse(line.Split(' ')[^1], CultureInfo.InvariantCulture), 86_400, 2 * 86_400);
    }
}
