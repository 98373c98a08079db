using System.Net;
using System.Text;
using System.Text.Json;
using DEngine.Server.Tests.Situations;

namespace DEngine.Server.Tests.Processes;

/// <summary>A real node on a real file system that is full, with snapshots and compaction on, as its callers see it.</summary>
public sealed class FullDiskTests : IDisposable
{
    private const int ValueBytes = 50_000;

    /// <summary>The space that snapshots leave free for the log.</summary>
    private const int ReserveBytes = 8 << 20;

    private const string Snapshots = """
        [raft.snapshot]
        max_log_entries_before_snapshot = 50
        retained_log_entries = 10
        """;

    private readonly HttpClient _http = new(new SocketsHttpHandler { UseProxy = false }) { Timeout = RealCluster.WaitLimit };

    public void Dispose() => _http.Dispose();

    [SmallDiskFact]
    public async Task A_full_disk_rejects_writes_clearly_serves_reads_and_resumes_by_itself_when_space_is_freed()
    {
        using RealCluster cluster = new(Snapshots, nodes: 1);
        SmallDisk disk = new(cluster.MakeDataOf(1), megabytes: 96);
        cluster.Start(1, disk.Around());
        await cluster.LeaderAsync();
        List<int> acknowledged = [];
        for (int i = 0; i < 120; i++) Assert.Equal(HttpStatusCode.OK, (await PutAsync(cluster, i, acknowledged)).Status);
        await Waiting.UntilAsync(async () => await NumberAsync(cluster, 1, "snapshot_index") > 0);

        disk.Fill(cluster[1], leftBytes: 1 << 20);
        (HttpStatusCode Status, string Body) rejected = await PutUntilAsync(cluster, acknowledged, HttpStatusCode.InsufficientStorage);
        JsonElement error = JsonElement.Parse(rejected.Body);
        Assert.Equal("storage_full", error.GetProperty("error").GetString());
        Assert.Contains("free space on the volume", error.GetProperty("message").GetString(), StringComparison.OrdinalIgnoreCase);
        await cluster.UntilLoggedAsync(1, "The disk is full");
        foreach (string path in (string[])["get?consistency=linearizable&key=k7", "healthz", "cluster"])
        {
            using HttpResponseMessage response = await _http.GetAsync(new Uri($"http://{cluster.Addresses[0]}/{path}"));
            Assert.True(response.IsSuccessStatusCode, $"{path}: {response.StatusCode}");
        }

        string metrics = await _http.GetStringAsync(new Uri($"http://{cluster.Addresses[0]}/metrics"));
        Assert.Contains("dengine_storage_full{node_id=\"1\"} 1\n", metrics, StringComparison.Ordinal);
        Assert.Contains("dengine_is_ready{node_id=\"1\"} 0\n", metrics, StringComparison.Ordinal);
        Assert.Equal(HttpStatusCode.ServiceUnavailable, await StatusAsync(cluster, "readyz"));
        Assert.Contains("dengine_is_leader{node_id=\"1\"} 1\n", metrics, StringComparison.Ordinal);

        disk.FreeUpSpace(cluster[1]);
        await PutUntilAsync(cluster, acknowledged, HttpStatusCode.OK);
        long before = await NumberAsync(cluster, 1, "snapshot_index");
        for (int i = 0; i < 60; i++) Assert.Equal(HttpStatusCode.OK, (await PutAsync(cluster, i, acknowledged)).Status);
        await Waiting.UntilAsync(async () => await NumberAsync(cluster, 1, "snapshot_index") > before);
        foreach (int key in acknowledged) Assert.Equal(HttpStatusCode.OK, await StatusAsync(cluster, $"get?key=k{key}"));
        await cluster.UntilLoggedAsync(1, "Disk space is available for the log again");
    }

    [SmallDiskFact]
    [Trait("Size", "Long")]
    public async Task A_node_that_starts_on_a_full_disk_serves_reads_and_resumes_when_space_is_freed()
    {
        using RealCluster cluster = new(Snapshots, nodes: 1);
        SmallDisk disk = new(cluster.MakeDataOf(1), megabytes: 64);
        cluster.Start(1, disk.Around(runsTwice: true));
        await cluster.LeaderAsync();
        List<int> acknowledged = [];
        for (int i = 0; i < 120; i++) Assert.Equal(HttpStatusCode.OK, (await PutAsync(cluster, i, acknowledged)).Status);
        disk.Fill(cluster[1], leftBytes: 0);
        await PutUntilAsync(cluster, acknowledged, HttpStatusCode.InsufficientStorage);

        await cluster[1].SignalChildAsync("KILL");
        await Waiting.UntilAsync(async () => await StatusAsync(cluster, "get?consistency=eventual&key=k7") == HttpStatusCode.OK);
        Assert.Equal(HttpStatusCode.OK, await StatusAsync(cluster, "healthz"));

        disk.FreeUpSpace(cluster[1]);
        await cluster.LeaderAsync();
        await PutUntilAsync(cluster, acknowledged, HttpStatusCode.OK);
        foreach (int key in acknowledged) Assert.Equal(HttpStatusCode.OK, await StatusAsync(cluster, $"get?key=k{key}"));
    }

    [SmallDiskFact]
    [Trait("Size", "Long")]
    public async Task A_log_leaves_space_for_the_next_snapshot_however_fast_it_grows()
    {
        using RealCluster cluster = new(nodes: 1);
        SmallDisk disk = new(cluster.MakeDataOf(1), megabytes: 96);
        cluster.Start(1, disk.Around());
        await cluster.LeaderAsync();

        // Writes twice as much as the disk holds, over a state of a few megabytes. Any rejection is immediate, and the node frees space by itself.
        using StringContent body = new($$"""{"key":"k","value":"{{new string('v', 900_000)}}"}""", Encoding.UTF8);
        DateTime deadline = DateTime.UtcNow + (2 * RealCluster.WaitLimit);
        for (int written = 0; written < 220;)
        {
            Assert.True(DateTime.UtcNow < deadline, $"{written} writes, and then the disk stays full: {cluster.LogOf(1)}");
            using HttpResponseMessage response = await _http.PostAsync(new Uri($"http://{cluster.Addresses[0]}/put"), body);
            Assert.Contains(response.StatusCode, (HttpStatusCode[])[HttpStatusCode.OK, HttpStatusCode.InsufficientStorage]);
            if (response.StatusCode == HttpStatusCode.OK) written++;
            else await Task.Delay(50);
        }

        Assert.DoesNotContain("Not enough disk space for a snapshot", cluster.LogOf(1), StringComparison.Ordinal);
    }

    [SmallDiskFact]
    [Trait("Size", "Long")]
    public async Task A_follower_without_space_for_the_leaders_snapshot_reports_it_and_installs_it_once_there_is_space()
    {
        using RealCluster cluster = new(RealCluster.DefaultTimeouts + Snapshots);
        SmallDisk disk = new(cluster.MakeDataOf(3), megabytes: 64);
        cluster.Start(1);
        cluster.Start(2);
        cluster.Start(3, disk.Around(runsTwice: true));
        await cluster.LeaderAsync();

        // Node 3 is paused while the others write more than they keep in their logs. After its restart there is space for its log, but not for a
        // snapshot of at least 2.5 MB. The restart is needed, because on a surviving connection it would be sent up to 16 MB of log, whatever the
        // leader has dropped meanwhile.
        await cluster[3].SignalChildAsync("STOP");
        await cluster.LeaderAsync(other: 3);
        List<int> acknowledged = [];
        for (int i = 0; i < 300; i++) Assert.Equal(HttpStatusCode.OK, (await PutAsync(cluster, i, acknowledged)).Status);
        await cluster.UntilDroppedAsync([1, 2], index: 1);
        long dropped = Math.Min(await NumberAsync(cluster, 1, "first_index"), await NumberAsync(cluster, 2, "first_index")) - 1;
        disk.Fill(cluster[3], leftBytes: ReserveBytes + (1 << 20));
        await cluster[3].SignalChildAsync("KILL");
        await Waiting.UntilAsync(() => Task.FromResult(cluster.HasLogged(3, "Not enough disk space for the leader's snapshot")));

        // Node 3 has not installed the leader's snapshot. It may have written a small one of its own, which is how a node frees space on a full disk.
        Assert.InRange(await NumberAsync(cluster, 3, "snapshot_index"), 0, dropped - 1);
        string output = "";
        await Waiting.UntilAsync(
            async () =>
            {
                using HttpResponseMessage readiness = await _http.GetAsync(new Uri($"http://{cluster.Addresses[2]}/readyz"));
                output = await readiness.Content.ReadAsStringAsync();
                return readiness.StatusCode == HttpStatusCode.ServiceUnavailable
                    && (output.Contains("Free up space", StringComparison.Ordinal) || output.Contains("Enlarge the volume", StringComparison.Ordinal));
            },
            () => output);
        Assert.Equal(HttpStatusCode.OK, (await PutAsync(cluster, 1, acknowledged)).Status);

        disk.FreeUpSpace(cluster[3]);
        await Waiting.UntilAsync(async () => await NumberAsync(cluster, 3, "snapshot_index") >= dropped);
        foreach (int key in acknowledged.Distinct())
        {
            Uri get = new($"http://{cluster.Addresses[2]}/get?consistency=linearizable&key=k{key}");
            Assert.Equal(HttpStatusCode.OK, (await _http.GetAsync(get)).StatusCode);
        }
    }

    private async Task<(HttpStatusCode Status, string Body)> PutAsync(RealCluster cluster, int key, List<int> acknowledged)
    {
        using StringContent body = new($$"""{"key":"k{{key}}","value":"{{new string('v', ValueBytes)}}"}""", Encoding.UTF8);
        using HttpResponseMessage response = await _http.PostAsync(new Uri($"http://{cluster.Addresses[0]}/put"), body);
        if (response.StatusCode == HttpStatusCode.OK) acknowledged.Add(key);
        return (response.StatusCode, await response.Content.ReadAsStringAsync());
    }

    /// <summary>Writes until a put gets the wanted status. Only 507 and, for the write that fills the disk, 504 are allowed as errors.</summary>
    private async Task<(HttpStatusCode Status, string Body)> PutUntilAsync(RealCluster cluster, List<int> acknowledged, HttpStatusCode wanted)
    {
        DateTime deadline = DateTime.UtcNow + RealCluster.WaitLimit;
        for (int key = 1000; DateTime.UtcNow < deadline; key++)
        {
            (HttpStatusCode Status, string Body) response = await PutAsync(cluster, key, acknowledged);
            Assert.Contains(response.Status, (HttpStatusCode[])[HttpStatusCode.OK, HttpStatusCode.InsufficientStorage, HttpStatusCode.GatewayTimeout]);
            if (response.Status == wanted) return response;
            if (wanted == HttpStatusCode.OK) await Task.Delay(50);
        }

        throw new TimeoutException($"no write was answered {wanted}");
    }

    /// <summary>Returns the status of a GET, or 503 if no process is listening.</summary>
    private async Task<HttpStatusCode> StatusAsync(RealCluster cluster, string path)
    {
        try
        {
            using HttpResponseMessage response = await _http.GetAsync(new Uri($"http://{cluster.Addresses[0]}/{path}"));
            return response.StatusCode;
        }
        catch (HttpRequestException)
        {
            return HttpStatusCode.ServiceUnavailable;
        }
    }

    private async Task<long> NumberAsync(RealCluster cluster, int node, string name)
    {
        using JsonDocument response = JsonDocument.Parse(await _http.GetStringAsync(new Uri($"http://{cluster.Addresses[node - 1]}/cluster")));
        return response.RootElement.GetProperty(name).GetInt64();
    }
}
