using System.Net;
using DEngine.Server.Tests.CommandLine;

namespace DEngine.Server.Tests.Processes;

/// <summary>
/// A node restarts on the wrong directory: another node's, one of another lineage (a different cluster history, such as the one before a
/// restore), or a stale copy of its own. It harms no other node, and reports the problem and the command to run. That command repairs it
/// (docs/operating/recovery.md).
/// </summary>
[Trait("Size", "Long")]
public sealed class ForeignDirectoryTests : IDisposable
{
    private const string Compacting = RealCluster.Quick + """

        [raft.snapshot]
        max_log_entries_before_snapshot = 20
        retained_log_entries = 0
        """;

    private readonly DirectoryInfo _directory = Directory.CreateTempSubdirectory("dengine-foreign-");

    private string Backup => Path.Combine(_directory.FullName, "cluster.snap");

    public void Dispose() => _directory.Delete(recursive: true);

    [Fact]
    public async Task A_copy_of_another_members_directory_elects_nobody_and_no_write_is_lost()
    {
        using var cluster = await StartedAsync(RealCluster.Quick);
        await LeadAsync(cluster, 1);
        await cluster.PutAsync("x", "first");
        Assert.Equal(0, await cluster[2].TerminateAsync());
        await cluster.PutAsync("x", "precious");
        await Task.WhenAll(cluster[1].TerminateAsync(), cluster[3].TerminateAsync());
        Directory.Delete(cluster.DataOf(3), recursive: true);
        DirectoryTests.CopyDirectory(cluster.DataOf(2), cluster.DataOf(3));
        cluster.Start(2);
        cluster.Start(3);
        Assert.Equal(2, await cluster[3].WaitForExitAsync());
        Assert.Contains("belongs to node 2 of cluster", cluster[3].Output, StringComparison.Ordinal);

        // With an empty directory, node 3 is not the voter that acknowledged the second write.
        await ResetAsync(cluster, 3);
        await NoLeaderAsync(cluster, 2, 3);
        cluster.Start(1);
        await cluster.LeaderAsync();
        await Waiting.UntilAsync(() => cluster.HasLogged(3, "does not match the one recorded in the cluster membership"));
        Assert.Equal("precious", await GetAsync(cluster, "x"));
        await ReplaceAsync(cluster, 3);
        Assert.Equal(0, await cluster[2].TerminateAsync());
        await cluster.PutAsync("x", "with the third");
    }

    /// <summary>Machines are cloned for a test, and the configuration still names the originals.</summary>
    [Fact]
    public async Task Copies_of_running_directories_that_are_started_elsewhere_do_not_stop_any_node()
    {
        using var cluster = await StartedAsync(RealCluster.Quick);
        await cluster.PutAsync("x", "1");
        int[] nodes = [1, 2, 3];
        int[] ports = FreePorts.Take(nodes.Length);
        List<RealNode> copies = [];
        foreach (int node in nodes)
        {
            string copy = Path.Combine(_directory.FullName, $"{node}");
            DirectoryTests.CopyDirectory(cluster.DataOf(node), copy);
            copies.Add(RealNode.Override(
                cluster.Configure(node),
                [$"cluster.listen_address=127.0.0.1:{ports[node - 1]}", $"cluster.db_root_dir={_directory.FullName}", $"cluster.log_dir={copy}-log"]));
        }

        try
        {
            foreach (int node in nodes) await Waiting.UntilAsync(() => cluster.HasLogged(node, "Two processes claim to be node"));
            for (int i = 0; i < 20; i++)
            {
                await cluster.PutAsync("x", $"with copies, {i}");
                await Task.Delay(100);
            }
        }
        finally
        {
            foreach (RealNode copy in copies)
            {
                await copy.KillAsync();
                copy.Dispose();
            }
        }

        foreach (int node in nodes) Assert.False(cluster.HasLogged(node, "outdated") || cluster.HasLogged(node, "older image"));
        foreach (int node in nodes)
        {
            Assert.Equal(0, await cluster[node].TerminateAsync());
            cluster.Start(node);
            await cluster.LeaderAsync();
        }

        Assert.Equal("with copies, 19", await GetAsync(cluster, "x"));
    }

    [Fact]
    public async Task Two_nodes_on_each_others_directories_fail_to_start()
    {
        using var cluster = await StartedAsync(RealCluster.Quick);
        await cluster.PutAsync("x", "1");
        await Task.WhenAll(cluster[2].KillAsync(), cluster[3].KillAsync());
        Exchange(cluster, 2, 3);
        foreach (int node in (int[])[2, 3]) cluster.Start(node);
        foreach (int node in (int[])[2, 3])
        {
            Assert.Equal(2, await cluster[node].WaitForExitAsync());
            Assert.Contains($"belongs to node {5 - node} of cluster", cluster[node].Output, StringComparison.Ordinal);
        }

        Exchange(cluster, 2, 3);
        foreach (int node in (int[])[2, 3]) cluster.Start(node);
        await cluster.LeaderAsync();
        Assert.Equal("1", await GetAsync(cluster, "x"));
    }

    [Fact]
    public async Task A_node_from_before_a_restore_does_not_stop_the_leader_and_serves_nothing_of_the_old_lineage()
    {
        using var cluster = await StartedAsync(Compacting);
        await cluster.PutAsync("x", "backup");
        Assert.Equal(0, (await cluster.Run("snapshot", "save", Backup)).ExitCode);
        for (int i = 0; i < 60; i++) await cluster.PutAsync("x", $"old{i}");
        await Waiting.UntilAsync(() => Directory.EnumerateFiles(cluster.DataOf(3), "*.snap").Any());
        for (int node = 1; node <= 3; node++) Assert.Equal(0, await cluster[node].TerminateAsync());
        string aside = cluster.DataOf(3) + "-old";
        Directory.Move(cluster.DataOf(3), aside);
        for (int node = 1; node <= 3; node++) await RestoreAsync(cluster, node);
        for (int node = 1; node <= 3; node++) cluster.Start(node);
        await LeadAsync(cluster, 1);
        await cluster.PutAsync("x", "new");
        await cluster[3].KillAsync();
        Directory.Delete(cluster.DataOf(3), recursive: true);
        Directory.Move(aside, cluster.DataOf(3));
        cluster.Start(3);
        await Waiting.UntilAsync(() => cluster.HasLogged(3, "a different cluster history") && cluster.HasLogged(1, "a different cluster history"));
        await DoesNotServeAsync(cluster, 3);

        Session rejected = await cluster.Run("replace", "3");
        Assert.Equal(1, rejected.ExitCode);
        Assert.Contains("a different cluster history", rejected.Error, StringComparison.Ordinal);
        await cluster.PutAsync("x", "newer");
        Assert.False(cluster[1].HasExited || cluster[2].HasExited || cluster[3].HasExited);

        Assert.Equal(0, await cluster[3].TerminateAsync());
        await ResetAsync(cluster, 3);
        await ReplaceAsync(cluster, 3);
        Assert.Equal("newer", await ReadAtAsync(cluster, 3));
    }

    [Fact]
    public async Task A_single_node_restored_from_another_clusters_backup_cannot_be_replaced_until_it_is_reset()
    {
        using (var other = new RealCluster(RealCluster.Quick, nodes: 1))
        {
            other.Start(1);
            for (int i = 0; i < 30; i++) await other.PutAsync("x", $"foreign{i}");
            Assert.Equal(0, (await other.Run("snapshot", "save", Backup)).ExitCode);
        }

        using var cluster = await StartedAsync(RealCluster.Quick);
        for (int i = 0; i < 50; i++) await cluster.PutAsync("x", $"own{i}");
        int restored = await FollowerAsync(cluster);
        await cluster[restored].KillAsync();
        Directory.Delete(cluster.DataOf(restored), recursive: true);
        await RestoreAsync(cluster, restored);
        cluster.Start(restored);
        await Waiting.UntilAsync(() => cluster.HasLogged(restored, "a different cluster history"));
        Assert.Equal(1, (await cluster.Run("replace", $"{restored}")).ExitCode);
        await DoesNotServeAsync(cluster, restored);
        await cluster.PutAsync("x", "own");

        Assert.Equal(0, await cluster[restored].TerminateAsync());
        await ResetAsync(cluster, restored);
        await ReplaceAsync(cluster, restored);
        Assert.Equal("own", await ReadAtAsync(cluster, restored));
    }

    [Fact]
    public async Task A_node_on_a_stale_copy_of_its_directory_keeps_running_and_logs_what_to_do()
    {
        using var cluster = await StartedAsync(RealCluster.Quick);
        await cluster.PutAsync("x", "0");
        int node = await FollowerAsync(cluster);
        string image = cluster.DataOf(node) + "-image";
        Assert.Equal(0, await cluster[node].TerminateAsync());
        DirectoryTests.CopyDirectory(cluster.DataOf(node), image);
        cluster.Start(node);
        for (int i = 1; i <= 30; i++) await cluster.PutAsync("x", $"{i}");
        Assert.Equal("30", await ReadAtAsync(cluster, node));
        await cluster[node].KillAsync();
        Directory.Delete(cluster.DataOf(node), recursive: true);
        Directory.Move(image, cluster.DataOf(node));
        cluster.Start(node);
        await Waiting.UntilAsync(() => cluster.HasLogged(node, "data directory is an outdated copy") || cluster[node].HasExited);
        Assert.False(cluster[node].HasExited, cluster[node].Output);
        Assert.Contains($"dengine replace {node}", cluster.LogOf(node), StringComparison.Ordinal);
        await DoesNotServeAsync(cluster, node);

        // The node has lost entries that it acknowledged, so it must not form a majority with the leader.
        int leader = await cluster.LeaderAsync(), third = 6 - leader - node;
        await cluster[third].SignalAsync("STOP");
        Assert.NotEqual(0, (await Session.Run("put", "y", "1", "--endpoints", cluster.Addresses[leader - 1], "--timeout", "2")).ExitCode);
        await cluster[third].SignalAsync("CONT");
        await cluster.PutAsync("y", "2");

        Session rejected = await cluster.Run("replace", $"{node}");
        Assert.Equal(1, rejected.ExitCode);
        Assert.Contains("an older image", rejected.Error, StringComparison.Ordinal);
        Assert.Equal(0, await cluster[node].TerminateAsync());
        await ResetAsync(cluster, node);
        await ReplaceAsync(cluster, node);
        Assert.Equal("30", await ReadAtAsync(cluster, node));
    }

    [Fact]
    public async Task Two_restored_nodes_and_an_old_one_log_why_there_is_no_leader()
    {
        using var cluster = await StartedAsync(RealCluster.Quick);
        await cluster.PutAsync("x", "backup");
        Assert.Equal(0, (await cluster.Run("snapshot", "save", Backup)).ExitCode);
        await cluster.PutAsync("x", "later");
        for (int node = 1; node <= 3; node++) Assert.Equal(0, await cluster[node].TerminateAsync());
        foreach (int node in (int[])[1, 2])
        {
            Directory.Delete(cluster.DataOf(node), recursive: true);
            await RestoreAsync(cluster, node);
        }

        for (int node = 1; node <= 3; node++) cluster.Start(node);
        await Waiting.UntilAsync(() => Enumerable.Range(1, 3).All(node => cluster.HasLogged(node, "a different cluster history")));
        await NoLeaderAsync(cluster, 1, 2, 3);

        Assert.Equal(0, await cluster[3].TerminateAsync());
        Directory.Delete(cluster.DataOf(3), recursive: true);
        await RestoreAsync(cluster, 3);
        cluster.Start(3);
        await cluster.LeaderAsync();
        Assert.Equal("backup", await GetAsync(cluster, "x"));
    }

    /// <summary>With a new disk and a configuration that lists only itself, the node forms its own cluster. Then the file is corrected.</summary>
    [Fact]
    public async Task A_node_that_has_formed_its_own_cluster_serves_nothing_once_it_meets_the_cluster_of_the_others()
    {
        using var cluster = await StartedAsync(RealCluster.Quick);
        await cluster.PutAsync("x", "theirs");

        // A leader that reached the node first would keep it from forming a cluster.
        for (int node = 1; node <= 3; node++) Assert.Equal(0, await cluster[node].TerminateAsync());
        Directory.Delete(cluster.DataOf(1), recursive: true);
        string only = $$"""cluster.initial_cluster=[{ id = 1, address = "{{cluster.Addresses[0]}}" }]""";
        using (RealNode alone = RealNode.Override(cluster.Configure(1), [only]))
        {
            Session put =
                await Session.Run("put", "x", "own", "--endpoints", cluster.Addresses[0], "--wait", "--timeout", $"{RealCluster.WaitLimit.TotalSeconds}");
            Assert.Equal((0, ""), (put.ExitCode, put.Error));
            Assert.Equal(0, await alone.TerminateAsync());
        }

        for (int node = 1; node <= 3; node++) cluster.Start(node);
        const string reason = "has formed a cluster of its own";
        await Waiting.UntilAsync(() => cluster.HasLogged(1, "has formed its own cluster"));
        using var http = new HttpClient { BaseAddress = new Uri($"http://{cluster.Addresses[0]}") };
        await RealCluster.UntilAsync(async () =>
        {
            using HttpResponseMessage ready = await http.GetAsync("/readyz");
            return (await ready.Content.ReadAsStringAsync()).Contains(reason, StringComparison.Ordinal);
        });
        using var body = new StringContent("""{"key":"x","value":"lost"}""");
        foreach (HttpResponseMessage response in (HttpResponseMessage[])[
            await http.GetAsync("/readyz"), await http.GetAsync("/replica"), await http.PostAsync("/put", body), await http.GetAsync("/get?key=x"),
            await http.GetAsync("/get?key=x&consistency=lease")])
        {
            using (response)
            {
                Assert.Equal(HttpStatusCode.ServiceUnavailable, response.StatusCode);
                string text = await response.Content.ReadAsStringAsync();
                Assert.Contains(reason, text, StringComparison.Ordinal);
                Assert.Contains("dengine replace 1", text, StringComparison.Ordinal);
            }
        }

        Assert.Contains("(other_cluster)", (await Session.Run("cluster", "--endpoints", cluster.Addresses[0])).Out, StringComparison.Ordinal);
        Assert.Equal("theirs", await GetAsync(cluster, "x"));
        Assert.Equal(0, await cluster[1].TerminateAsync());
        await ResetAsync(cluster, 1);
        await ReplaceAsync(cluster, 1);
        Assert.Equal("theirs", await ReadAtAsync(cluster, 1));
    }

    [Fact]
    public async Task Nodes_in_initial_cluster_that_are_not_members_are_logged_at_startup()
    {
        using RealCluster cluster = new(RealCluster.Quick, nodes: 2);
        string only = $$"""cluster.initial_cluster=[{ id = 1, address = "{{cluster.Addresses[0]}}" }]""";
        using (RealNode alone = RealNode.Override(cluster.Configure(1), [only]))
        {
            await cluster.PutAsync("x", "1");
            Assert.Equal(0, await alone.TerminateAsync());
        }

        cluster.Start(1);
        await cluster.LeaderAsync();
        await cluster.UntilLoggedAsync(1, "initial_cluster lists nodes that are not members: 2.");
    }

    private static async Task<RealCluster> StartedAsync(string settings)
    {
        var cluster = new RealCluster(settings);
        for (int node = 1; node <= 3; node++) cluster.Start(node);
        await cluster.LeaderAsync();
        return cluster;
    }

    private static async Task LeadAsync(RealCluster cluster, int node)
    {
        while (await cluster.LeaderAsync() != node) await cluster.Run("transfer", $"{node}");
    }

    private static async Task<int> FollowerAsync(RealCluster cluster) => 1 + (await cluster.LeaderAsync() % 3);

    private static async Task<string> GetAsync(RealCluster cluster, string key) => (await cluster.Run("get", key)).Out.Trim();

    /// <summary>A linearizable read of x at one node, which may have to start and to catch up first.</summary>
    private static async Task<string> ReadAtAsync(RealCluster cluster, int node)
    {
        Session read =
            await Session.Run("get", "x", "--endpoints", cluster.Addresses[node - 1], "--wait", "--timeout", $"{RealCluster.WaitLimit.TotalSeconds}");
        Assert.Equal((0, ""), (read.ExitCode, read.Error));
        return read.Out.Trim();
    }

    /// <summary>Asserts that a linearizable read at this node keeps failing, because the node does not count as a member.</summary>
    private static async Task DoesNotServeAsync(RealCluster cluster, int node) =>
        Assert.NotEqual(0, (await Session.Run("get", "x", "--endpoints", cluster.Addresses[node - 1], "--timeout", "3")).ExitCode);

    private static async Task ResetAsync(RealCluster cluster, int node)
    {
        Session reset = await Session.Run("reset", "--config", cluster.Configure(node), "--yes");
        Assert.Equal((0, ""), (reset.ExitCode, reset.Error));
        cluster.Start(node);
    }

    /// <summary>Runs <c>replace</c> immediately. The leader itself waits until it has learned of the new directory.</summary>
    private static async Task ReplaceAsync(RealCluster cluster, int node)
    {
        Session replaced = await cluster.Run("replace", $"{node}");
        Assert.Equal((0, ""), (replaced.ExitCode, replaced.Error));
    }

    private async Task RestoreAsync(RealCluster cluster, int node)
    {
        if (Directory.Exists(cluster.DataOf(node))) Directory.Delete(cluster.DataOf(node), recursive: true);
        Session restored = await Session.Run("snapshot", "restore", Backup, "--data-dir", cluster.DataOf(node));
        Assert.Equal((0, ""), (restored.ExitCode, restored.Error));
    }

    private static void Exchange(RealCluster cluster, int one, int other)
    {
        string aside = cluster.DataOf(one) + "-aside";
        Directory.Move(cluster.DataOf(one), aside);
        Directory.Move(cluster.DataOf(other), cluster.DataOf(one));
        Directory.Move(aside, cluster.DataOf(other));
    }

    /// <summary>Waits for several election timeouts, and asserts that none of the nodes became leader.</summary>
    private static async Task NoLeaderAsync(RealCluster cluster, params int[] nodes)
    {
        await cluster.OutlastElectionsAsync(nodes);
        Assert.All(nodes, node => Assert.DoesNotContain("Became leader", cluster[node].Output, StringComparison.Ordinal));
    }
}
