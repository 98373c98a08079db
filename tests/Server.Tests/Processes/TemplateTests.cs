using System.Net;
using System.Security.Cryptography.X509Certificates;
using System.Text.Json.Nodes;
using System.Text.RegularExpressions;
using DEngine.Server.Tests.CommandLine;
using DEngine.Server.Tests.Etcd.Admin;
using DEngine.Server.Tests.Etcd.Support;
using DEngine.Server.Tests.Kubernetes.Chart;

namespace DEngine.Server.Tests.Processes;

/// <summary>
/// The files of examples/deployment, with the configurations and certificates that the chart renders. Only paths, ports and peers' names are replaced.
/// </summary>
public sealed partial class TemplateTests : IDisposable
{
    private static readonly int[] Pods = [1, 2, 3, 4, 5];

    private readonly ScratchDirectory _directory = new();
    private readonly int[] _ports = FreePorts.Take(Pods.Length), _monitoringPorts = FreePorts.Take(Pods.Length);
    private readonly List<RealNode> _nodes = [];
    private string _manifest = "";

    private string Certificates => Path.Combine(_directory.Path, "certs");

    public void Dispose()
    {
        _nodes.ForEach(node => node.Dispose());
        _directory.Dispose();
    }

    [FactWith(Helm.Program)]
    public async Task The_chart_passes_lint_and_rejects_a_misspelled_value()
    {
        await Helm.RunAsync(_directory.Path, "lint", "--strict", Helm.Chart);
        await Helm.RunAsync(_directory.Path, "lint", "--strict", Helm.Chart, "--set",
            "restore.from=s3://a/b,archive.to=s3://a/b,archive.keySecret=key,metrics.podMonitor=true");

        using Tool misspelled = Helm.Start(_directory.Path, "template", "dengine", Helm.Chart, "--set", "tls.secret=own,restore.form=s3://a/b");
        Assert.NotEqual(0, await misspelled.EndAsync());
    }

    [TheoryWith(Helm.Program)]
    [InlineData("settings.cluster.db_root_dir=/tmp", "sets cluster.db_root_dir itself")]
    [InlineData("settings.cluster.bootstrap=true", "sets cluster.bootstrap itself")]
    [InlineData("settings.Cluster.NodeId=1", "sets cluster.node_id itself")]
    [InlineData("env[0].name=DENGINE__CLUSTER__BOOTSTRAP,env[0].value=true", "sets cluster.bootstrap itself")]
    [InlineData("settings.storage.log=Memory", "loses its data")]
    [InlineData("restore.file=/backup/a.snap,restore.from=/archive", "either them or restore.file")]
    public async Task The_chart_rejects_values_that_defeat_its_guards(string values, string reason)
    {
        using Tool helm = Helm.Start(_directory.Path, "template", "dengine", Helm.Chart, "--set", values);

        Assert.NotEqual(0, await helm.EndAsync());
        Assert.Contains(reason, helm.Error, StringComparison.Ordinal);
    }

    [FactWith(Helm.Program)]
    public async Task Each_of_five_pods_has_a_configuration_and_a_members_certificate()
    {
        await RenderAsync("--set-json", """settings={ "store": { "max_bytes": 1e10 } }""");
        string[] arguments = [.. Argument().Matches(_manifest).Select(argument => argument.Groups[1].Value)];

        Assert.Contains("store.max_bytes=10000000000", arguments);
        foreach (int pod in Pods)
        {
            Session check = await Session.Run(["check", Write(pod, ConfigurationOf(pod)), .. arguments, .. SettingsOf(pod)]);
            Assert.True(check.ExitCode == 0, check.Error);
        }
    }

    [FactWith(Helm.Program)]
    public async Task The_nodes_certificate_has_the_names_by_which_other_namespaces_call()
    {
        await RenderAsync("--set", "tls.hosts={store.example.test,192.0.2.1}");

        using X509Certificate2 node = X509CertificateLoader.LoadCertificateFromFile(Path.Combine(Certificates, "node.pem"));
        Assert.All(
        [
            "dengine", "dengine.infra", "dengine.infra.svc", "dengine.infra.svc.cluster.local",
            "dengine-7.dengine-peers.infra.svc", "store.example.test", "192.0.2.1",
        ],
            host => Assert.True(node.MatchesHostname(host), host));
    }

    [TheoryWith(Helm.Program)]
    [Trait("Size", "Long")]
    [InlineData("chart", true)]
    [InlineData("chart", false)]
    [InlineData("dengine.toml", true)]
    public async Task Probes_are_served_on_IPv4_and_also_on_IPv6_if_it_is_available(string file, bool hasIPv6)
    {
        await RenderAsync();
        RealNode node =
            Start(1, file == "chart" ? ConfigurationOf(1) : await File.ReadAllTextAsync(Helm.PathOf("examples", "deployment", file)), "127.0.0.1", hasIPv6);

        await Waiting.UntilAsync(() => RespondsAsync("127.0.0.1", 1, "/healthz"), () => node.Output);
        Assert.Equal(hasIPv6, await RespondsAsync("[::1]", 1, "/healthz"));
    }

    [FactWith(Helm.Program)]
    [Trait("Size", "Long")]
    public async Task Three_pods_grow_to_five_voters_over_IPv6()
    {
        await RenderAsync();
        await StartReadyAsync(1, 2, 3);
        Assert.Equal(3, await VotersAsync());

        await StartReadyAsync(4, 5);

        await Waiting.UntilAsync(async () => await VotersAsync() == 5, () => string.Concat(_nodes.Select(node => node.Output)));

        async Task StartReadyAsync(params int[] pods)
        {
            RealNode[] started = [.. pods.Select(pod => Start(pod, ConfigurationOf(pod), "[::1]", hasIPv6: true))];
            foreach ((int pod, RealNode node) in pods.Zip(started)) await Waiting.UntilAsync(() => RespondsAsync("[::1]", pod, "/readyz"), () => node.Output);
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

    [GeneratedRegex("""^ +- "?(\w+\.[\w.]+=[^"\s]+)""", RegexOptions.Multiline)]
    private static partial Regex Argument();

    [GeneratedRegex(@"^  (\S+\.pem): (\S+)", RegexOptions.Multiline)]
    private static partial Regex SecretEntry();

    [GeneratedRegex(@"(?:dengine-|node)(\d)(?:\.dengine-peers\.infra\.svc)?:9081")]
    private static partial Regex PeerAddress();

    /// <summary>Also writes the files of the chart's Secrets, and issues a client's certificate from them.</summary>
    private async Task RenderAsync(params string[] values)
    {
        // The chart renders certificates only if it sees a cluster, so this copy pretends to see an empty one.
        string chart = Path.Combine(_directory.Path, "chart"), helpers = Path.Combine(chart, "templates", "_helpers.tpl");
        Helm.CopyChart(chart);
        await File.WriteAllTextAsync(
            helpers, (await File.ReadAllTextAsync(helpers)).Replace("(include \"dengine.seesCluster\" .)", "true", StringComparison.Ordinal));
        _manifest = await Helm.RunAsync(_directory.Path, ["template", "dengine", chart, "--namespace", "infra", "--set", "replicas=5", .. values]);
        Directory.CreateDirectory(Certificates);
        foreach (Match file in SecretEntry().Matches(_manifest))
            await File.WriteAllBytesAsync(Path.Combine(Certificates, file.Groups[1].Value), Convert.FromBase64String(file.Groups[2].Value));
        Session issued = await Session.Run("certs", "issue", Certificates, "client");
        Assert.True(issued.ExitCode == 0, issued.Error);
    }

    private string ConfigurationOf(int pod) =>
        string.Join('\n', _manifest.Split('\n').SkipWhile(line => line != $"  {pod}.toml: |").Skip(1).TakeWhile(line => line is "" or [' ', ' ', ' ', ..]));

    private string[] SettingsOf(int pod) =>
    [
        $"cluster.node_id={pod}", $"cluster.db_root_dir={_directory.Path}/db",
        $"cluster.log_dir={_directory.Path}/logs", $"monitoring.prometheus_port={_monitoringPorts[pod - 1]}",
    ];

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

    private async Task<bool> RespondsAsync(string host, int pod, string path)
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
