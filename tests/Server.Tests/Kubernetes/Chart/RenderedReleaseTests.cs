using System.Net;
using System.Security.Cryptography.X509Certificates;
using System.Text;
using System.Text.Json.Nodes;
using DEngine.Server.Tests.Etcd.Support;
using DEngine.Server.Tests.Kubernetes.Support;
using DEngine.Server.Tests.Limits;

namespace DEngine.Server.Tests.Kubernetes.Chart;

/// <summary>The certificates of a release that <c>helm template</c> renders and the real kubectl applies.</summary>
[Collection(nameof(Flood))]
[Trait("Size", "Long")]
public sealed class RenderedReleaseTests(ChartControlPlane plane) : IClassFixture<ChartControlPlane>
{
    private const string Authority = "dengine-authority", Node = "dengine-node", CertificateJob = "dengine-certs", RolloutJob = "dengine-rollout";

    private static readonly string[] OnlyTheJob = ["--show-only", "templates/certificates-job.yaml"];

    private ApiClient Api => plane.Server.Client;

    [FactWith(ApiServer.Program, ControllerManager.Program, Helm.Program, Installation.Kubectl, "unshare")]
    public async Task The_first_sync_creates_the_certificates_and_no_later_sync_replaces_the_CA()
    {
        await using Installation release = await Installation.CreateAsync(plane, "rendered");
        await ApplyAndPruneAsync(release, await release.RenderAsync());
        await UntilJobsSucceedAsync(release, CertificateJob, RolloutJob);
        using Writer writer = await release.ConnectAsync();
        await writer.PutAsync();
        string[] first = await CertificatesAsync(release);

        // The finished Jobs still exist during the first of these syncs, and run again in the second.
        await ApplyAndPruneAsync(release, await release.RenderAsync());
        await DeleteJobsAsync(release);
        await ApplyAndPruneAsync(release, await release.RenderAsync());
        await UntilJobsSucceedAsync(release, CertificateJob, RolloutJob);
        Assert.Equal(first, await CertificatesAsync(release));
        Assert.Empty(release.Kubelet.Stops);
        await writer.AssertNothingIsLostAsync();

        await AssertNoNewAuthorityAsync(release, deleted: Authority, advice: "set tls.secret=dengine-node");
        await AssertNoNewAuthorityAsync(release, deleted: Node, advice: "delete the StatefulSet dengine");
        await DeleteFailedJobsAsync(release);
    }

    [FactWith(ApiServer.Program, ControllerManager.Program, Helm.Program, Installation.Kubectl, "unshare")]
    public async Task A_cluster_that_has_formed_gets_no_new_CA_even_if_no_pod_is_ready()
    {
        await using Installation release = await Installation.CreateAsync(plane, "stopped");
        await release.KubectlAsync("", "create", "configmap", "dengine-state");

        await ApplyAsync(release, await release.RenderAsync(OnlyTheJob));
        await release.UntilAsync(() => Task.FromResult(release.Kubelet.ToString().Contains("the ConfigMap dengine-state", StringComparison.Ordinal)));

        Assert.Equal(HttpStatusCode.NotFound, await Api.StatusOfAsync(release.PathOf($"secrets/{Authority}")));
        await DeleteFailedJobsAsync(release);
    }

    [FactWith(ApiServer.Program, ControllerManager.Program, Helm.Program, Installation.Kubectl, "unshare")]
    public async Task Concurrent_Jobs_create_one_CA()
    {
        await using Installation release = await Installation.CreateAsync(plane, "raced");
        string manifest = await release.RenderAsync(OnlyTheJob);

        await ApplyAsync(release, manifest.Replace("  backoffLimit:", "  parallelism: 4\n  completions: 4\n  backoffLimit:", StringComparison.Ordinal));
        await UntilJobsSucceedAsync(release, CertificateJob);

        string[] log = release.Kubelet.ToString().Split('\n');
        Assert.Single(log, line => line.Contains("created a certificate authority", StringComparison.Ordinal));
        Assert.Single(log, line => line.Contains("stored a new node certificate", StringComparison.Ordinal));
        await AssertNodeCertificateAsync(release, "dengine-7.dengine-peers.raced.svc");
    }

    private static Task ApplyAsync(Installation release, string manifest) => release.KubectlAsync(manifest, "apply", "--filename=-");

    private static Task ApplyAndPruneAsync(Installation release, string manifest) =>
        release.KubectlAsync(manifest, "apply", "--filename=-", "--prune", "--selector=app=dengine");

    private static Task DeleteJobsAsync(Installation release) => release.KubectlAsync("", "delete", "job", "--selector=app=dengine");

    private static string EntryOf(JsonNode secret, string name) => Encoding.UTF8.GetString(Convert.FromBase64String((string)secret["data"]![name]!));

    /// <summary>The kubelet collects the exit codes of the failed pods when they are deleted.</summary>
    private async Task DeleteFailedJobsAsync(Installation release)
    {
        await DeleteJobsAsync(release);
        await release.UntilAsync(async () => (await Api.GetAsync(release.PathOf("pods?labelSelector=app%3Ddengine-rollout"))).Items() is []);
    }

    private Task<JsonNode> SecretAsync(Installation release, string name) => Api.GetAsync(release.PathOf($"secrets/{name}"));

    /// <summary>Returns the data of the CA's Secret and of the nodes' Secret.</summary>
    private async Task<string[]> CertificatesAsync(Installation release) =>
        [(await SecretAsync(release, Authority))["data"]!.ToJsonString(), (await SecretAsync(release, Node))["data"]!.ToJsonString()];

    private async Task UntilJobsSucceedAsync(Installation release, params string[] jobs)
    {
        foreach (string path in jobs.Select(job => $"/apis/batch/v1/namespaces/{release.Space}/jobs/{job}"))
            await release.UntilAsync(async () => (await Api.GetAsync(path))["status"]?["completionTime"] is not null);
    }

    private async Task AssertNodeCertificateAsync(Installation release, string host)
    {
        (JsonNode node, string authority) = (await SecretAsync(release, Node), EntryOf(await SecretAsync(release, Authority), "ca.pem"));
        using var certificate = X509Certificate2.CreateFromPem(EntryOf(node, "node.pem"), EntryOf(node, "node-key.pem"));
        using X509Chain chain = new() { ChainPolicy = { TrustMode = X509ChainTrustMode.CustomRootTrust, RevocationMode = X509RevocationMode.NoCheck } };
        chain.ChainPolicy.CustomTrustStore.ImportFromPem(authority);

        Assert.True(chain.Build(certificate));
        Assert.True(certificate.MatchesHostname(host));
        Assert.Equal(authority, EntryOf(node, "ca.pem"));
    }

    private async Task AssertNoNewAuthorityAsync(Installation release, string deleted, string advice)
    {
        await DeleteJobsAsync(release);
        await Api.DeleteAsync(release.PathOf($"secrets/{deleted}"));
        await ApplyAsync(release, await release.RenderAsync(OnlyTheJob));
        await release.UntilAsync(() => Task.FromResult(release.Kubelet.ToString().Contains(advice, StringComparison.Ordinal)));
        Assert.Equal(HttpStatusCode.NotFound, await Api.StatusOfAsync(release.PathOf($"secrets/{Authority}")));
    }
}
