using DEngine.Configuration;

namespace DEngine.Hosting.Tests.Engine;

/// <summary>Tests on real files what survives a process kill, a power loss and corruption (docs/operating/recovery.md).</summary>
public sealed class RecoveryTests
{
    private const int Keys = 200;

    [Fact]
    public async Task Acknowledged_writes_survive_a_process_kill_before_they_are_synced()
    {
        await using EngineCluster cluster = await EngineCluster.StartAsync(1, MemoryFirst);
        long syncs = cluster.Any.Metrics.DiskSyncs;
        await PutAsync(cluster);
        Assert.True(cluster.Any.Metrics.BufferedEntries >= Keys);
        Assert.Equal(syncs, cluster.Any.Metrics.DiskSyncs);

        // Simulate kill -9 by keeping the files as the operating system has them, without a clean stop.
        Dictionary<string, byte[]> killed = FilesOf(cluster, 1);
        await cluster.StopNodeAsync(1);
        PutBack(cluster, 1, killed);
        EmbeddedEngine again = await cluster.StartNodeAsync(1);
        Assert.False(again.Metrics.IsRecovering);
        await again.WaitReadyAsync().WaitAsync(EngineCluster.WaitLimit);
        Assert.Equal(Keys, (await again.Client.ScanAsync("", limit: Keys + 1)).Entries.Count);
    }

    [Fact]
    public async Task A_clean_stop_needs_no_recovery_even_after_a_reboot()
    {
        await using EngineCluster cluster = await EngineCluster.StartAsync(1, MemoryFirst);
        await PutAsync(cluster);
        await cluster.StopNodeAsync(1);
        cluster.MachineRun = 2;
        EmbeddedEngine again = await cluster.StartNodeAsync(1);
        Assert.False(again.Metrics.IsRecovering);
        await again.WaitReadyAsync().WaitAsync(EngineCluster.WaitLimit);
        Assert.Equal(Keys, (await again.Client.ScanAsync("", limit: Keys + 1)).Entries.Count);
    }

    [Fact]
    public async Task A_node_that_lost_its_tail_in_a_power_failure_is_brought_up_to_date_before_it_counts()
    {
        await using EngineCluster cluster = await EngineCluster.StartAsync(3, MemoryFirst);
        await PutAsync(cluster);
        int follower = (int)cluster.Running.First(engine => !engine.IsLeader).NodeId;
        await Waiting.UntilAsync(() => cluster.Engines[follower - 1]!.Metrics is { AppliedIndex: >= Keys, DurableIndex: >= Keys });
        Dictionary<string, byte[]> killed = FilesOf(cluster, follower);
        await cluster.StopNodeAsync(follower);
        Assert.True(CutTail(killed), "the tail was not synced, so it can be lost");
        PutBack(cluster, follower, killed);

        cluster.MachineRun = 2;
        EmbeddedEngine back = await cluster.StartNodeAsync(follower);
        await Waiting.UntilAsync(() => !back.Metrics.IsRecovering && back.Metrics.AppliedIndex >= Keys);
        await cluster.UntilLoggedAsync("before acknowledged entries were flushed to disk");
        await cluster.UntilLoggedAsync("votes and counts toward a quorum again");
        Assert.Equal(0, back.Metrics.LossesAccepted);
        Assert.Equal(Keys, (await back.Client.ScanAsync("", limit: Keys + 1)).Entries.Count);
    }

    /// <summary>All three lose power together. No node leads until all have reported, and then the possible loss is recorded.</summary>
    [Fact]
    public async Task A_majority_that_lost_power_waits_for_every_member_and_reports_a_possible_loss()
    {
        await using EngineCluster cluster = await EngineCluster.StartAsync(3, MemoryFirst);
        await PutAsync(cluster);
        Dictionary<string, byte[]>[] killed = [.. Enumerable.Range(1, 3).Select(node => FilesOf(cluster, node))];
        for (int node = 1; node <= 3; node++) await cluster.StopNodeAsync(node);
        for (int node = 1; node <= 3; node++) PutBack(cluster, node, killed[node - 1]);

        cluster.MachineRun = 2;
        EmbeddedEngine first = await cluster.StartNodeAsync(1);
        EmbeddedEngine second = await cluster.StartNodeAsync(2);
        await Waiting.UntilAsync(
            () => cluster.Loggers.LinesOf("DEngine.Engine").Any(line => line.Contains("a majority of the voters have lost entries", StringComparison.Ordinal)));
        Assert.True(first.Leader is null && second.Leader is null);
        Assert.Equal("unsynced_lost", (await first.GetStatusAsync()).Recovering);

        // The request fails immediately, without waiting for its timeout.
        await Waiting.UntilAsync(() => first.Metrics.IsMajorityLost);
        NotReadyException rejected =
            await Assert.ThrowsAsync<NotReadyException>(() => first.Client.GetAsync("key000").AsTask().WaitAsync(TimeSpan.FromSeconds(10)));
        Assert.Contains("Start every node that is down", rejected.Message, StringComparison.Ordinal);
        Assert.Equal(rejected.Message, (await first.GetReadinessAsync()).Reason);

        EmbeddedEngine third = await cluster.StartNodeAsync(3);
        await third.WaitReadyAsync().WaitAsync(EngineCluster.WaitLimit);
        await Waiting.UntilAsync(() => cluster.Running.All(engine => !engine.Metrics.IsRecovering));
        Assert.Contains(cluster.Running, engine => engine.Metrics.LossesAccepted > 0);
        Assert.Equal(Keys, (await third.Client.ScanAsync("", limit: Keys + 1)).Entries.Count);
    }

    [Fact]
    public async Task An_operator_can_accept_the_loss_so_that_the_remaining_nodes_continue()
    {
        await using EngineCluster cluster = await EngineCluster.StartAsync(3, MemoryFirst);
        await PutAsync(cluster);
        Dictionary<string, byte[]>[] killed = [.. Enumerable.Range(1, 3).Select(node => FilesOf(cluster, node))];
        for (int node = 1; node <= 3; node++) await cluster.StopNodeAsync(node);
        for (int node = 1; node <= 2; node++) PutBack(cluster, node, killed[node - 1]);
        cluster.MachineRun = 2;
        for (int node = 1; node <= 2; node++) await cluster.StartNodeAsync(node);
        await Waiting.UntilAsync(() => cluster.Loggers.LinesOf("DEngine.Engine").Any(line => line.Contains("dengine accept-loss", StringComparison.Ordinal)));
        await Waiting.UntilAsync(() => cluster.Running.All(engine => engine.Metrics.IsMajorityLost));
        foreach (EmbeddedEngine engine in cluster.Running) await engine.AcceptLossAsync([3]);
        await cluster.Any.WaitReadyAsync().WaitAsync(EngineCluster.WaitLimit);
        await Waiting.UntilAsync(() => cluster.Running.All(engine => !engine.Metrics.IsRecovering));
        await Assert.ThrowsAsync<InvalidRequestException>(() => cluster.Any.AcceptLossAsync());
        await cluster.Any.Client.PutAsync("one more", "1");
    }

    /// <summary>Node 3 is gone, node 2 has lost power, and node 1 has lost nothing. The waiting node reports which member it waits for.</summary>
    [Fact]
    public async Task A_node_that_waits_for_a_silent_member_names_it_and_continues_when_the_loss_is_accepted()
    {
        await using EngineCluster cluster = await EngineCluster.StartAsync(3, MemoryFirst);
        await PutAsync(cluster);
        Dictionary<string, byte[]> killed = FilesOf(cluster, 2);
        for (int node = 1; node <= 3; node++) await cluster.StopNodeAsync(node);
        PutBack(cluster, 2, killed);
        cluster.MachineRun = 2;
        await cluster.StartNodeAsync(1);
        EmbeddedEngine waiting = await cluster.StartNodeAsync(2);
        await Waiting.UntilAsync(
            () => cluster.Loggers.LinesOf("DEngine.Engine").Any(line => line.Contains("No leader can be elected without node 3", StringComparison.Ordinal)));
        Assert.Equal([3u], (await waiting.GetStatusAsync()).MissingMembers);
        await Assert.ThrowsAsync<InvalidRequestException>(() => waiting.AcceptLossAsync());
        LossAcceptance accepted = await waiting.AcceptLossAsync([3]);
        Assert.Equal((2u, accepted.LongestNodeId == 2), (accepted.NodeId, accepted.LongestIndex == accepted.LastIndex));
        await waiting.WaitReadyAsync().WaitAsync(EngineCluster.WaitLimit);
        Assert.Empty((await waiting.GetStatusAsync()).MissingMembers);
    }

    /// <summary>A single flipped bit is corrected locally. Entries lost to larger corruption come from the leader.</summary>
    [Fact]
    public async Task A_corrupt_log_is_corrected_locally_or_restored_from_the_leader_and_this_is_reported()
    {
        await using EngineCluster cluster = await EngineCluster.StartAsync(3);
        await PutAsync(cluster);
        int follower = (int)cluster.Running.First(engine => !engine.IsLeader).NodeId;
        await Waiting.UntilAsync(() => cluster.Engines[follower - 1]!.Metrics.AppliedIndex >= Keys);
        await cluster.StopNodeAsync(follower);
        string log = Directory.GetFiles(DirectoryOf(cluster, follower), "wal-*.log").Single();
        byte[] bytes = await File.ReadAllBytesAsync(log);
        bytes[5000] ^= 4;
        await File.WriteAllBytesAsync(log, bytes);
        EmbeddedEngine repaired = await cluster.StartNodeAsync(follower);
        Assert.Equal((1, false, false), (repaired.Metrics.LogRepairs, repaired.Metrics.WasDamaged, repaired.Metrics.IsRecovering));
        await repaired.WaitReadyAsync().WaitAsync(EngineCluster.WaitLimit);
        await cluster.StopNodeAsync(follower);

        bytes = await File.ReadAllBytesAsync(log);
        for (int i = 5000; i < 5600; i++) bytes[i] ^= 0x5A;
        await File.WriteAllBytesAsync(log, bytes);
        EmbeddedEngine back = await cluster.StartNodeAsync(follower);
        Assert.True(back.Metrics.WasDamaged);
        await Waiting.UntilAsync(() => !back.Metrics.IsRecovering && back.Metrics.AppliedIndex >= Keys);
        Assert.Contains(cluster.Loggers.LinesOf("DEngine.Engine"), line => line.Contains("is corrupted at offset", StringComparison.Ordinal));
        Assert.Equal(Keys, (await back.Client.ScanAsync("", limit: Keys + 1)).Entries.Count);

        await cluster.StopNodeAsync(follower);
        EmbeddedEngine again = await cluster.StartNodeAsync(follower);
        Assert.Equal((0, false, false), (again.Metrics.LogRepairs, again.Metrics.WasDamaged, again.Metrics.IsRecovering));
    }

    private static void MemoryFirst(DEngineOptions options)
    {
        // After a power loss, nodes poll each other once per election timeout.
        EngineCluster.Quick(options);
        options.Persistence.Strategy = PersistenceStrategy.MemFirst;
        options.Persistence.FlushPolicy = new FlushPolicy { Batch = new BatchFlush { Threshold = 1_000_000, IntervalMs = 60_000 } };
        options.Persistence.MaxBufferedEntries = 1_000_000;
    }

    private static async Task PutAsync(EngineCluster cluster) =>
        await Task.WhenAll(Enumerable.Range(0, Keys).Select(i => cluster.Any.Client.PutAsync($"key{i:000}", $"value {i}").AsTask()))
            .WaitAsync(EngineCluster.WaitLimit);

    private static string DirectoryOf(EngineCluster cluster, int node) => Path.Combine(cluster.OptionsOf(node).Cluster.DbRootDir, $"{node}");

    internal static Dictionary<string, byte[]> FilesOf(EngineCluster cluster, int node)
    {
        var files = new Dictionary<string, byte[]>();
        foreach (string path in Directory.GetFiles(DirectoryOf(cluster, node)))
        {
            if (Path.GetFileName(path) == "LOCK") continue;
            using var file = new FileStream(path, FileMode.Open, FileAccess.Read, FileShare.ReadWrite);
            byte[] bytes = new byte[file.Length];
            file.ReadExactly(bytes);
            files.Add(Path.GetFileName(path), bytes);
        }

        return files;
    }

    internal static void PutBack(EngineCluster cluster, int node, Dictionary<string, byte[]> files)
    {
        foreach (string path in Directory.GetFiles(DirectoryOf(cluster, node)))
        {
            if (Path.GetFileName(path) != "LOCK") File.Delete(path);
        }

        foreach ((string name, byte[] bytes) in files) File.WriteAllBytes(Path.Combine(DirectoryOf(cluster, node), name), bytes);
    }

    /// <summary>Zeroes the last sectors of the log, as if they had never been written. Returns false if the log is too short.</summary>
    private static bool CutTail(Dictionary<string, byte[]> files)
    {
        string last = files.Keys.Where(name => name.EndsWith(".log", StringComparison.Ordinal)).Max(StringComparer.Ordinal)!;
        int end = files[last].AsSpan().LastIndexOfAnyExcept((byte)0);
        int from = (end & ~511) - 2048;
        if (from <= 2048) return false;
        files[last].AsSpan(from).Clear();
        return true;
    }
}
