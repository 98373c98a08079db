using DEngine.Server.Tests.Etcd.Admin;
using DEngine.Server.Tests.Etcd.Support;

namespace DEngine.Server.Tests.Kubernetes.Chart;

/// <summary>The chart as Argo CD and <c>helm template</c> render it: without a cluster.</summary>
public sealed class RenderTests : IDisposable
{
    private readonly ScratchDirectory _directory = new();

    public void Dispose() => _directory.Dispose();

    [TheoryWith(Helm.Program)]
    [InlineData("--is-upgrade=false")]
    [InlineData("--is-upgrade=true")]
    [InlineData("--set=tls.secret=own,tls.standardNames=true")]
    [InlineData("--set=recoveredNode=2")]
    [InlineData("--set=restore.from=s3://a/b")]
    public async Task Rendering_the_same_values_twice_gives_the_same_manifest_without_a_Secret(string option)
    {
        string first = await Helm.RunAsync(_directory.Path, "template", "dengine", Helm.Chart, option);

        Assert.Equal(first, await Helm.RunAsync(_directory.Path, "template", "dengine", Helm.Chart, option));
        Assert.DoesNotContain("kind: Secret", first, StringComparison.Ordinal);
    }

    [FactWith(Helm.Program)]
    public async Task With_your_own_certificates_no_Job_may_access_Secrets() =>
        Assert.DoesNotContain("secrets", await RenderAsync("tls.standardNames=true"), StringComparison.Ordinal);

    [FactWith(Helm.Program)]
    public async Task A_new_host_changes_an_object_that_Argo_CD_compares()
    {
        Assert.NotEqual(WithoutHooks(await RenderAsync("tls.secret=")), WithoutHooks(await RenderAsync("tls.secret=,tls.hosts={store.example.test}")));

        static string WithoutHooks(string manifest) =>
            string.Concat(manifest.Split("---\n").Where(item => !item.Contains("argocd.argoproj.io/hook:", StringComparison.Ordinal)));
    }

    [TheoryWith(Helm.Program)]
    [InlineData("image=registry:5000/dengine:0.6.0", "registry:5000/dengine:0.9.0")]
    [InlineData("image=dengine:0.4.0,toolsImage=tools:0.6.0", "tools:0.6.0")]
    [InlineData("image=dengine:0.5.0,toolsImage=tools:custom", "tools:custom")]
    public async Task The_certificate_Job_runs_toolsImage_or_else_a_release_that_has_its_command(string values, string image) =>
        AssertHas(PodOf("Job", await RenderAsync($"tls.secret=,{values}")), "provision-certs", $"image: \"{image}\"");

    [TheoryWith(Helm.Program)]
    [InlineData("replicas=5,settleSeconds=100", 3500)]
    [InlineData("job.deadlineSeconds=90", 90)]
    public async Task The_Job_does_not_wait_for_ready_pods_under_Argo_CD_and_has_a_deadline(string values, int seconds) =>
        AssertHas(ObjectOf("Job", await RenderAsync(values)), "argocd.argoproj.io/hook: Sync\n", $"activeDeadlineSeconds: {seconds}\n");

    [FactWith(Helm.Program)]
    public async Task Pods_prefer_different_zones_and_machines_in_addition_to_the_users_own_rules()
    {
        string set = ObjectOf("StatefulSet", await RenderAsync(
            "affinity.nodeAffinity.requiredDuringSchedulingIgnoredDuringExecution.nodeSelectorTerms[0].matchExpressions[0].key=fast-disk,"
            + "affinity.podAntiAffinity.requiredDuringSchedulingIgnoredDuringExecution[0].topologyKey=rack,"
            + "affinity.podAntiAffinity.preferredDuringSchedulingIgnoredDuringExecution[0].podAffinityTerm.topologyKey=room"));

        AssertHas(set, "fast-disk", "rack", "room", "topology.kubernetes.io/zone", "kubernetes.io/hostname");
        Assert.DoesNotContain("topologySpreadConstraints", set, StringComparison.Ordinal);
    }

    [FactWith(Helm.Program)]
    public async Task A_dependency_keeps_the_name_and_the_selector_of_its_release() =>
        AssertHas(ObjectOf("StatefulSet", await RenderParentAsync("dengine.enabled=true")), "  name: shop\n", "matchLabels: { app: shop }");

    [FactWith(Helm.Program)]
    public async Task A_dependency_with_its_own_name_neither_names_nor_selects_anything_of_its_parent()
    {
        string manifest = await RenderParentAsync("dengine.enabled=true,dengine.fullnameOverride=store,dengine.metrics.podMonitor=true");

        AssertHas(ObjectOf("StatefulSet", manifest), "  name: store\n");
        Assert.All(
            manifest.Split('\n').Where(line => line.Contains("shop", StringComparison.Ordinal)),
            line => Assert.Matches("^# Source: |app.kubernetes.io/instance: shop$", line));
    }

    [FactWith(Helm.Program)]
    public async Task Labels_reach_the_pods_and_never_replace_the_selector()
    {
        string manifest = await RenderAsync(
            "commonLabels.team=data,podLabels.tier=store,job.podLabels.tier=tool,commonLabels.app=x,podLabels.app=x,job.podLabels.app=x");

        AssertHas(PodOf("StatefulSet", manifest), "team: data", "tier: store", "  app: dengine\n");
        AssertHas(PodOf("Job", manifest), "\"team\":\"data\"", "\"tier\":\"tool\"", "\"app\":\"dengine-rollout\"");
    }

    [TheoryWith(Helm.Program)]
    [InlineData("StatefulSet")]
    [InlineData("Job")]
    public async Task A_security_context_changes_only_the_fields_that_it_names(string kind)
    {
        string pod = PodOf(kind, await RenderAsync(
            "podSecurityContext.fsGroup=,podSecurityContext.runAsUser=1000770000,securityContext.readOnlyRootFilesystem=false"));

        AssertHas(pod, "\"runAsUser\":1000770000", "\"runAsNonRoot\":true", "\"readOnlyRootFilesystem\":false", "\"allowPrivilegeEscalation\":false");
        Assert.DoesNotContain("\"fsGroup\"", pod, StringComparison.Ordinal);
    }

    [TheoryWith(Helm.Program)]
    [InlineData("job.resources.limits.cpu=250m", "Job", "\"cpu\":\"250m\"")]
    [InlineData("job.podAnnotations.mesh=off", "Job", "\"mesh\":\"off\"")]
    [InlineData("imagePullPolicy=Always", "Job", "imagePullPolicy: \"Always\"")]
    [InlineData("service.type=LoadBalancer", "Service", "type: LoadBalancer")]
    [InlineData("service.annotations.scheme=internal", "Service", "\"scheme\":\"internal\"")]
    [InlineData("topologySpreadConstraints[0].maxSkew=1", "StatefulSet", """{"labelSelector":{"matchLabels":{"app":"dengine"}},"maxSkew":1}""")]
    public async Task A_common_chart_value_reaches_its_object(string values, string kind, string expected) =>
        AssertHas(ObjectOf(kind, await RenderAsync(values)), expected);

    private static void AssertHas(string text, params string[] parts) => Assert.All(parts, part => Assert.Contains(part, text, StringComparison.Ordinal));

    private static string ObjectOf(string kind, string manifest) =>
        manifest.Split("---\n").First(item => item.Contains($"\nkind: {kind}\n", StringComparison.Ordinal));

    private static string PodOf(string kind, string manifest) => ObjectOf(kind, manifest).Split("\n  template:\n")[1];

    private Task<string> RenderAsync(string values) => Helm.RunAsync(_directory.Path, "template", "dengine", Helm.Chart, "--set", $"tls.secret=own,{values}");

    private async Task<string> RenderParentAsync(string values)
    {
        string parent = Path.Combine(_directory.Path, "shop");
        Helm.CopyChart(Path.Combine(parent, "charts", "dengine"));
        await File.WriteAllTextAsync(
            Path.Combine(parent, "Chart.yaml"),
            "{ apiVersion: v2, name: shop, version: 1.0.0, dependencies: [{ name: dengine, version: '*', condition: dengine.enabled }] }");
        return await Helm.RunAsync(_directory.Path, "template", "shop", parent, "--set", $"dengine.tls.secret=own,{values}");
    }
}
