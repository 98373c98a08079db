using System.Collections.Concurrent;
using System.Security.Cryptography;
using DEngine.Protocol.Identity;
using DEngine.Server.Tests.CommandLine;
using DEngine.Server.Tests.Processes;

namespace DEngine.Server.Tests.Releases;

/// <summary>The steps of docs/operating/upgrading.md, in a cluster that mixes the last release with the current binary.</summary>
public sealed class RollingUpdateTests
{
    private const string Password = "a password";

    private static readonly string Newest = $"{FeatureLevel.Newest}", InstallAdvice = $"Install DEngine {Newest}";

    [ReleasedFact]
    public async Task A_cluster_is_updated_under_writes_and_keeps_its_users_leases_locks_watches_and_history()
    {
        using var cluster = new MixedCluster("[auth]\ntoken_ttl_secs = 3600");
        for (int node = 1; node <= 3; node++) cluster.StartReleased(node);
        await cluster.Nodes.PutAsync("secret", "s");
        await using (DEngineClient anyone = cluster.Connect()) await RequireAuthenticationAsync(anyone.Auth);
        await cluster.LogInAsync("root", Password);

        await using DEngineClient root = cluster.Connect(user: "root", password: Password), worker = cluster.Connect(user: "worker", password: Password);
        long old = await worker.PutAsync("jobs/past", "old");
        LeaseInfo lease = await worker.GrantLeaseAsync(TimeSpan.FromHours(1));
        await worker.PutAsync("jobs/past", "leased", new PutOptions { Lease = lease.Id });
        await using KeyLock held = await worker.LockAsync("jobs/lock", new KeyLockOptions { TimeToLive = TimeSpan.FromSeconds(30) });
        using var end = new CancellationTokenSource();
        var watched = new ConcurrentQueue<KeyValueEntry>();
        Task watching = WatchAsync(root, old, watched, end.Token);

        await cluster.UnderWritesAsync(async () =>
        {
            await UpdateAndGoBackAsync(cluster);

            // A leader on the current binary writes these entries, and the released node applies them.
            await root.Auth.AddUserAsync("late", Password);
            await root.Auth.GrantRoleAsync("late", "jobs");
            await AssertKeyExpiresAsync(worker, "jobs/mixed");
            await AssertEveryNodeKnowsAsync();

            await UpgradeForGoodAsync(cluster);
        });

        await AssertEveryNodeKnowsAsync();
        Assert.False(held.Lost.IsCancellationRequested);
        Assert.Null(await root.TryLockAsync("jobs/lock"));
        Assert.True(await worker.RevokeLeaseAsync(lease.Id));
        Assert.Null(await worker.GetAsync("jobs/past"));
        await AssertKeyExpiresAsync(worker, "jobs/upgraded");

        // The writer puts each key once, so the watch must have given exactly what the store holds.
        KeyValueEntry[] written = await root.ScanAllAsync(KeyRange.Prefix(MixedCluster.Prefix)).OrderBy(entry => entry.Revision).ToArrayAsync();
        await RealCluster.UntilAsync(() => Task.FromResult(watching.IsCompleted || watched.Count >= written.Length));
        await end.CancelAsync();
        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => watching);
        Assert.Equal(written.Select(entry => (entry.KeyText, entry.Revision)), watched.Select(entry => (entry.KeyText, entry.Revision)));

        async Task AssertEveryNodeKnowsAsync()
        {
            for (int node = 1; node <= 3; node++)
            {
                await using DEngineClient late = cluster.Connect(node, "late", Password), anonymous = cluster.Connect(node);
                Assert.Equal("old", (await late.GetAtAsync("jobs/past", old))?.ValueText);
                Assert.Equal(lease.Id, (await late.GetAsync("jobs/past"))?.Lease);
                await Assert.ThrowsAsync<PermissionDeniedException>(() => late.GetAsync("secret").AsTask());
                await Assert.ThrowsAsync<UnauthenticatedException>(() => anonymous.PutAsync("jobs/past", "strange").AsTask());
            }
        }
    }

    [ReleasedFact]
    public async Task The_released_binary_neither_restores_a_backup_of_a_new_cluster_nor_joins_it()
    {
        using var cluster = new MixedCluster();
        RealCluster nodes = cluster.Nodes;
        for (int node = 1; node <= 3; node++) nodes.Start(node);
        await nodes.PutAsync("first", "1");
        string backup = nodes.DataOf(1) + ".backup";
        await cluster.RunAsync("snapshot", "save", backup);
        using RealNode restore = RealNode.Run(LastRelease.Server, "snapshot", "restore", backup, "--data-dir", nodes.DataOf(9));
        await restore.UntilOutputContainsAsync(InstallAdvice);
        Assert.NotEqual(0, await restore.WaitForExitAsync());

        await cluster.StopAsync(3);
        Directory.Delete(nodes.DataOf(3), recursive: true);
        cluster.StartReleased(3);
        string rejection = "";
        await Waiting.UntilAsync(
            async () => (rejection = (await nodes.Run("replace", "3")).Error).Contains(InstallAdvice, StringComparison.Ordinal),
            () => string.Join(Environment.NewLine, rejection, nodes[1].Output, nodes[2].Output, nodes[3].Output));
        await nodes.PutAsync("second", "2");
        await cluster.StopAsync(3);
        nodes.Start(3);
        await cluster.RunAsync("replace", "3");
        await cluster.UntilReadyAsync(3);
    }

    [ReleasedFact]
    public async Task The_released_binary_restores_a_backup_of_an_updated_node_until_the_upgrade()
    {
        using RealCluster source = new(nodes: 1), restored = new(nodes: 1);
        string program = LastRelease.Server, backup = source.DataOf(1) + ".backup";
        source.StartOther(1, program);
        await source.PutAsync("first", "1");
        Assert.Equal(0, await source[1].TerminateAsync());
        source.Start(1);
        await source.PutAsync("second", "2");
        Assert.Equal(0, (await source.Run("snapshot", "save", backup)).ExitCode);

        using RealNode restore = RealNode.Run(program, "snapshot", "restore", backup, "--data-dir", restored.DataOf(1));
        Assert.Equal(0, await restore.WaitForExitAsync());
        restored.StartOther(1, program);
        Assert.Equal("2", (await restored.Run("get", "second")).Out.Trim());
    }

    /// <summary>
    /// Updates all nodes, and rolls node 3 back to the release. Then the release and the current binary each lead once. Finally checks that
    /// <c>upgrade</c> leaves the feature level as it is while node 3 runs the release.
    /// </summary>
    private static async Task UpdateAndGoBackAsync(MixedCluster cluster)
    {
        for (int node = 1; node <= 3; node++) await cluster.RestartAsync(node, isReleased: false);
        await cluster.RestartAsync(3, isReleased: true);
        await cluster.RunAsync("transfer", "3");
        await cluster.RestartAsync(2, isReleased: false);
        await cluster.RunAsync("transfer", "1");
        Session response = await cluster.UntilPrintsAsync($"feature level {LastRelease.Level}", "upgrade");
        Assert.Equal(1, response.ExitCode);
        Assert.Contains("node 3 runs an older version", response.Error, StringComparison.Ordinal);
        await RealCluster.UntilAsync(
            () => Task.FromResult(cluster.Nodes.HasLogged(1, "node 3 runs a release") || cluster.Nodes.HasLogged(2, "node 3 runs a release")));
    }

    /// <summary>Updates node 3 again and upgrades. The release then rejects that node's directory, and leaves it unchanged.</summary>
    private static async Task UpgradeForGoodAsync(MixedCluster cluster)
    {
        await cluster.RestartAsync(3, isReleased: false);
        Assert.Equal(LastRelease.Level, await cluster.LevelAtAsync(3));
        Assert.Contains($"feature level {Newest}", await cluster.RunAsync("upgrade"), StringComparison.Ordinal);

        // The upgrade ends the tokens that were signed with the password hash alone.
        await cluster.LogInAsync("root", Password);
        await RealCluster.UntilAsync(async () => await cluster.LevelAtAsync(3) == Newest);

        await cluster.StopAsync(3);
        string[] data = HashDataFiles(cluster.Nodes.DataOf(3));
        cluster.StartReleased(3);
        await cluster.Nodes[3].UntilOutputContainsAsync(InstallAdvice);
        Assert.NotEqual(0, await cluster.Nodes[3].WaitForExitAsync());
        Assert.Equal(data, HashDataFiles(cluster.Nodes.DataOf(3)));
        await cluster.UntilWrittenAsync();
        cluster.Nodes.Start(3);
        await cluster.UntilReadyAsync(3);
        await cluster.UntilWrittenAsync();
    }

    private static async Task RequireAuthenticationAsync(StoreAuth auth)
    {
        await auth.AddUserAsync("root", Password);
        await auth.GrantRoleAsync("root", "root");
        await auth.AddRoleAsync("jobs");
        await auth.GrantPermissionAsync("jobs", KeyRange.Prefix("jobs/"), KeyAccess.ReadWrite);
        await auth.AddUserAsync("worker", Password);
        await auth.GrantRoleAsync("worker", "jobs");
        await auth.EnableAsync();
    }

    private static async Task WatchAsync(DEngineClient store, long from, ConcurrentQueue<KeyValueEntry> watched, CancellationToken cancellationToken)
    {
        await foreach (WatchBatch batch in store.WatchAsync(KeyRange.Prefix(MixedCluster.Prefix), new() { FromRevision = from }, cancellationToken))
        {
            foreach (KeyEvent change in batch.Events) watched.Enqueue(change.Entry);
        }
    }

    private static async Task AssertKeyExpiresAsync(DEngineClient store, string key)
    {
        long put = await store.PutAsync(key, "x", TimeSpan.FromMilliseconds(200));
        await RealCluster.UntilAsync(async () => await store.GetAsync(key) is null);
        Assert.Equal("x", (await store.GetAtAsync(key, put))?.ValueText);
    }

    /// <summary>
    /// Hashes the log, vote and snapshots. Other files are left out, because before it reads these, a starting node takes the lock, counts the
    /// startup in the file "identity", and deletes a snapshot that a shutdown left unfinished.
    /// </summary>
    private static string[] HashDataFiles(string directory) =>
    [
        .. Directory.GetFiles(directory).Where(path => Path.GetFileName(path) is not ("identity" or "LOCK" or "snapshot-new")).Order(StringComparer.Ordinal)
            .Select(path => $"{Path.GetFileName(path)} {Convert.ToHexString(SHA256.HashData(File.ReadAllBytes(path)))}"),
    ];
}
