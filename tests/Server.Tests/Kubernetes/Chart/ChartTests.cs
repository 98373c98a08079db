using System.Net;
using System.Text.Json.Nodes;
using System.Text.RegularExpressions;
using DEngine.Server.Tests.CommandLine;
using DEngine.Server.Tests.Etcd.Support;
using DEngine.Server.Tests.Kubernetes.Support;
using DEngine.Server.Tests.Limits;
using DEngine.Server.Tests.Releases;
using Xunit.Abstractions;

namespace DEngine.Server.Tests.Kubernetes.Chart;

/// <summary>The chart under the real helm, API server and controllers. Its pods are processes of the <see cref="Kubelet"/>.</summary>
[Collection(nameof(Flood))]
[Trait("Size", "Long")]
public sealed class ChartTests(ChartControlPlane plane, ITestOutputHelper output) : IClassFixture<ChartControlPlane>
{
    private static readonly string[] Pods = ["dengine-1", "dengine-2", "dengine-3"];

    private ApiClient Api => plane.Server.Client;

    [FactWith(ApiServer.Program, ControllerManager.Program, Helm.Program, "unshare")]
    public async Task No_write_is_lost_during_an_update_with_a_pod_down_after_a_lost_volume_or_in_a_cold_start()
    {
        await using Installation release = await Installation.CreateAsync(plane, "infra");
        Kubelet kubelet = release.Kubelet;
        await release.HelmAsync("install");
        using Writer writer = await release.ConnectAsync();
        Assert.Equal(Pods.Select(pod => $"{pod}.dengine-peers.infra.svc:{release.Ports[0]}"), await writer.VotersAsync());
        await using Repeater writing = writer.Start();
        await writing.WaitForSuccessesAsync(10);
        (string[] before, JsonNode certificates) = ([.. Pods.Select(pod => kubelet[pod].Uid)], await CertificatesAsync(release));

        // Kubernetes still considers the pod ready, so the disruption budget alone would allow another one to be evicted.
        await kubelet.FailAsync("dengine-1");
        using (Tool upgrade = release.StartHelm("upgrade", "--set", "image=dengine:next"))
        {
            await release.UntilAsync(() => Task.FromResult(kubelet.ToString().Contains("replacing dengine-", StringComparison.Ordinal)));
            await UntilJobHasLookedAsync(release, times: 5);
            await writing.WaitForSuccessesAsync(10);
            Assert.Equal(before[1..], kubelet.Ready.OrderBy(pod => pod.Name, StringComparer.Ordinal).Select(pod => pod.Uid));
            await kubelet.RepairAsync();
            await release.AssertSucceedsAsync(upgrade);
        }

        foreach (string pod in Pods)
            Assert.Equal("dengine:next", (string?)(await Api.GetAsync(release.PathOf($"pods/{pod}")))["spec"]!["containers"]![0]!["image"]);
        Assert.Equal([("dengine-2", 2), ("dengine-3", 2)], kubelet.Stops.Order());
        Assert.True(JsonNode.DeepEquals(certificates, await CertificatesAsync(release)));

        await release.LoseVolumesAsync("dengine-2");
        await release.UntilAllVoteAsync(writer);
        await writing.WaitForSuccessesAsync(10);
        output.WriteLine($"before the cold start: {writing}");

        await kubelet.FailAsync(Pods);
        foreach (string pod in Pods) await Api.DeleteAsync(release.PathOf($"pods/{pod}"));
        await kubelet.RepairAsync();
        await release.UntilAllVoteAsync(writer);
        await writing.WaitForSuccessesAsync(10);

        await writing.StopAsync();
        await writer.AssertNothingIsLostAsync();
    }

    [FactWith(ApiServer.Program, ControllerManager.Program, Helm.Program, "unshare")]
    public async Task A_bad_value_stops_the_rollout_at_the_first_pod_and_helm_alone_fixes_it()
    {
        await using Installation release = await Installation.CreateAsync(plane, "mistaken");
        string[] mistake = ["--set", "settings.store.max_bites=1", "--timeout", "3s"];
        await release.AssertRejectedAsync("post-install", "install", mistake);
        await release.UntilAsync(() => Task.FromResult(release.Kubelet.ToString().Contains("max_bites", StringComparison.Ordinal)));
        await release.HelmAsync("upgrade");
        using Writer writer = await release.ConnectAsync();
        await writer.PutAsync();
        (int stops, JsonNode before) = (release.Kubelet.Stops.Length, await CertificatesAsync(release));

        await release.AssertRejectedAsync("post-upgrade", "upgrade", [.. mistake, "--set", "tls.hosts={store.example.test}"]);
        await release.UntilAsync(() => Task.FromResult(Pods.Any(pod => release.Kubelet[pod].Output.Contains("max_bites", StringComparison.Ordinal))));
        await UntilJobHasLookedAsync(release, times: 3);
        Assert.Single(release.Kubelet.Stops[stops..]);
        JsonNode after = await CertificatesAsync(release);
        Assert.Equal((string?)before["ca.pem"], (string?)after["ca.pem"]);
        Assert.NotEqual((string?)before["node.pem"], (string?)after["node.pem"]);

        await release.RollBackAsync();
        Assert.Single(release.Kubelet.Stops.Skip(stops).DistinctBy(stop => stop.Pod));
        await release.UntilAllVoteAsync(writer);
        await writer.AssertNothingIsLostAsync();
    }

    [FactWith(ApiServer.Program, ControllerManager.Program, Helm.Program, "unshare")]
    public async Task Losing_all_volumes_does_not_form_an_empty_cluster_and_the_archive_restores_the_data()
    {
        await using Installation release = await Installation.CreateAsync(plane, "archived");
        await Api.CreateAsync(release.PathOf("persistentvolumeclaims"), JsonNode.Parse("""
            { "metadata": { "name": "archive" }, "spec": { "accessModes": ["ReadWriteMany"], "resources": { "requests": { "storage": "1Gi" } } } }
            """)!);
        Assert.Equal(0, (await Session.Run("backup", "key", $"{release.Directory}/archive.key")).ExitCode);
        await CreateSecretAsync(release, "key", "archive.key");
        string[] archive =
        [
            "--set", "archive.to=/archive,archive.keySecret=key", "--set", "volumeMounts[0].name=archive,volumeMounts[0].mountPath=/archive",
            "--set", "volumes[0].name=archive,volumes[0].persistentVolumeClaim.claimName=archive",
        ];
        string[] restore = [.. archive, "--set", "restore.from=/archive,replicas=5"];
        await release.HelmAsync("install", archive);
        using Writer writer = await release.ConnectAsync();
        await writer.PutAsync();
        await writer.BackUpAsync();

        await release.UninstallAsync();
        await release.AssertRejectedAsync("a restore needs new ones", "install", restore);
        await release.HelmAsync("install", archive);
        await writer.AssertNothingIsLostAsync();

        await release.LoseVolumesAsync(Pods);
        await release.UntilAsync(
            () => Task.FromResult(Pods.All(pod => release.Kubelet[pod].Output.Contains("so it does not form a cluster", StringComparison.Ordinal))));
        Assert.Empty(release.Kubelet.Ready);
        await release.UninstallAsync();
        await release.DeleteAllAsync("persistentvolumeclaims");
        await release.AssertRejectedAsync("its volumes are gone", "install", archive);

        await release.DeleteAllAsync("configmaps");
        await AssertRebuildWaitsAsync(release, archive);
        await release.HelmAsync("upgrade", restore);
        await release.UntilAllVoteAsync(writer, pods: 5);
        await writer.AssertNothingIsLostAsync();
        await release.AssertRejectedAsync("dengine remove 4", "upgrade", archive);

        // The values still ask for a restore. A pod that obeyed them now would belong to a different cluster.
        await writer.PutAsync();
        await release.Kubelet.FailAsync("dengine-1");
        await Api.DeleteAsync(release.PathOf("pods/dengine-1"));
        await release.LoseVolumesAsync("dengine-1");
        await release.UntilAllVoteAsync(writer, pods: 5);
        await writer.AssertNothingIsLostAsync();
    }

    [FactWith(ApiServer.Program, ControllerManager.Program, Helm.Program, "unshare")]
    public async Task An_upgrade_that_would_break_all_pods_together_is_rejected()
    {
        await using Installation release = await Installation.CreateAsync(plane, "refused");
        await release.HelmAsync("install");

        await release.AssertRejectedAsync($"ports.node={release.Ports[0]}", "upgrade", "--set", "ports.node=9");
        await release.AssertRejectedAsync($"ports.monitoring={release.Ports[1]}", "upgrade", "--set", "ports.monitoring=9");

        JsonNode certificates = await CertificatesAsync(release);
        await Api.DeleteAsync(release.PathOf("secrets/dengine-authority"));
        await release.AssertRejectedAsync("tls.secret=dengine-node", "upgrade");
        await release.HelmAsync("upgrade", "--set", "tls.secret=dengine-node");
        Assert.True(JsonNode.DeepEquals(certificates, await CertificatesAsync(release)));
    }

    [FactWith(ApiServer.Program, ControllerManager.Program, Helm.Program, "unshare")]
    public async Task A_cluster_goes_back_to_the_earlier_release_pod_by_pod_or_from_a_backup_file()
    {
        await using Installation release = await Installation.CreateAsync(plane, "back");
        string[] earlier = ["--set", $"image=dengine:{LastRelease.Version}"];
        await release.HelmAsync("install", earlier);
        using Writer writer = await release.ConnectAsync();
        await release.HelmAsync("upgrade", "--reset-values");
        await writer.PutAsync();
        await release.HelmAsync("upgrade", earlier);
        await writer.AssertNothingIsLostAsync();

        await release.UninstallAsync();
        await Api.CreateAsync(release.PathOf("persistentvolumeclaims"), JsonNode.Parse("""
            { "metadata": { "name": "backup" }, "spec": { "accessModes": ["ReadOnlyMany"], "resources": { "requests": { "storage": "1Gi" } } } }
            """)!);
        (string backup, string data) = (await release.VolumeOfAsync("backup"), await release.VolumeOfAsync("data-dengine-1"));
        Session saved = await Session.Run("snapshot", "save", $"{backup}/backup.snap", "--data-dir", $"{data}/db/1");
        Assert.True(saved.ExitCode == 0, saved.Error);
        await release.DeleteAllAsync("persistentvolumeclaims");
        await release.DeleteAllAsync("configmaps");
        await release.HelmAsync("install", [
            .. earlier, "--set", "restore.file=/backup/backup.snap,volumeMounts[0].name=backup,volumeMounts[0].mountPath=/backup",
            "--set", "volumes[0].name=backup,volumes[0].persistentVolumeClaim.claimName=backup"]);
        await writer.AssertNothingIsLostAsync();
    }

    [FactWith(ApiServer.Program, ControllerManager.Program, Helm.Program, "unshare")]
    public async Task A_cluster_is_recovered_from_its_only_remaining_volume()
    {
        await using Installation release = await Installation.CreateAsync(plane, "recovered");
        await release.HelmAsync("install");
        using Writer writer = await release.ConnectAsync();

        // With one of the three voters down, the write must reach the volume that will remain.
        await release.Kubelet.FailAsync("dengine-1");
        await release.UntilAsync(async () => await Record.ExceptionAsync(writer.PutAsync) is null);
        await release.LoseVolumesAsync("dengine-1", "dengine-3");
        await release.UntilAsync(
            () => Task.FromResult(release.Kubelet["dengine-3"].Output.Contains("does not match the one recorded in the cluster", StringComparison.Ordinal)));
        await release.UninstallAsync();

        string recover = await File.ReadAllTextAsync(Helm.PathOf("examples", "deployment", "recover.yaml"));
        await release.ApplyAsync(recover.Replace("NUMBER", "2", StringComparison.Ordinal).Replace("IMAGE", "dengine:0.9.0", StringComparison.Ordinal));
        await release.UntilAsync(async () => (string?)(await Api.GetAsync(release.PathOf("pods/dengine-recover")))["status"]!["phase"] == "Succeeded");
        await release.HelmAsync("install", "--set", "recoveredNode=2");

        await release.UntilAllVoteAsync(writer);
        await writer.AssertNothingIsLostAsync();

        // The recovered pod's file lists no other member, and yet it is replaced like any other.
        await release.LoseVolumesAsync("dengine-2");
        await release.UntilAllVoteAsync(writer);
        await writer.AssertNothingIsLostAsync();
    }

    [FactWith(ApiServer.Program, ControllerManager.Program, Helm.Program, "unshare", "git")]
    public async Task A_release_of_the_earlier_chart_keeps_its_values_its_CA_and_its_data_through_upgrades()
    {
        await using Installation release = await Installation.CreateAsync(plane, "released");
        await release.UseEarlierChartAsync();
        await release.HelmAsync("install");
        using Writer writer = await release.ConnectAsync();
        await using Repeater writing = writer.Start();
        await writing.WaitForSuccessesAsync(10);
        JsonNode certificates = await CertificatesAsync(release);

        // These are the earlier chart's defaults: they lack every later value, and name the image of the last release.
        release.Chart = Helm.Chart;
        await release.HelmAsync("upgrade", "--reuse-values");
        await release.AssertRejectedAsync("Set fullnameOverride=dengine", "upgrade", "--set", "fullnameOverride=store");

        await OrphanPodsAsync(release);
        await release.HelmAsync("upgrade", "--reset-then-reuse-values", "--set", "storage.size=20Gi,image=dengine:0.9.0");
        Assert.Equal(Pods.Select(pod => (pod, 2)), release.Kubelet.Stops.Distinct().Order());
        JsonNode claim = (await Api.GetAsync(SetOf(release)))["spec"]!["volumeClaimTemplates"]![0]!;
        Assert.Equal("20Gi", (string?)claim["spec"]!["resources"]!["requests"]!["storage"]);

        await writing.WaitForSuccessesAsync(10);
        await writing.StopAsync();
        output.WriteLine($"{writing}");
        await writer.AssertNothingIsLostAsync();
        Assert.True(JsonNode.DeepEquals(certificates, await CertificatesAsync(release)));
    }

    [FactWith(ApiServer.Program, ControllerManager.Program, Helm.Program, "unshare")]
    public async Task A_release_with_a_custom_name_serves_with_a_Secret_like_that_of_the_cert_manager_example()
    {
        await using Installation release = await Installation.CreateAsync(plane, "issued");
        string example = await File.ReadAllTextAsync(Helm.PathOf("examples", "deployment", "cert-manager.yaml"));
        example = example.Replace(".infra", ".issued", StringComparison.Ordinal);
        string[] hosts = [.. Regex.Match(example, @"dnsNames: \[(.+)\]").Groups[1].Value.Split(',').Select(host => host.Trim(' ', '"'))];
        Assert.Equal(0, (await Session.Run(["certs", "init", release.Directory, .. hosts])).ExitCode);
        foreach ((string file, string entry) in new[] { ("ca.pem", "ca.crt"), ("node.pem", "tls.crt"), ("node-key.pem", "tls.key") })
            File.Copy(Path.Combine(release.Directory, file), Path.Combine(release.Directory, entry));
        await CreateSecretAsync(release, "dengine-tls", "ca.crt", "tls.crt", "tls.key");

        release.Name = "shop";
        await release.AssertRejectedAsync("Set tls.standardNames=true", "install", "--set", "fullnameOverride=dengine,tls.secret=dengine-tls");
        await release.HelmAsync("install", "--set", "fullnameOverride=dengine,tls.secret=dengine-tls,tls.standardNames=true");

        using Writer writer = new($"https://dengine.issued.svc:{release.Ports[0]}", release.Kubelet, release.Directory);
        await writer.PutAsync();
        await writer.AssertNothingIsLostAsync();
    }

    [FactWith(ApiServer.Program, ControllerManager.Program, Helm.Program, "unshare")]
    public async Task An_install_into_a_namespace_that_does_not_exist_yet_creates_a_CA()
    {
        await using Installation release = await Installation.CreateAsync(plane, "present");

        using Tool install = release.StartHelm("install", "--namespace", "absent", "--create-namespace", "--dry-run=server");

        await release.AssertSucceedsAsync(install);
        Assert.Contains("name: dengine-authority", install.Out, StringComparison.Ordinal);
    }

    private static string SetOf(Installation release) => $"/apis/apps/v1/namespaces/{release.Space}/statefulsets/dengine";

    /// <summary>Deletes the StatefulSet and keeps its pods, as <c>kubectl delete statefulset dengine --cascade=orphan</c> does.</summary>
    private async Task OrphanPodsAsync(Installation release)
    {
        await Api.DeleteAsync($"{SetOf(release)}?propagationPolicy=Orphan");
        await release.UntilAsync(async () => await Api.StatusOfAsync(SetOf(release)) == HttpStatusCode.NotFound);
    }

    private async Task<JsonNode> CertificatesAsync(Installation release) => (await Api.GetAsync(release.PathOf("secrets/dengine-node")))["data"]!;

    /// <summary>
    /// Waits until the rollout Job has made the given number of further decisions. The Job reads the StatefulSet before each, so this counts the
    /// API server's GET requests for StatefulSets.
    /// </summary>
    private async Task UntilJobHasLookedAsync(Installation release, int times)
    {
        double goal = await LooksAsync() + times;
        await release.UntilAsync(async () => await LooksAsync() >= goal);

        Task<double> LooksAsync() => Api.MetricAsync("apiserver_request_total", "resource=\"statefulsets\"", "verb=\"GET\"");
    }

    private Task<JsonNode> CreateSecretAsync(Installation release, string name, params string[] files) =>
        Api.CreateAsync(release.PathOf("secrets"), new JsonObject
        {
            ["metadata"] = new JsonObject { ["name"] = name },
            ["stringData"] =
                new JsonObject(files.Select(file => KeyValuePair.Create(file, (JsonNode?)File.ReadAllText(Path.Combine(release.Directory, file))))),
        });

    /// <summary>Asserts that no pod becomes ready when only the archive is left, as when the namespace is recreated from the same values.</summary>
    private static async Task AssertRebuildWaitsAsync(Installation release, string[] values)
    {
        using Tool helm = release.StartHelm("install", [.. values, "--timeout", "15s"]);
        Assert.NotEqual(0, await helm.EndAsync());
        await release.UntilAsync(() => Task.FromResult(Pods.All(pod => release.Kubelet[pod].Output.Contains("archive.leaveBehind", StringComparison.Ordinal))));
        Assert.Empty(release.Kubelet.Ready);
    }
}
