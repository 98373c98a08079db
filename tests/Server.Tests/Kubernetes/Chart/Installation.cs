using System.Text.Json.Nodes;
using System.Text.RegularExpressions;
using DEngine.Server.Tests.CommandLine;
using DEngine.Server.Tests.Etcd.Admin;
using DEngine.Server.Tests.Etcd.Support;
using DEngine.Server.Tests.Kubernetes.Support;
using DEngine.Server.Tests.Releases;

namespace DEngine.Server.Tests.Kubernetes.Chart;

/// <summary>A namespace of its own with the policy "restricted", in which one release can be installed.</summary>
internal sealed class Installation : IAsyncDisposable
{
    public const string Kubectl = "kubectl";

    private readonly ScratchDirectory _directory = new();
    private readonly ApiClient _api;
    private readonly Containers _containers;
    private readonly string _kubeconfig;

    private Installation(ControlPlane plane, string space)
    {
        (_api, Space, _kubeconfig) = (plane.Server.Client, space, plane.Credentials.WriteKubeconfig(plane.Server.Url));
        _containers = new Containers(plane, space);
        Kubelet = new Kubelet(_api, _containers, space);
    }

    public string Space { get; }

    /// <summary>The release name. The fake kubelet and containers handle only objects that are named "dengine".</summary>
    public string Name { get; set; } = "dengine";

    public string Chart { get; set; } = Helm.Chart;

    public Kubelet Kubelet { get; }

    /// <summary>The node port and the metrics port.</summary>
    public int[] Ports { get; } = FreePorts.Take(2);

    /// <summary>A scratch directory for the test's files.</summary>
    public string Directory => _directory.Path;

    /// <summary>Only the ports and two delays differ from the chart's values.</summary>
    private string Values => $"ports.node={Ports[0]},ports.monitoring={Ports[1]},settleSeconds=1,settings.cluster.replace_empty_after_secs=2";

    public static async Task<Installation> CreateAsync(ControlPlane plane, string space)
    {
        await plane.Server.Client.CreateAsync(
            "/api/v1/namespaces",
            JsonNode.Parse($$"""{ "metadata": { "name": "{{space}}", "labels": { "pod-security.kubernetes.io/enforce": "restricted" } } }""")!);
        return new Installation(plane, space);
    }

    /// <summary>The path of a collection or an object of the core API.</summary>
    public string PathOf(string what) => $"/api/v1/namespaces/{Space}/{what}";

    /// <summary>Starts <c>helm install</c> or <c>helm upgrade</c>.</summary>
    public Tool StartHelm(string verb, params string[] arguments) =>
        Helm.Start(Directory, [verb, Name, Chart, "--kubeconfig", _kubeconfig, "--namespace", Space, "--timeout", "150s", "--set", Values, .. arguments]);

    /// <summary>Renders the chart without access to the cluster, as Argo CD does.</summary>
    public Task<string> RenderAsync(params string[] arguments) =>
        Helm.RunAsync(Directory, ["template", Name, Chart, "--namespace", Space, "--set", Values, .. arguments]);

    /// <summary>Runs the real kubectl against this namespace, without any of the developer's settings.</summary>
    public async Task KubectlAsync(string input, params string[] arguments)
    {
        using Tool kubectl = new(
            "env", ["-i", $"HOME={Directory}", Programs.Find(Kubectl)!, $"--kubeconfig={_kubeconfig}", $"--namespace={Space}", .. arguments]);
        await kubectl.In.WriteAsync(input);
        await AssertSucceedsAsync(kubectl);
    }

    /// <summary>Uses the chart of the last release.</summary>
    public async Task UseEarlierChartAsync()
    {
        Chart = Path.Combine(Directory, $"dengine-{LastRelease.Version}.tgz");
        using Tool git = new(
            "git", ["-C", Helm.PathOf(), "archive", "--prefix=dengine/", "--output", Chart, $"{LastRelease.Commit}:examples/deployment/chart"]);
        await AssertSucceedsAsync(git);
    }

    public async Task HelmAsync(string verb, params string[] arguments)
    {
        using Tool helm = StartHelm(verb, arguments);
        await AssertSucceedsAsync(helm);
    }

    public async Task AssertSucceedsAsync(Tool helm) => Assert.True(await helm.EndAsync() == 0, $"{helm}\n{Kubelet}");

    public async Task AssertRejectedAsync(string reason, string verb, params string[] arguments)
    {
        using Tool helm = StartHelm(verb, arguments);
        Assert.True(await helm.EndAsync() != 0 && helm.Error.Contains(reason, StringComparison.Ordinal), $"{helm}");
    }

    public async Task RollBackAsync()
    {
        using Tool helm = Helm.Start(Directory, "rollback", Name, "--kubeconfig", _kubeconfig, "--namespace", Space);
        await AssertSucceedsAsync(helm);
    }

    /// <summary>Completes when the nodes' pods are gone.</summary>
    public async Task UninstallAsync()
    {
        await Helm.RunAsync(Directory, "uninstall", Name, "--kubeconfig", _kubeconfig, "--namespace", Space);
        await UntilNoneAsync("pods");
    }

    /// <summary>Creates the manifest's objects, as <c>kubectl apply</c> does with new ones.</summary>
    public async Task ApplyAsync(string manifest)
    {
        foreach (string yaml in manifest.Split("---\n"))
        {
            string version = Regex.Match(yaml, "apiVersion: (.+)").Groups[1].Value, kind = Regex.Match(yaml, "kind: (.+)").Groups[1].Value;
            await _api.ApplyAsync($"/{(version == "v1" ? "api" : "apis")}/{version}/namespaces/{Space}/{kind.ToLowerInvariant()}s", yaml);
        }
    }

    /// <summary>Does what <c>kubectl delete COLLECTION -l app=dengine</c> does.</summary>
    public async Task DeleteAllAsync(string collection)
    {
        await _api.DeleteAsync(PathOf($"{collection}?labelSelector=app%3Ddengine"));
        await UntilNoneAsync(collection);
    }

    /// <summary>Creates a client in another namespace, with a certificate from the chart's CA.</summary>
    public async Task<Writer> ConnectAsync()
    {
        foreach ((string file, JsonNode? content) in (await _api.GetAsync(PathOf("secrets/dengine-authority")))["data"]!.AsObject())
            await File.WriteAllBytesAsync(Path.Combine(Directory, file), Convert.FromBase64String((string)content!));
        Session issued = await Session.Run("certs", "issue", Directory, "client");
        Assert.True(issued.ExitCode == 0, issued.Error);
        return new Writer($"https://dengine.{Space}.svc:{Ports[0]}", Kubelet, Directory);
    }

    /// <summary>The directory of a claim.</summary>
    public Task<string> VolumeOfAsync(string claim) => _containers.VolumeOfAsync(claim);

    /// <summary>Fails the pods' machines, and brings them back with empty volumes.</summary>
    public async Task LoseVolumesAsync(params string[] pods)
    {
        await Kubelet.FailAsync(pods);
        foreach (string pod in pods) System.IO.Directory.Delete(await _containers.VolumeOfAsync($"data-{pod}"), recursive: true);
        await Kubelet.RepairAsync();
    }

    public Task UntilAllVoteAsync(Writer writer, int pods = 3) =>
        UntilAsync(async () => Kubelet.Ready.Length == pods && (await writer.VotersAsync()).Length == pods);

    public Task UntilAsync(Func<Task<bool>> isSo) => Eventually.HoldsAsync(isSo, Kubelet.ToString);

    public async ValueTask DisposeAsync()
    {
        await Kubelet.DisposeAsync();
        _containers.Dispose();
        _directory.Dispose();
    }

    private Task UntilNoneAsync(string collection) =>
        UntilAsync(async () => (await _api.GetAsync(PathOf($"{collection}?labelSelector=app%3Ddengine"))).Items() is []);
}
