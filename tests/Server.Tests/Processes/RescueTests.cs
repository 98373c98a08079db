using System.Text.Json;
using DEngine.Server.CommandLine;
using DEngine.Server.Tests.CommandLine;

namespace DEngine.Server.Tests.Processes;

/// <summary>The recovery options of an operator when files, or most nodes, are lost.</summary>
[Trait("Size", "Long")]
public sealed class RescueTests
{
    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task A_node_whose_log_is_deleted_or_replaced_saves_its_acknowledged_writes_and_exits(bool isReplacedByCopy)
    {
        using RealCluster cluster = new(RealCluster.Quick, nodes: 1);
        cluster.Start(1);
        await cluster.PutAsync("early", "1");
        string log = LogOf(cluster);
        byte[] copy = File.ReadAllBytes(log);
        await cluster.PutAsync("late", "2");
        if (isReplacedByCopy) File.Move(log, Path.Combine(cluster.DataOf(1), "..", Path.GetFileName(log)));
        if (isReplacedByCopy) File.WriteAllBytes(log, copy);
        else File.Delete(log);
        Assert.NotEqual(0, await cluster[1].WaitForExitAsync());
        Assert.Contains($"deleted, renamed or replaced {Path.GetFileName(log)}", cluster[1].Output, StringComparison.Ordinal);
        cluster.Start(1);
        Assert.NotEqual(0, await cluster[1].WaitForExitAsync());
        Assert.Contains("may be missing writes that the node acknowledged", cluster[1].Output, StringComparison.Ordinal);

        Assert.Contains("now contains a new cluster", (await Session.Run("recover", "--config", cluster.Configure(1), "--yes")).Out, StringComparison.Ordinal);
        cluster.Start(1);
        Assert.Equal("2", (await cluster.Run("get", "late")).Out.Trim());
    }

    [Fact]
    public async Task A_backup_of_a_truncated_log_warns_of_missing_writes_even_after_a_restart_and_deletes_no_neighboring_files()
    {
        using RealCluster cluster = new(RealCluster.Quick, nodes: 1);
        cluster.Start(1);
        foreach (string value in (string[])["first", "second", "third"]) await cluster.PutAsync("key", value);
        await cluster[1].TerminateAsync();
        byte[] log = File.ReadAllBytes(LogOf(cluster));
        File.WriteAllBytes(LogOf(cluster), log[..log.AsSpan().IndexOf("second"u8)]);
        cluster.Start(1);
        await cluster.UntilLoggedAsync(1, "a snapshot that it depends on, is corrupted or missing");
        await cluster[1].TerminateAsync();

        string backup = cluster.DataOf(1) + "-backup";
        Directory.Move(cluster.DataOf(1), backup + ".copy");
        Session saved = await Session.Run("snapshot", "save", backup, "--data-dir", backup + ".copy");
        Assert.Equal(ExitCode.No, saved.ExitCode);
        Assert.Contains("The backup may be missing writes", saved.Error, StringComparison.Ordinal);
        Assert.NotEmpty(Directory.GetFiles(backup + ".copy"));
    }

    [Fact]
    public async Task The_last_node_of_three_is_recovered_and_admits_the_old_nodes_only_once_they_are_empty()
    {
        using RealCluster cluster = new(RealCluster.Quick);
        for (int node = 1; node <= 3; node++) cluster.Start(node);
        await cluster.PutAsync("kept", "yes");
        Assert.Equal(0, (await Session.Run("get", "kept", "--endpoints", cluster.Addresses[0], "--wait", "--timeout", "60")).ExitCode);
        for (int node = 2; node <= 3; node++) await cluster[node].KillAsync();
        Assert.Contains("dengine recover", (await Session.Run("remove", "2", "3", "--endpoints", cluster.Addresses[0])).Error, StringComparison.Ordinal);
        await cluster[1].TerminateAsync();
        Assert.Equal(ExitCode.UsageError, (await Session.Run("recover", "--config", cluster.Configure(1), "--yes")).ExitCode);

        cluster.Founder = 1;
        Assert.Equal(0, (await Session.Run("recover", "--config", cluster.Configure(1), "--yes")).ExitCode);
        cluster.Start(1);
        cluster.Start(2);
        await cluster.UntilLoggedAsync(2, "a different cluster history");
        await cluster[2].TerminateAsync();
        for (int node = 2; node <= 3; node++)
        {
            Directory.Delete(cluster.DataOf(node), recursive: true);
            cluster.Start(node);
            await cluster.UntilLoggedAsync(node, "PROMOTED TO VOTER");
        }

        await cluster[1].TerminateAsync();
        Assert.Equal("yes", (await cluster.Run("get", "kept")).Out.Trim());
    }

    [Theory]
    [InlineData("wal")]
    [InlineData("faster")]
    public async Task A_single_node_whose_snapshot_is_missing_keeps_its_log_until_the_file_is_back(string log)
    {
        using RealCluster cluster = await StartWithSnapshotAsync(log);
        string[] snapshots = Directory.GetFiles(cluster.DataOf(1), "*.snap");
        string aside = cluster.MakeDataOf(8);
        foreach (string snapshot in snapshots) File.Move(snapshot, Path.Combine(aside, Path.GetFileName(snapshot)));
        await AssertStartFailsAsync();

        // The first attempt to put the snapshots back leaves them truncated.
        foreach (string snapshot in snapshots) File.WriteAllBytes(snapshot, File.ReadAllBytes(Path.Combine(aside, Path.GetFileName(snapshot)))[..100]);
        await AssertStartFailsAsync();
        foreach (string snapshot in snapshots) File.Move(Path.Combine(aside, Path.GetFileName(snapshot)), snapshot, overwrite: true);
        cluster.Start(1);
        Assert.Equal("29\n", (await cluster.Run("get", "count")).Out);

        async Task AssertStartFailsAsync()
        {
            cluster.Start(1);
            Assert.NotEqual(0, await cluster[1].WaitForExitAsync());
            Assert.Contains("Restore an intact copy of the snapshot", cluster[1].Output, StringComparison.Ordinal);
        }
    }

    [Theory]
    [InlineData("memory", "This file is a node's internal snapshot")]
    [InlineData("paged", "This file is a checkpoint")]
    public async Task A_nodes_internal_snapshot_is_restored_only_by_saving_it_as_a_backup_first(string state, string rejection)
    {
        using RealCluster cluster = await StartWithSnapshotAsync("wal", state);
        string own = Directory.GetFiles(cluster.DataOf(1), "*.snap").Max()!;
        string aside = Path.Combine(cluster.MakeDataOf(8), Path.GetFileName(own));
        File.Move(own, aside);
        foreach (string page in Directory.GetFiles(cluster.DataOf(1), "*.page")) File.Move(page, Path.Combine(cluster.DataOf(8), Path.GetFileName(page)));
        Directory.Delete(cluster.DataOf(1), recursive: true);
        Session rejected = await Session.Run("snapshot", "restore", aside, "--config", cluster.Configure(1));
        Assert.NotEqual(0, rejected.ExitCode);
        Assert.Contains(rejection, rejected.Error, StringComparison.Ordinal);

        await Session.Run("snapshot", "save", cluster.DataOf(9), "--data-dir", cluster.DataOf(8));
        Assert.Equal(0, (await Session.Run("snapshot", "restore", cluster.DataOf(9), "--config", cluster.Configure(1))).ExitCode);
        cluster.Start(1);
        Assert.Equal("1\n", (await cluster.Run("get", "first")).Out);
    }

    /// <summary>Returns a stopped single node whose log depends on a snapshot, and whose last write is the value 29.</summary>
    private static async Task<RealCluster> StartWithSnapshotAsync(string log, string state = "paged")
    {
        RealCluster cluster = await RealCluster.StartAsync(
            nodes: 1, $"[storage]\nlog = '{log}'\nstate_machine = '{state}'\n[raft.snapshot]\nmax_log_entries_before_snapshot = 20\nretained_log_entries = 5");
        for (int i = 0; i < 30; i++) await cluster.PutAsync("count", $"{i}");
        await RealCluster.UntilAsync(async () =>
            JsonElement.Parse((await cluster.Run("cluster", "--json")).Out).GetProperty("first_index").GetInt64() > 1);
        await cluster[1].TerminateAsync();
        return cluster;
    }

    private static string LogOf(RealCluster cluster) => Directory.GetFiles(cluster.DataOf(1), "wal-*.log").Single();
}
