using System.Net;
using System.Text.Json.Nodes;
using DEngine.Server.Tests.Etcd.Admin;
using DEngine.Server.Tests.Etcd.Support;
using DEngine.Server.Tests.Kubernetes.Support;
using DEngine.Server.Tests.Limits;
using DEngine.Server.Tests.Limits.BeyondHeap;
using DEngine.Server.Tests.Processes;

namespace DEngine.Server.Tests.Kubernetes;

/// <summary>The steps of docs/guides/moving-from-etcd.md, from etcd to DEngine and back.</summary>
[Collection(nameof(Flood))]
[Trait("Size", "Long")]
public sealed class MoveTests : IDisposable
{
    private readonly Credentials _credentials = new();
    private readonly EtcdMembers _etcd;
    private readonly StoreNodes _nodes;

    public MoveTests() => (_etcd, _nodes) = (new EtcdMembers(_credentials), new StoreNodes(_credentials));

    private string Member => _etcd.Urls[0];

    private string Node => _nodes.Urls[0];

    public void Dispose()
    {
        _etcd.Dispose();
        _nodes.Dispose();
        _credentials.Dispose();
    }

    [FactWith(ApiServer.Program, "etcd", "etcdctl")]
    public async Task Kubernetes_moves_in_and_back_with_its_objects_and_no_version_goes_backwards()
    {
        JsonNode[] before = await FillEtcdAsync();
        long versionOfEtcd = await MoveInAsync();

        JsonNode[] after;
        using (ApiServer server = await ApiServer.StartAsync(_credentials, _nodes.Urls))
        {
            ApiClient api = server.Client;
            Assert.Equal(before.Select(item => item.ToJsonString()), (await api.GetAsync(Objects.ConfigMaps)).Items().Select(item => item.ToJsonString()));
            Assert.Equal(HttpStatusCode.OK, await api.StatusOfAsync($"{Objects.Events}/on-etcd"));
            Assert.True((await api.UpdateAsync(Objects.ConfigMaps, before[0].Labelled("changed"))).Version() > versionOfEtcd);
            await api.DeleteAsync($"{Objects.ConfigMaps}/{before[1].Name()}");
            await api.CreateAsync(Objects.ConfigMaps, Objects.WithData("on-dengine", new string('d', 1 << 20)));
            after = (await api.GetAsync(Objects.ConfigMaps)).Items();
        }

        long versionOfDEngine = await MoveBackAsync();

        using ApiServer returned = await ApiServer.StartAsync(_credentials, _etcd.Urls);
        JsonNode[] back = (await returned.Client.GetAsync(Objects.ConfigMaps)).Items();
        Assert.Equal(after.Select(WithoutVersion), back.Select(WithoutVersion));
        Assert.All(back, item => Assert.True(item.Version() > versionOfDEngine));
        Assert.Equal(HttpStatusCode.NotFound, await returned.Client.StatusOfAsync($"{Objects.Events}/on-etcd"));

        // A controller that kept running still holds DEngine's versions. It must be made to read again.
        await ApiClient.AssertRejectedAsync(HttpStatusCode.Conflict, returned.Client.UpdateAsync(Objects.ConfigMaps, after[0].Labelled("stale")));
        foreach (string collection in new[] { Objects.ConfigMaps, Objects.Events })
        {
            await using ObjectWatch stale = await returned.Client.WatchAsync(collection, versionOfDEngine);
            await stale.AssertGoneAsync();
        }

        static string WithoutVersion(JsonNode item)
        {
            JsonNode copy = item.DeepClone();
            copy["metadata"]!.AsObject().Remove("resourceVersion");
            return copy.ToJsonString();
        }
    }

    private async Task<(long Revision, long Keys)> CountAsync(string url)
    {
        JsonNode response = JsonNode.Parse(await _etcd.EtcdctlAsync(url, "get", "/registry/", "--prefix", "--keys-only", "--limit", "1", "-w", "json"))!;
        return ((long)response["header"]!["revision"]!, (long?)response["count"] ?? 0);
    }

    /// <returns>The ConfigMaps that Kubernetes has left in etcd.</returns>
    private async Task<JsonNode[]> FillEtcdAsync()
    {
        await _etcd.StartAsync();
        using ApiServer server = await ApiServer.StartAsync(_credentials, _etcd.Urls);

        // This is more than one page of make-mirror, which has 1,000 keys.
        await Parallel.ForAsync(
            0, 1100, new ParallelOptions { MaxDegreeOfParallelism = 8 },
            async (number, _) => await server.Client.CreateAsync(Objects.ConfigMaps, Objects.WithData($"on-etcd-{number}", $"{number}")));
        await server.Client.CreateAsync(Objects.Events, Objects.For(Objects.Events, "on-etcd"));
        return (await server.Client.GetAsync(Objects.ConfigMaps)).Items();
    }

    /// <returns>etcd's last revision.</returns>
    private async Task<long> MoveInAsync()
    {
        using ScratchDirectory files = new();
        string backup = Path.Combine(files.Path, "etcd.snap");
        await LargeStore.RunAsync([RealNode.Executable, "import", "--from-etcd", Member, .. _credentials.ClientArguments, backup]);
        await _nodes.RestoreAsync(backup);
        await _nodes.StartAsync(StoreNodes.All);
        (long revision, long keys) = await CountAsync(Member);
        Assert.Equal(keys, (await CountAsync(Node)).Keys);
        _etcd.Stop();
        return revision;
    }

    /// <returns>DEngine's last revision.</returns>
    private async Task<long> MoveBackAsync()
    {
        await _etcd.StartAsync();
        (long revision, long keys) = await CountAsync(Node);

        // A watch from a version begins at the next revision, and etcd still serves it if that is the compacted one. Compacting to two revisions
        // beyond DEngine's last therefore makes every watch from a DEngine version fail, so that its client lists again.
        long raised = revision + 2;
        for (long reached = (await CountAsync(Member)).Revision; reached < raised; reached++) await _etcd.EtcdctlAsync(Member, "put", "x", "");
        await _etcd.EtcdctlAsync(Member, "compact", $"{raised}");
        await _etcd.EtcdctlAsync(Member, "del", "x");

        await _etcd.EtcdctlAsync(Member, "del", "/registry/", "--prefix");
        using Tool mirror = _etcd.StartEtcdctl(
            Node, "make-mirror", "--prefix", "/registry/",
            "--dest-cacert", _credentials.Authority, "--dest-cert", _credentials.Client.Certificate, "--dest-key", _credentials.Client.Key, Member);
        await Eventually.HoldsAsync(async () => (await CountAsync(Member)).Keys == keys, mirror.ToString);
        mirror.Kill();

        // The copies have no leases, and would never expire.
        await _etcd.EtcdctlAsync(Member, "del", "/registry/events/", "--prefix");
        await _etcd.EtcdctlAsync(Member, "del", "/registry/masterleases/", "--prefix");
        return revision;
    }
}
