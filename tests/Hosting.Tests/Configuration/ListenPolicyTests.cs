using System.Net;
using System.Net.Sockets;
using DEngine.Configuration;
using DEngine.Configuration.Loading;
using DEngine.Connection;
using DEngine.Engine;

namespace DEngine.Hosting.Tests.Configuration;

/// <summary>These tests only read configurations, and open no port.</summary>
public sealed class ListenPolicyTests : IDisposable
{
    private const string Secret = "4d1f0c7be2a94f6388c05d17ab39e6f2";

    private readonly ConfigurationDirectory _place = new();

    public void Dispose() => _place.Dispose();

    [Theory]
    [InlineData("192.0.2.1:9081", "192.0.2.1:9081", "", false)]
    [InlineData("0.0.0.0:9081", "192.0.2.1:9081", "", false)]
    [InlineData("[::]:9081", "node1:9081", "", false)]
    [InlineData("0.0.0.0:9081", "0.0.0.0:9081", "advertise_address = '192.0.2.1:9081'", false)]
    [InlineData("192.0.2.1:9081", "192.0.2.1:9081", $"secret = '{Secret}'\n[tls]\nallow_clear_text = true", false)]
    [InlineData("192.0.2.1:9081", "192.0.2.1:9081", $"secret = '{Secret}'\ninsecure = true\n[tls]\nallow_clear_text = true", true)]
    [InlineData("192.0.2.1:9081", "192.0.2.1:9081", $"secret = '{Secret}'", true)]
    [InlineData("192.0.2.1:9081", "192.0.2.1:9081", "insecure = true", true)]
    public void A_node_listens_beyond_loopback_only_if_it_requires_TLS_or_is_explicitly_insecure(string listen, string member, string settings, bool isValid)
    {
        ConfigurationResult result = Load(listen, member, settings);

        Assert.Equal(isValid ? [] : ["cluster.listen_address"], result.Mistakes.Select(error => error.Field));
        Assert.All(result.Mistakes, error => Assert.Contains("cluster.insecure = true", error.Allowed, StringComparison.Ordinal));
    }

    [Theory]
    [InlineData("0.0.0.0", "0.0.0.0:9081", "", "127.0.0.1")]
    [InlineData("0.0.0.0", "127.0.0.2:9081", "", "127.0.0.1 127.0.0.2")]
    [InlineData("[::]", "localhost:9081", "", "127.0.0.1 ::1")]
    [InlineData("0.0.0.0", "0.0.0.0:9081", $"secret = '{Secret}'", "0.0.0.0")]
    public void A_wildcard_means_loopback_in_an_unprotected_cluster_on_one_machine(string wildcard, string member, string settings, string bound)
    {
        ListenPolicy policy = new(Load($"{wildcard}:9081", member, settings).Options!);
        Assert.Equal(bound, string.Join<IPAddress>(' ', policy.Restrict([IPAddress.Parse(wildcard)])!));
    }

    [Theory]
    [InlineData("here", true)]
    [InlineData("both", false)]
    [InlineData("unknown", false)]
    public async Task A_host_name_is_checked_by_the_addresses_that_it_resolves_to(string host, bool isValid)
    {
        DEngineOptions options = Load($"{host}:9081", $"{host}:9081", "").Options!;
        NameResolver names = new(name => name switch
        {
            "here" => [IPAddress.Parse("127.0.1.1")],
            "both" => [IPAddress.Parse("127.0.1.1"), IPAddress.Parse("192.0.2.1")],
            _ => throw new SocketException((int)SocketError.HostNotFound),
        });

        Assert.Equal(isValid, await new ListenReport(options.Cluster, names).PredictErrorAsync(new ListenPolicy(options)) is null);
    }

    [Theory]
    [InlineData("secret = 'e2a94f63'")]
    [InlineData($"secret = '{Secret} e2a94f63'")]
    [InlineData($"secret = {Secret}")]
    [InlineData($"secret = \"{Secret}")]
    [InlineData($"secret: '{Secret}'")]
    [InlineData($"secret = ['{Secret}']")]
    [InlineData($"secrets = '{Secret}'")]
    [InlineData($"secret = '{Secret}'\nsecret = '{Secret}'")]
    [InlineData($"secret = '{Secret}'\n[cluster]")]
    [InlineData($"secret = '{Secret}'\n[tls]\nserver_certificate_path = 'node.pem'")]
    public void An_error_in_the_secret_does_not_show_it(string settings)
    {
        ConfigurationResult result = Load("127.0.0.1:9081", "127.0.0.1:9081", settings);

        Assert.NotEmpty(result.Mistakes);
        Assert.DoesNotContain("e2a94f63", string.Concat(result.Mistakes), StringComparison.Ordinal);
    }

    private ConfigurationResult Load(string listen, string member, string settings) => _place.Load($$"""
        [cluster]
        node_id = 1
        listen_address = '{{listen}}'
        initial_cluster = [{ id = 1, address = '{{member}}' }]
        db_root_dir = '{{_place.PathOf("db")}}'
        log_dir = '{{_place.PathOf("logs")}}'
        {{settings}}
        """);
}
