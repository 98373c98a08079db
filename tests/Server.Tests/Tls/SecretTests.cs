using System.Diagnostics;
using System.Net;
using System.Security.Cryptography.X509Certificates;
using DEngine.Configuration;
using DEngine.Server.Tests.CommandLine;
using DEngine.Server.Tests.Etcd.Admin;
using DEngine.Server.Tests.Processes;
using DEngine.Tls;

namespace DEngine.Server.Tests.Tls;

public sealed class SecretTests
{
    private readonly string _first = ClusterSecret.Generate(), _second = ClusterSecret.Generate();
    private string? _secret;
    private bool _allowsClearText;

    [Fact]
    public async Task A_running_cluster_moves_to_a_secret_and_then_to_another_without_a_failed_write()
    {
        await using TlsCluster cluster = await StartAsync(3, secret: null);
        await using (DEngineClient clear = Connect(cluster, ""))
            await cluster.UnderWritesAsync(clear, () => RestartEachAsync(_first, allowsClearText: true));

        // This client is never restarted, and follows its file.
        string file = cluster.PathOf("secret");
        await File.WriteAllLinesAsync(file, [_first]);
        await using DEngineClient writer = Connect(cluster, $"secretFile={file}");
        await cluster.UnderWritesAsync(writer, async () =>
        {
            await RestartEachAsync(_first);
            foreach (string next in (string[])[$"{_first} {_second}", $"{_second} {_first}", _second])
            {
                await File.WriteAllLinesAsync(file, next.Split(' '));
                await RestartEachAsync(next);
            }
        });

        await using DEngineClient old = Connect(cluster, $"secret={_first}"), none = Connect(cluster, "");
        await AssertRejectedAsync(old, "use the same cluster secret");
        await AssertRejectedAsync(none, "DENGINE_SECRET");
        Assert.DoesNotContain(cluster.Lines, line => line.Contains(_first, StringComparison.Ordinal) || line.Contains(_second, StringComparison.Ordinal));

        async Task RestartEachAsync(string secret, bool allowsClearText = false)
        {
            (_secret, _allowsClearText) = (secret, allowsClearText);
            for (uint node = 1; node <= 3; node++)
            {
                await cluster.Nodes.StartNodeAsync(node);
                await cluster.Nodes.WaitForLeaderAsync();
            }
        }
    }

    [Theory]
    [InlineData(false, "node 3 does not use TLS")]
    [InlineData(true, "use the same cluster secret")]
    public async Task A_node_without_the_secret_cannot_take_part_even_if_it_trusts_the_others(bool hasOwnSecret, string logged)
    {
        await using TlsCluster cluster = await StartAsync(3, _first);
        _secret = hasOwnSecret ? $"{_second} {_first}" : null;

        await cluster.Nodes.StartNodeAsync(3);

        await Task.WhenAll(cluster.UntilLoggedAsync(1, logged), cluster.UntilLoggedAsync(2, logged));
        Assert.Null(cluster.Nodes[3].Leader);
    }

    [Fact]
    public async Task An_issued_certificate_works_without_the_secret_and_only_with_its_users_permissions()
    {
        await using TlsCluster cluster = await StartAsync(1, _first);
        string file = cluster.PathOf("secret"), certs = cluster.PathOf("issued"), endpoint = cluster.Nodes.Endpoints[0];
        await File.WriteAllLinesAsync(file, [_first]);
        foreach (string name in (string[])["root", "shop"]) await MustRunAsync("certs", "issue", certs, name, "--secret-file", file);
        string[] withSecret = ["-e", endpoint, "--timeout", "60", "--secret-file", file];
        await MustRunAsync(["put", "k", "v", .. withSecret]);
        foreach (string name in (string[])["root", "shop"]) await MustRunAsync(["user", "add", $"{name}:password", .. withSecret]);
        await MustRunAsync(["auth", "enable", .. withSecret]);

        Assert.Equal(HttpStatusCode.OK, await GetAsAsync("root"));
        Assert.Equal(HttpStatusCode.Forbidden, await GetAsAsync("shop"));
        Assert.Equal(2, (await Session.Run(["get", "k", .. withSecret])).ExitCode);
        await MustRunAsync(["get", "k", "--user", "root:password", .. withSecret]);

        // A directory never mixes the certificates of two secrets.
        await File.WriteAllLinesAsync(file, [_second]);
        Assert.Contains("new directory", (await Session.Run("certs", "issue", certs, "other", "--secret-file", file)).Error, StringComparison.Ordinal);

        async Task<HttpStatusCode> GetAsAsync(string user)
        {
            using HttpClient http =
                Https.ClientFor(endpoint, TlsCertificates.FromPemFiles($"{certs}/ca.pem", $"{certs}/{user}.pem", $"{certs}/{user}-key.pem"));
            return await http.StatusOfAsync("/get?key=k");
        }
    }

    [Theory]
    [InlineData("1.1")]
    [InlineData("2.0")]
    public async Task Without_a_certificate_only_health_checks_are_served(string version)
    {
        await using TlsCluster cluster = await StartAsync(1, _first);
        X509Certificate2 authority = X509Certificate2.CreateFromPem(ClusterSecret.Parse(_first, "").Authorities);
        using HttpClient http = Https.ClientFor(cluster.Nodes.Endpoints[0], new TlsCertificates(null, [authority]), version);

        foreach (string path in (string[])["/scan", "/snapshot", "/metrics", "/cluster", "/ui/state", "/version"])
        {
            Assert.Equal(HttpStatusCode.OK, await http.StatusOfAsync("/readyz"));
            Assert.Equal(HttpStatusCode.Unauthorized, await http.StatusOfAsync(path));
        }
    }

    [Fact]
    public async Task Check_accepts_a_generated_secret_and_does_not_show_it()
    {
        using ScratchDirectory directory = new();
        string secret = (await MustRunAsync("secret")).Out.Trim(), file = Path.Combine(directory.Path, "n1.toml");
        await File.WriteAllTextAsync(file, $$"""
            [cluster]
            node_id = 1
            listen_address = "192.0.2.1:9081"
            initial_cluster = [{ id = 1, address = "192.0.2.1:9081" }]
            db_root_dir = '{{directory.Path}}'
            log_dir = '{{directory.Path}}'
            """);

        Session open = await Session.Run("check", file), closed = await MustRunAsync("check", file, $"cluster.secret={secret}");

        Assert.Equal(2, open.ExitCode);
        Assert.Equal(open, await Session.Run("start", file));
        Assert.Equal([file], Directory.GetFileSystemEntries(directory.Path));
        Assert.DoesNotContain(secret, closed.Out + closed.Error, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Lock_takes_the_secret_from_the_environment_and_does_not_pass_it_to_its_command()
    {
        await using TlsCluster cluster = await StartAsync(1, _first);
        using Process holder = Process.Start(
            new ProcessStartInfo(RealNode.Executable, ["lock", "job", "-e", cluster.Nodes.Endpoints[0], "--timeout", "60", "--keep-password", "--", "env"])
            {
                RedirectStandardOutput = true,
                Environment = { ["DENGINE_SECRET"] = _first, ["DEngine__Cluster__Secret"] = _first },
            })!;

        string variables = await holder.StandardOutput.ReadToEndAsync().WaitAsync(RealCluster.WaitLimit * 2);

        Assert.Contains("DENGINE_LOCK_KEY=", variables, StringComparison.Ordinal);
        Assert.DoesNotContain(_first, variables, StringComparison.Ordinal);
    }

    [Fact]
    public void A_client_without_a_secret_of_its_own_takes_the_one_in_the_environment()
    {
        Assert.Equal(IssuerOf($"a:1,secret={_first}"), IssuerOf("a:1"));
        Assert.NotEqual(IssuerOf($"a:1,secret={_second}"), IssuerOf("a:1"));

        string IssuerOf(string text) =>
            DEngineClientOptions.Parse(text).LoadTls(name => name == "DENGINE_SECRET" ? _first : null)!.Certificates.Current.Own!.TargetCertificate.Issuer;
    }

    /// <summary>Nodes and clients of different releases must derive the same key. The expected value was computed with OpenSSL.</summary>
    [Fact]
    public void The_derived_key_never_changes()
    {
        using X509Certificate2 authority = X509Certificate2.CreateFromPem(ClusterSecret.Parse("0123456789abcdef0123456789abcdef", "").Authorities);
        Assert.Equal("CN=DEngine secret 475ce6ff", authority.Subject);
        Assert.StartsWith("047C86EFFF8CB6769376903FDCFB0109FF135F4CA7A45925419C041D8CD67F3EEC", authority.GetPublicKeyString(), StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("a:1,secret=e2a94f63")]
    [InlineData("a:1,secret=4d1f0c7be2a94f6388c05d17ab39e6f2,4d1f0c7be2a94f6388c05d17ab39e6f3")]
    public void An_error_in_a_connection_string_does_not_show_the_secret(string text) =>
        Assert.DoesNotContain("e2a94f63", Assert.Throws<ArgumentException>(() => DEngineClientOptions.Parse(text)).Message, StringComparison.Ordinal);

    [Fact]
    public async Task An_error_does_not_show_a_secret_that_was_given_in_place_of_a_path()
    {
        string[][] commands = [["check", "--config", "n1.toml", $"cluster.secret={_first}", _second], ["get", "a", "--secret-file", _second]];
        foreach (string[] command in commands)
        {
            Session session = await Session.Run(command);
            Assert.Contains("looks like", session.Error, StringComparison.Ordinal);
            Assert.DoesNotContain(_second, session.Out + session.Error, StringComparison.Ordinal);
        }
    }

    private static DEngineClient Connect(TlsCluster cluster, string option) =>
        DEngineClient.Connect([.. cluster.Nodes.Endpoints, "requestTimeout=60s", option]);

    private static async Task AssertRejectedAsync(DEngineClient client, string reason) => Assert.Contains(
        reason, (await Assert.ThrowsAsync<UnauthenticatedException>(async () => await client.GetAsync("count"))).Message, StringComparison.Ordinal);

    private static async Task<Session> MustRunAsync(params string[] arguments)
    {
        Session session = await Session.Run(arguments);
        Assert.True(session.ExitCode == 0, session.Error);
        return session;
    }

    private async Task<TlsCluster> StartAsync(int nodes, string? secret)
    {
        _secret = secret;
        TlsCluster cluster = new()
        {
            ServesEtcdApi = true,
            ConfigureNode = options => (options.Cluster.Secret, options.Tls) = (_secret, new TlsOptions { AllowClearText = _allowsClearText }),
        };
        await cluster.StartOnFilesAsync(nodes);
        return cluster;
    }
}
