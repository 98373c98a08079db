using DEngine.Configuration;
using DEngine.Core.Persistence;
using DEngine.Hosting.Tests.Engine;
using DEngine.Tests.Durable;

namespace DEngine.Hosting.Tests.Machines.Durable;

/// <summary>
/// A durable state machine keeps its state in its own files. It restarts from them, and never serves files that do not match the log.
/// </summary>
public sealed class DurableMachineTests
{
    [Fact]
    public async Task A_restart_neither_restores_the_state_nor_applies_a_command_again()
    {
        await using EngineCluster cluster = await TallyCluster.StartAsync(1);
        for (int restart = 0; restart < 2; restart++)
        {
            await cluster.StopNodeAsync(1);
            await cluster.StartAllAsync();
            await cluster.AssertCountsAsync($"a={2 + restart} b=1");
            Assert.Equal((0, 0), (cluster.Any.Tally().Restores, cluster.Any.Tally().Commands));
            Assert.Equal(3 + restart, await cluster.Any.CountAsync("a"));
        }
    }

    [Fact]
    public async Task A_checkpoint_does_not_contain_the_state()
    {
        await using EngineCluster cluster = await TallyCluster.StartAsync(1);
        await cluster.Any.CountAsync(new string('x', 200_000));
        await cluster.CheckpointAsync();
        await cluster.StopNodeAsync(1);
        Assert.All(Directory.GetFiles(cluster.DirectoryOf(1), "*.snap"), file => Assert.InRange(new FileInfo(file).Length, 1, 20_000));
    }

    [Fact]
    public async Task A_large_initial_state_is_moved_into_the_first_directory()
    {
        string word = new('x', 2 << 20);
        await using EngineCluster cluster = TallyCluster.Create(1);
        cluster.StateMachines[TallyCluster.Name] = () => new FileTally().StartingWith(word);
        await cluster.StartAllAsync();
        Assert.Equal(1, await cluster.Any.CountAsync("a"));
        await cluster.AssertCountsAsync($"a=1 {word}=1");
    }

    [Theory]
    [InlineData("missing", "is missing")]
    [InlineData("stale", "older than the checkpoint")]
    [InlineData("foreign", "copied from another node")]
    [InlineData("corrupted", "is corrupted")]
    public async Task Files_that_cannot_be_trusted_are_replaced_by_the_state_of_a_peer(string corruption, string logged)
    {
        await using EngineCluster cluster = await TallyCluster.StartAsync(3);
        int node = await cluster.FollowerAsync();
        string file = cluster.FileOf(node);
        byte[] stale = await File.ReadAllBytesAsync(file);
        await cluster.Any.CountAsync("c");
        await cluster.CheckpointAsync();
        await cluster.StopNodeAsync(node);
        byte[] corrupted = await File.ReadAllBytesAsync(file);
        corrupted[10] ^= 1;
        byte[] foreign = await File.ReadAllBytesAsync(cluster.FileOf((node % 3) + 1));
        if (corruption == "missing") Directory.Delete(Path.GetDirectoryName(file)!, recursive: true);
        else await File.WriteAllBytesAsync(file, corruption switch { "stale" => stale, "foreign" => foreign, _ => corrupted });

        await cluster.StartNodeAsync(node);
        await cluster.AssertCountsAsync("a=2 b=1 c=1");
        await cluster.UntilLoggedAsync(logged);
        await cluster.Engines[node - 1]!.WaitReadyAsync().WaitAsync(EngineCluster.WaitLimit);
        await cluster.CheckpointAsync();
        await EngineCluster.UntilAsync(() => cluster.DirectoriesOf(node) is [var only] && only != Path.GetDirectoryName(file));
    }

    [Theory]
    [InlineData("query")]
    [InlineData("write")]
    [InlineData("sync")]
    public async Task Corruption_halts_only_that_replica_which_takes_the_state_of_a_peer(string foundBy)
    {
        await using EngineCluster cluster = await TallyCluster.StartAsync(3);
        int node = await cluster.FollowerAsync();
        FileTally tally = cluster.Engines[node - 1]!.Tally();
        int restores = tally.Restores;
        if (foundBy == "query") tally.HealthCheckFailure = new StorageDamagedException("A page is corrupted.");
        if (foundBy == "sync") tally.SyncFailure = new IOException("The device has failed.");
        if (foundBy == "write") tally.WriteFailure = () => { tally.WriteFailure = null; return new StorageDamagedException("A page is corrupted."); };

        await (await cluster.LeaderAsync()).CountAsync("c");
        await cluster.CheckpointAsync();
        await cluster.UntilLoggedAsync($"runs again on node {node}");
        await cluster.AssertCountsAsync("a=2 b=1 c=1");
        Assert.True(tally.Restores > restores);
    }

    [Fact]
    public async Task A_sync_that_fails_after_an_adoption_still_halts_the_replica()
    {
        await using EngineCluster cluster = await TallyCluster.StartAsync(1);
        FileTally tally = cluster.Any.Tally();
        tally.SyncFailure = new IOException("The device has failed.");
        await cluster.CheckpointAsync();
        await cluster.HaltedEverywhereAsync();

        tally.SyncFailure = new IOException("The device has failed again.");
        await cluster.Any.AdoptStateAsync(TallyCluster.Name, 1);
        await cluster.UntilLoggedAsync("The device has failed again");
        await cluster.StopNodeAsync(1);
        await cluster.StartAllAsync();
        await cluster.UntilLoggedAsync("before the last restart");
        await cluster.HaltedEverywhereAsync();
        await Assert.ThrowsAsync<StateMachineHaltedException>(() => cluster.Any.CountsAsync());

        await cluster.Any.AdoptStateAsync(TallyCluster.Name, 1);
        await cluster.AssertCountsAsync("a=2 b=1");
    }

    [Fact]
    public async Task A_replica_whose_disk_was_full_continues_from_its_own_files_when_there_is_space()
    {
        await using EngineCluster cluster = await TallyCluster.StartAsync(1);
        FileTally tally = cluster.Any.Tally();
        int restores = tally.Restores;
        tally.WriteFailure = () => new DiskFullException("The disk is full.");
        await cluster.Any.CountAsync("c");
        await cluster.UntilLoggedAsync("free some space");
        await cluster.CheckpointAsync();

        tally.WriteFailure = null;
        await cluster.AssertCountsAsync("a=2 b=1 c=1");
        Assert.Equal(restores, tally.Restores);
    }

    [Fact]
    public async Task A_node_that_joins_with_an_empty_disk_gets_the_state_and_then_restarts_from_its_own_files()
    {
        await using EngineCluster cluster = await TallyCluster.StartAsync(3, options => options.Snapshot.RetainedLogEntries = 0);
        int node = await cluster.FollowerAsync();
        await cluster.StopNodeAsync(node);
        Directory.Delete(cluster.DirectoryOf(node), recursive: true);
        await cluster.CheckpointAsync();
        EmbeddedEngine leader = await cluster.LeaderAsync();
        await cluster.StartNodeAsync(node);
        await leader.ReplaceMemberAsync((uint)node).WaitAsync(EngineCluster.WaitLimit);
        await cluster.AssertCountsAsync("a=2 b=1");

        await cluster.CheckpointAsync();
        await cluster.StopNodeAsync(node);
        EmbeddedEngine restarted = await cluster.StartNodeAsync(node);
        await cluster.AssertCountsAsync("a=2 b=1");
        Assert.Equal(0, restarted.Tally().Restores);
    }

    [Fact]
    public async Task A_command_that_fails_everywhere_can_be_skipped_also_after_a_restart()
    {
        await using EngineCluster cluster = await TallyCluster.StartAsync(3);
        await Assert.ThrowsAsync<UnknownOutcomeException>(() => cluster.Any.CountAsync(FileTally.Poison));
        long index = await cluster.HaltedEverywhereAsync();
        await cluster.CheckpointAsync();
        var rejected = await Assert.ThrowsAsync<Core.StateMachine.CaptureFailedException>(() => cluster.Any.WriteSnapshotAsync(Stream.Null));
        Assert.Contains("is not running on this node", rejected.Message, StringComparison.Ordinal);
        int node = await cluster.FollowerAsync();
        await cluster.StopNodeAsync(node);
        await cluster.StartNodeAsync(node);

        await (await cluster.LeaderAsync()).SkipCommandAsync(TallyCluster.Name, index);
        await cluster.AssertCountsAsync("a=2 b=1");
        Assert.Equal(3, await cluster.Any.CountAsync("a"));
    }

    [Fact]
    public async Task A_command_that_throws_an_IOException_everywhere_can_be_skipped()
    {
        await using EngineCluster cluster = await TallyCluster.StartAsync(1);
        await Assert.ThrowsAsync<UnknownOutcomeException>(() => cluster.Any.CountAsync(FileTally.IoPoison));
        await cluster.Any.SkipCommandAsync(TallyCluster.Name, await cluster.HaltedEverywhereAsync());
        await cluster.AssertCountsAsync("a=2 b=1");
    }

    [Fact]
    public async Task A_state_that_differs_from_the_majority_is_not_served_again_after_a_restart()
    {
        await using EngineCluster cluster = await TallyCluster.StartAsync(3);
        int node = await cluster.FollowerAsync();
        FileTally tally = cluster.Engines[node - 1]!.Tally();
        (tally.Miscounted, tally.RejectsRestores) = ("c", true);
        await cluster.Any.CountAsync("c");
        await EngineCluster.UntilAsync(() => CountHalts() > 0);
        for (int stopped = 1; stopped <= 3; stopped++) await cluster.StopNodeAsync(stopped);
        int halts = CountHalts();

        // Without peers, the node can learn only from the files that its state differs.
        await cluster.StartNodeAsync(node);
        await EngineCluster.UntilAsync(() => CountHalts() > halts);

        int CountHalts() => cluster.Loggers.LinesOf(DEngine.Engine.EngineLog.EngineCategory)
            .Count(line => line.Contains("is not the one that a majority had", StringComparison.Ordinal));
    }

    [Fact]
    public async Task Checkpoints_contain_the_state_until_the_upgrade_to_the_first_durable_version()
    {
        await using EngineCluster cluster = await TallyCluster.StartAsync(1);
        await RestartAsync(() => new FileTally(version: 2) { FirstDurableVersion = 2 }, "a=2 b=1");
        await cluster.CheckpointAsync();

        // An application that is rolled back to a release without this interface has no use for the directories.
        await cluster.StopNodeAsync(1);
        Directory.Delete(Path.Combine(cluster.DirectoryOf(1), "machines"), recursive: true);
        cluster.StateMachines[TallyCluster.Name] = () => new OrdinaryTally();
        await cluster.StartAllAsync();
        await EngineCluster.UntilAsync(() => cluster.Any.StateMachine<OrdinaryTally>().Local.Counts == "a=2 b=1");

        await RestartAsync(() => new FileTally(version: 2) { FirstDurableVersion = 2 }, "a=2 b=1");
        Assert.Equal(2, await cluster.Any.RaiseVersionAsync(TallyCluster.Name));
        await cluster.CheckpointAsync();
        await RestartAsync(() => new FileTally(version: 2) { FirstDurableVersion = 2 }, "a=2 b=1 upgrades=1");
        Assert.Equal(0, cluster.Any.Tally().Restores);

        async Task RestartAsync(Func<FileTally> create, string counts)
        {
            await cluster.StopNodeAsync(1);
            cluster.StateMachines[TallyCluster.Name] = create;
            await cluster.StartAllAsync();
            await cluster.AssertCountsAsync(counts);
            await EngineCluster.UntilAsync(async () => (await cluster.Any.GetStateMachinesAsync()).Single().Members.Single().Version == 2);
        }
    }

    [Fact]
    public async Task A_directory_that_cannot_be_deleted_is_logged_and_deleted_later()
    {
        await using EngineCluster cluster = await TallyCluster.StartAsync(1);
        await cluster.StopNodeAsync(1);
        string unused = Directory.CreateDirectory(Path.Combine(cluster.DirectoryOf(1), "machines", $"{TallyCluster.Name}-0000000000000001")).FullName;

        // Permissions do not stop root, but no user can delete a folder as if it were the marker file.
        DirectoryInfo obstacle = Directory.CreateDirectory($"{unused}.referenced");
        await cluster.StartAllAsync();
        await cluster.UntilLoggedAsync("0000000000000001 could not be deleted");
        await cluster.AssertCountsAsync("a=2 b=1");
        obstacle.Delete();
        await EngineCluster.UntilAsync(() => !Directory.Exists(unused));
    }

    [Theory]
    [InlineData(1, 2)]
    [InlineData(0, 1)]
    public async Task Startup_rejects_a_state_machine_whose_version_is_not_durable(int version, int firstDurableVersion)
    {
        await using EngineCluster cluster = TallyCluster.Create(1);
        cluster.StateMachines[TallyCluster.Name] = () => new FileTally(version) { FirstDurableVersion = firstDurableVersion };
        var rejected = await Assert.ThrowsAsync<ConfigurationException>(() => cluster.StartNodeAsync(1));
        Assert.Contains($"FirstDurableVersion: found {firstDurableVersion}, and Version {version}", rejected.Message, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Startup_rejects_custom_log_storage()
    {
        await using EngineCluster cluster = TallyCluster.Create(1);
        var services = new EngineServices { StateMachines = cluster.StateMachines, LogStorage = _ => throw new NotSupportedException() };
        var rejected = await Assert.ThrowsAsync<ConfigurationException>(() => EmbeddedEngine.StartAsync(cluster.OptionsOf(1), services));
        Assert.Contains("custom log storage", rejected.Message, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("raft.persistence.strategy")]
    [InlineData("storage.state_machine")]
    [InlineData("raft.snapshot.enable")]
    public async Task Startup_rejects_a_setting_that_a_durable_state_machine_cannot_use(string setting)
    {
        await using EngineCluster cluster = TallyCluster.Create(1, options =>
        {
            if (setting == "raft.persistence.strategy") options.Persistence.Strategy = PersistenceStrategy.MemFirst;
            if (setting == "storage.state_machine") options.Storage.StateMachine = StateMachineKind.Memory;
            if (setting == "raft.snapshot.enable") options.Snapshot.Enable = false;
        });
        var rejected = await Assert.ThrowsAsync<ConfigurationException>(() => cluster.StartNodeAsync(1));
        Assert.All([setting, "durable state machine \"tally\", because"], part => Assert.Contains(part, rejected.Message, StringComparison.Ordinal));
    }
}
