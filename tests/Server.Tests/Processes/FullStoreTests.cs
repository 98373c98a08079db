using System.Net;
using System.Text.Json;

namespace DEngine.Server.Tests.Processes;

/// <summary>Real nodes on volumes that hold nothing but the store, which their own keys fill.</summary>
public sealed class FullStoreTests : IDisposable
{
    private static readonly string Value = new('v', 100_000);

    private readonly HttpClient _http = new(new SocketsHttpHandler { UseProxy = false }) { Timeout = RealCluster.WaitLimit };

    public void Dispose() => _http.Dispose();

    [SmallDiskFact]
    public async Task A_full_store_stays_ready_raises_the_alarm_and_gets_free_space_from_deletions()
    {
        using RealCluster cluster = await StartAsync(megabytes: 48);
        int count = await FillAsync(cluster);

        await UntilAlarmAsync(cluster, 1);
        await RealCluster.UntilAsync(async () => (await _http.GetAsync(UriOf(cluster, 1, "readyz"))).IsSuccessStatusCode);
        Assert.InRange((await cluster.ViewOfAsync(1)).GetProperty("disk_free_bytes").GetInt64(), 1, 24 << 20);

        await DeleteEverySecondKeyAndWriteAsync(cluster, count);
        await RealCluster.UntilAsync(async () => !await HasAlarmAsync(cluster, 1));
    }

    [SmallDiskFact]
    public async Task A_volume_without_a_limit_takes_writes()
    {
        using RealCluster cluster = await StartAsync(megabytes: 0);
        await PostExpectingSuccessAsync(cluster, "put", new { key = "key", value = Value });
    }

    [SmallDiskFact]
    public async Task A_volume_without_inodes_is_reported_as_full_and_serves_again_when_some_are_free()
    {
        using RealCluster cluster = new(nodes: 1);
        var disk = new SmallDisk(cluster.MakeDataOf(1), megabytes: 900);
        cluster.Start(1, disk.AroundWithInodes(200));
        await cluster.LeaderAsync();
        List<string> taken = disk.TakeInodes(cluster[1]);

        // The write that needs a new segment waits for an inode, so it is not awaited.
        using var impatient = new HttpClient(new SocketsHttpHandler { UseProxy = false }) { Timeout = TimeSpan.FromSeconds(1) };
        string big = new('v', 1_000_000);
        await RealCluster.UntilAsync(async () =>
        {
            _ = await Record.ExceptionAsync(
                async () => (await impatient.PostAsJsonAsync(UriOf(cluster, 1, "put"), new { key = "key", value = big })).Dispose());
            using HttpResponseMessage ready = await _http.GetAsync(UriOf(cluster, 1, "readyz"));
            return (await ready.Content.ReadAsStringAsync()).Contains("inodes", StringComparison.Ordinal);
        });

        taken.ForEach(File.Delete);
        await RealCluster.UntilAsync(async () => (await _http.GetAsync(UriOf(cluster, 1, "readyz"))).IsSuccessStatusCode);
        await PutAsync(cluster, 1);
    }

    [SmallDiskFact]
    public async Task A_lease_is_renewed_and_expires_on_a_full_disk_and_its_keys_free_their_space()
    {
        using RealCluster cluster = await StartAsync(megabytes: 40);
        string lease = (await PostExpectingSuccessAsync(cluster, "lease/grant", new { ttl_secs = 5 })).GetProperty("id").GetString()!;
        using (CancellationTokenSource filled = new())
        {
            Task renewing = RenewAsync(filled.Token);
            await FillAsync(cluster, lease);
            await PostExpectingSuccessAsync(cluster, "lease/keepalive", new { id = lease });
            await filled.CancelAsync();
            await renewing;
        }

        await RealCluster.UntilAsync(async () => await cluster.ViewOfAsync(1) is var view
            && view.GetProperty("store_keys").GetInt64() == 0 && view.GetProperty("disk_free_bytes").GetInt64() > 30 << 20);
        await PostExpectingSuccessAsync(cluster, "put", new { key = "after", value = Value });

        async Task RenewAsync(CancellationToken end)
        {
            for (; !end.IsCancellationRequested; await Task.Delay(200, CancellationToken.None))
                await PostAsync(cluster, 1, "lease/keepalive", new { id = lease });
        }
    }

    [SmallDiskFact]
    public async Task Followers_with_less_space_than_their_leader_stop_growth_before_it_blocks_deletions()
    {
        using RealCluster cluster = new();
        for (int node = 1; node <= 3; node++) cluster.Start(node, new SmallDisk(cluster.MakeDataOf(node), megabytes: node == 1 ? 400 : 40).Around());
        if (await cluster.LeaderAsync() != 1) Assert.Equal(0, (await cluster.Run("transfer", "1")).ExitCode);
        int count = await FillAsync(cluster);

        for (int node = 1; node <= 3; node++) await UntilAlarmAsync(cluster, node);
        await PostExpectingSuccessAsync(cluster, "delete", new { prefix = "k" });
        await PutAsync(cluster, count / 2);
    }

    [SmallDiskFact]
    [Trait("Size", "Long")]
    public async Task A_store_of_keys_without_values_is_emptied_although_its_tombstones_do_not_fit()
    {
        using RealCluster cluster = await StartAsync(megabytes: 64);
        await FillAsync(cluster,
            batch => ("txn", new { success = Enumerable.Range(0, 100).Select(i => new { put = new { key = $"k{batch}/{i}".PadRight(1000), value = "" } }) }));

        await PostExpectingSuccessAsync(cluster, "delete", new { prefix = "k" });
        await RealCluster.UntilAsync(async () => (await cluster.ViewOfAsync(1)).GetProperty("disk_free_bytes").GetInt64() > 50 << 20);
    }

    [Fact]
    public async Task Delete_compact_and_defrag_remove_the_values_from_pages_and_history()
    {
        using RealCluster cluster = await RealCluster.StartAsync(nodes: 1);
        for (int i = 0; i < 400; i++) await PostExpectingSuccessAsync(cluster, "put", new { key = $"k{i}", value = Value });
        await RealCluster.UntilAsync(async () => (await cluster.ViewOfAsync(1)).GetProperty("page_bytes").GetInt64() > 20 << 20);
        long deleted = (await PostExpectingSuccessAsync(cluster, "delete", new { prefix = "k" })).GetProperty("revision").GetInt64();

        // Before the compaction, defrag has nothing to free.
        Assert.Equal(0, (await cluster.Run("defrag")).ExitCode);
        Assert.Equal(0, (await cluster.Run("get", "k7", "--revision", $"{deleted - 1}")).ExitCode);

        await PostExpectingSuccessAsync(cluster, "compact", new { revision = deleted });
        await PostExpectingSuccessAsync(cluster, "v3/maintenance/defragment", new { });
        await RealCluster.UntilAsync(async () => await cluster.ViewOfAsync(1) is var view
            && view.GetProperty("page_bytes").GetInt64() + view.GetProperty("store_history_bytes").GetInt64() < 8 << 20
            && view.GetProperty("store_keys").GetInt64() == 1);
    }

    [Fact]
    public async Task The_quota_raises_the_alarm_while_it_rejects_writes()
    {
        using RealCluster cluster = await RealCluster.StartAsync(nodes: 1, "[store]\nmax_bytes = 450000");
        Assert.False(await HasAlarmAsync(cluster, 1));
        await FillAsync(cluster);
        await RealCluster.UntilAsync(() => HasAlarmAsync(cluster, 1));

        await PostExpectingSuccessAsync(cluster, "delete", new { key = "k0" });
        await RealCluster.UntilAsync(async () => !await HasAlarmAsync(cluster, 1));
    }

    private static async Task<RealCluster> StartAsync(int megabytes)
    {
        RealCluster cluster = new(nodes: 1);
        cluster.Start(1, new SmallDisk(cluster.MakeDataOf(1), megabytes).Around());
        await cluster.LeaderAsync();
        return cluster;
    }

    private static Uri UriOf(RealCluster cluster, int node, string path) => new($"http://{cluster.Addresses[node - 1]}/{path}");

    /// <summary>
    /// Deletes every second key, writes new keys, and checks the remaining ones. No page file becomes completely empty, so only page cleaning can
    /// free the space for the new keys.
    /// </summary>
    private async Task DeleteEverySecondKeyAndWriteAsync(RealCluster cluster, int count)
    {
        for (int i = 0; i < count; i += 2) await PostExpectingSuccessAsync(cluster, "delete", new { key = $"k{i}" });
        await PutAsync(cluster, count / 8);
        for (int i = 1; i < count; i += 2) Assert.Contains(Value, await _http.GetStringAsync(UriOf(cluster, 1, $"get?key=k{i}")), StringComparison.Ordinal);
    }

    /// <summary>Writes new keys, and retries each put while it is rejected.</summary>
    private async Task PutAsync(RealCluster cluster, int count)
    {
        for (int i = 0; i < count; i++)
            await RealCluster.UntilAsync(async () => (await PostAsync(cluster, 1, "put", new { key = $"new{i}", value = Value })).Status == HttpStatusCode.OK);
    }

    /// <summary>Waits for the alarm and keeps writing, because a last snapshot may have freed space for a few more keys.</summary>
    private Task UntilAlarmAsync(RealCluster cluster, int node) => RealCluster.UntilAsync(async () =>
        (await PostAsync(cluster, 1, "put", new { key = $"k-{Guid.NewGuid()}", value = Value })).Status == HttpStatusCode.InsufficientStorage
            && await HasAlarmAsync(cluster, node));

    private Task<int> FillAsync(RealCluster cluster, string? lease = null) =>
        FillAsync(cluster, i => ("put", lease is null ? new { key = $"k{i}", value = Value } : new { key = $"k{i}", value = Value, lease }));

    /// <summary>Writes until one write is rejected twenty times in a row, because the first rejections end when a snapshot frees space.</summary>
    /// <returns>The number of successful writes.</returns>
    private async Task<int> FillAsync(RealCluster cluster, Func<int, (string Path, object Body)> write)
    {
        int count = 0;
        for (int rejections = 0; rejections < 20;)
        {
            (string path, object body) = write(count);
            (HttpStatusCode status, JsonElement response) = await PostAsync(cluster, 1, path, body);
            Assert.True(status is HttpStatusCode.OK or >= HttpStatusCode.TooManyRequests, response.ToString());
            if (status == HttpStatusCode.OK) (count, rejections) = (count + 1, 0);
            if (status == HttpStatusCode.InsufficientStorage) rejections++;
            if (status != HttpStatusCode.OK) await Task.Delay(50);
            Assert.True(count < 1000, "the store has taken more than its volume holds");
        }

        return count;
    }

    private async Task<bool> HasAlarmAsync(RealCluster cluster, int node) =>
        (await PostAsync(cluster, node, "v3/maintenance/alarm", new { action = "GET" })).Answer.ToString().Contains("NOSPACE", StringComparison.Ordinal);

    private async Task<JsonElement> PostExpectingSuccessAsync(RealCluster cluster, string path, object body)
    {
        (HttpStatusCode status, JsonElement response) = await PostAsync(cluster, 1, path, body);
        Assert.True(status == HttpStatusCode.OK, $"{path}: {response}");
        return response;
    }

    private async Task<(HttpStatusCode Status, JsonElement Answer)> PostAsync(RealCluster cluster, int node, string path, object body)
    {
        using HttpResponseMessage response = await _http.PostAsJsonAsync(UriOf(cluster, node, path), body);
        return (response.StatusCode, await response.Content.ReadFromJsonAsync<JsonElement>());
    }
}
