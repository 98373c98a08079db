using System.Net;
using System.Text.Json.Nodes;
using System.Text.RegularExpressions;
using DEngine.Server.Tests.CommandLine;
using DEngine.Server.Tests.Etcd.Admin;

namespace DEngine.Server.Tests.Processes;

/// <summary>The files of examples/deployment, with the certificates that its page has the reader make. Only paths, ports and peers' names are replaced.</summary>
public sealed partial class TemplateTests : IAsyncLifetime, IDisposable
{
    private static readonly int[] Pods = [1, 2, 3, 4, 5];

    private readonly ScratchDirectory _directory = new();
    private readonly int[] _ports = FreePorts.Take(Pods.Length), _monitoringPorts = FreePorts.Take(Pods.Length);
    private readonly List<RealNode> _nodes = [];

    private string Certificates => Path.Combine(_directory.Path, "certs");

    public async Task InitializeAsync()
    {
        string hosts = CertificatesCommand().Match(Read("README.md").Split("## Kubernetes")[1]).Groups[1].Value;
        Assert.Equal(0, (await Session.Run(["certs", "init", Certificates, .. hosts.Split(' ')])).ExitCode);
    }

    public Task DisposeAsync() => Task.CompletedTask;

    public void Dispose()
    {
        _nodes.ForEach(node => node.Dispose());
        _directory.Dispose();
    }

    [Fact]
    public async Task Each_of_five_pods_has_a_configuration_and_a_members_certificate()
    {
        foreach (int pod in Pods)
        {
            Session check = await Session.Run(["check", Write(pod, ConfigurationOf(pod)), .. SettingsOf(pod)]);
            Assert.True(check.ExitCode == 0, check.Error);
        }
    }

    [Theory]
    [Trait("Size", "Long")]
    [InlineData("kubernetes.yaml", true)]
    [InlineData("kubernetes.yaml", false)]
    [InlineData("dengine.toml", true)]
    public async Task Probes_are_answered_on_IPv4_and_where_there_is_IPv6_on_that_too(string file, bool hasIPv6)
    {
        RealNode node = Start(1, file == "dengine.toml" ? Read(file) : ConfigurationOf(1), "127.0.0.1", hasIPv6);

        await Waiting.UntilAsync(() => AnswersAsync("127.0.0.1", 1, "/healthz"), () => node.Said);
        Assert.Equal(hasIPv6, await AnswersAsync("[::1]", 1, "/healthz"));
    }

    [Fact]
    [Trait("Size", "Long")]
    public async Task Three_pods_grow_to_five_voters_over_IPv6()
    {
        await StartReadyAsync(1, 2, 3);
        Assert.Equal(3, await VotersAsync());

        await StartReadyAsync(4, 5);

        await Waiting.UntilAsync(async () => await VotersAsync() == 5, () => string.Concat(_nodes.Select(node => node.Said)));

        async Task StartReadyAsync(params int[] pods)
        {
            RealNode[] started = [.. pods.Select(pod => Start(pod, ConfigurationOf(pod), "[::1]", hasIPv6: true))];
            foreach ((int pod, RealNode node) in pods.Zip(started)) await Waiting.UntilAsync(() => AnswersAsync("[::1]", pod, "/readyz"), () => node.Said);
        }

        async Task<int> VotersAsync()
        {
            Session view = await Session.Run(
                "cluster", "--json", "--endpoints", $"https://[::1]:{_ports[0]}", "--timeout", "60", "--cacert", Path.Combine(Certificates, "ca.pem"),
                "--cert", Path.Combine(Certificates, "client.pem"), "--key", Path.Combine(Certificates, "client-key.pem"));
            Assert.True(view.ExitCode == 0, view.Error);
            return JsonNode.Parse(view.Out)!["members"]!.AsArray().Count(member => (bool)member!["voter"]!);
        }
    }

    private static string Read(string name)
    {
        string root = AppContext.BaseDirectory;
        while (!File.Exists(Path.Combine(root, "DEngine.sln"))) root = Path.GetDirectoryName(root)!;
        return File.ReadAllText(Path.Combine(root, "examples", "deployment", name));
    }

    /// <summary>The entry of the ConfigMap that the volume shows under the pod's number.</summary>
    private static string ConfigurationOf(int pod)
    {
        string yaml = Read("kubernetes.yaml");
        string key = Regex.Match(yaml, $@"key: (\S+), path: {pod}\.toml").Groups[1].Value;
        return string.Join('\n', yaml.Split('\n').SkipWhile(line => line != $"  {key}: |").Skip(1).TakeWhile(line => line is "" or [' ', ' ', ' ', ..]));
    }

    [GeneratedRegex("dengine certs init certs (.+)")]
    private static partial Regex CertificatesCommand();

    [GeneratedRegex(@"(?:dengine-|node)(\d)(?:\.dengine-peers)?:9081")]
    private static partial Regex PeerAddress();

    private string[] SettingsOf(int pod) =>
        [$"cluster.node_id={pod}", $"cluster.db_root_dir={_directory.Path}/db", $"cluster.log_dir={_directory.Path}/logs", $"monitoring.prometheus_port={_monitoringPorts[pod - 1]}"];

    private string Write(int pod, string configuration)
    {
        string path = Path.Combine(_directory.Path, $"{pod}.toml");
        File.WriteAllText(path, configuration.Replace("/etc/dengine-tls", Certificates, StringComparison.Ordinal));
        return path;
    }

    private RealNode Start(int pod, string configuration, string peerHost, bool hasIPv6)
    {
        string local = PeerAddress().Replace(configuration, peer => $"{peerHost}:{_ports[peer.Groups[1].Value[0] - '1']}")
            .Replace(":9081", $":{_ports[pod - 1]}", StringComparison.Ordinal);
        _nodes.Add(RealNode.Override(Write(pod, local), SettingsOf(pod), ("DOTNET_SYSTEM_NET_DISABLEIPV6", hasIPv6 ? "0" : "1")));
        return _nodes[^1];
    }

    private async Task<bool> AnswersAsync(string host, int pod, string path)
    {
        using GatewayClient probe = new($"{host}:{_monitoringPorts[pod - 1]}");
        try
        {
            return (await probe.GetAsync(path)).Code == (int)HttpStatusCode.OK;
        }
        catch (HttpRequestException)
        {
            return false;
        }
    }
}
