using DEngine.Directories;
using DEngine.Hosting.Tests.Archive;
using DEngine.Hosting.Tests.Engine;
using DEngine.Tests.Durable;

namespace DEngine.Hosting.Tests.Machines.Durable;

/// <summary>Each recovery procedure has an equivalent for a cluster with a durable state machine.</summary>
public sealed class DurableRecoveryTests
{
    [Fact]
    public async Task A_backup_contains_the_complete_state()
    {
        await using EngineCluster cluster = await TallyCluster.StartAsync(1);
        using var backup = new MemoryStream();
        await cluster.Any.WriteSnapshotAsync(backup);
        Assert.Equal("a=2 b=1", await TallyCluster.CountsInAsync(backup.ToArray()));
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task The_archive_restores_a_point_in_time(bool withCode)
    {
        using var place = new TestArchiveDirectory();
        await using EngineCluster cluster = await TallyCluster.StartAsync(1, place.Configure);
        await cluster.Any.BackUpNowAsync();
        await cluster.Any.CountAsync("c");
        long revision = await cluster.Any.Client.PutAsync("mark", "");
        await cluster.Any.CountAsync("too late");
        await place.UntilArchivedAsync(await cluster.Any.Client.PutAsync("mark", ""));
        await cluster.StopNodeAsync(1);

        byte[] backup = await place.SaveAsync(new RestorePoint { Revision = revision }, withCode ? TallyCluster.Services : null);
        Assert.Equal("a=2 b=1 c=1", await TallyCluster.CountsInAsync(backup));
    }

    [Fact]
    public async Task After_a_lost_majority_the_application_saves_the_last_directory_and_leaves_it_unchanged()
    {
        await using EngineCluster cluster = await TallyCluster.StartAsync(3);
        for (int node = 1; node <= 3; node++) await cluster.StopNodeAsync(node);
        byte[] before = await File.ReadAllBytesAsync(cluster.FileOf(1));

        using var backup = new MemoryStream();
        Assert.Equal("", await EmbeddedEngine.SaveDirectoryAsync(cluster.DirectoryOf(1), backup, TallyCluster.Services));
        Assert.Equal(before, await File.ReadAllBytesAsync(cluster.FileOf(1)));
        Assert.Equal("a=2 b=1", await TallyCluster.CountsInAsync(backup.ToArray()));
    }

    [Fact]
    public async Task A_directory_whose_files_are_ahead_of_its_log_is_saved_with_a_warning()
    {
        await using EngineCluster cluster = await StopWithFilesAheadAsync();
        using var backup = new MemoryStream();
        string warning = await EmbeddedEngine.SaveDirectoryAsync(cluster.DirectoryOf(1), backup, TallyCluster.Services);
        Assert.Contains("had not reached this node's log", warning, StringComparison.Ordinal);
        Assert.Equal("a=2 b=1 c=1", await TallyCluster.CountsInAsync(backup.ToArray()));
    }

    [Fact]
    public async Task Files_with_commands_that_the_log_has_lost_are_served_only_after_an_operator_adopts_them()
    {
        await using EngineCluster cluster = await StopWithFilesAheadAsync();
        await cluster.StartAllAsync();
        await cluster.UntilLoggedAsync("they do not match the log");
        await cluster.HaltedEverywhereAsync();
        await Assert.ThrowsAsync<StateMachineHaltedException>(() => cluster.Any.CountsAsync());

        await cluster.Any.AdoptStateAsync(TallyCluster.Name, 1);
        await cluster.AssertCountsAsync("a=2 b=1 c=1");
        Assert.Equal(2, await cluster.Any.CountAsync("c"));
        await cluster.StopNodeAsync(1);
        await cluster.StartAllAsync();
        await cluster.AssertCountsAsync("a=2 b=1 c=2");
    }

    [Fact]
    public async Task A_lone_node_with_lost_files_keeps_its_store_and_continues_when_they_are_put_back()
    {
        await using EngineCluster cluster = await TallyCluster.StartAsync(1);
        await cluster.StopNodeAsync(1);
        string file = cluster.FileOf(1);
        File.Move(file, file + ".away");
        await cluster.StartAllAsync();
        await cluster.HaltedEverywhereAsync();
        await cluster.CheckpointAsync();
        await cluster.Any.AdoptStateAsync(TallyCluster.Name, 1);
        await Assert.ThrowsAsync<StateMachineHaltedException>(() => cluster.Any.CountsAsync());
        await cluster.StopNodeAsync(1);
        await Assert.ThrowsAsync<IOException>(() => EmbeddedEngine.SaveDirectoryAsync(cluster.DirectoryOf(1), Stream.Null, TallyCluster.Services));

        File.Move(file + ".away", file);
        await cluster.StartAllAsync();
        await cluster.AssertCountsAsync("a=2 b=1");
    }

    [Fact]
    public async Task Tools_without_the_applications_code_change_nothing_and_name_the_remedy()
    {
        await using EngineCluster cluster = await TallyCluster.StartAsync(1);
        await cluster.StopNodeAsync(1);
        var unsaved = await Assert.ThrowsAsync<IOException>(() => EmbeddedEngine.SaveDirectoryAsync(cluster.DirectoryOf(1), Stream.Null));
        Assert.Contains("SaveDirectoryAsync", unsaved.Message, StringComparison.Ordinal);
        using (var directory = new OfflineDirectory(cluster.DirectoryOf(1)))
            Assert.Equal(unsaved.Message, Assert.Throws<IOException>(() => OfflineBackups.Recover(directory, rootPassword: null)).Message);

        await cluster.StartAllAsync();
        await cluster.AssertCountsAsync("a=2 b=1");
        await cluster.StopNodeAsync(1);
        using var reset = new OfflineDirectory(cluster.DirectoryOf(1));
        Assert.Empty(reset.Reset());
    }

    [Fact]
    public async Task A_salvage_saves_the_state_machine_of_a_directory_that_has_lost_its_pages()
    {
        await using EngineCluster cluster = await TallyCluster.StartAsync(1);
        await cluster.Any.Client.PutAsync("paged", new string('x', 1000));
        for (int i = 0; i < 3; i++) await cluster.CheckpointAsync();
        await cluster.StopNodeAsync(1);
        foreach (string page in Directory.GetFiles(cluster.DirectoryOf(1), "*.page")) File.Delete(page);
        File.Delete(Path.Combine(cluster.DirectoryOf(1), "hard-state"));
        foreach (string segment in Directory.GetFiles(cluster.DirectoryOf(1), "wal-*")) File.Delete(segment);

        using var backup = new MemoryStream();
        IReadOnlyList<string> warnings = await EmbeddedEngine.SalvageDirectoryAsync(cluster.DirectoryOf(1), backup, TallyCluster.Services);
        Assert.Contains(warnings, warning => warning.Contains("keys are lost", StringComparison.Ordinal));
        Assert.Equal("a=2 b=1", await TallyCluster.CountsInAsync(backup.ToArray()));
    }

    [Fact]
    public async Task A_salvage_saves_the_store_of_a_node_whose_state_machine_has_lost_its_files()
    {
        await using EngineCluster old = await TallyCluster.StartAsync(1);
        await old.Any.Client.PutAsync("kept", "value");
        await old.StopNodeAsync(1);
        File.Delete(old.FileOf(1));

        using var backup = new MemoryStream();
        IReadOnlyList<string> warnings = await EmbeddedEngine.SalvageDirectoryAsync(old.DirectoryOf(1), backup, TallyCluster.Services);
        Assert.Contains(warnings, warning => warning.Contains("The state of \"tally\" is lost", StringComparison.Ordinal));

        await using EngineCluster cluster = TallyCluster.Create(1);
        await EmbeddedEngine.RestoreSnapshotAsync(new MemoryStream(backup.ToArray()), cluster.OptionsOf(1).Cluster.DbRootDir, 1, TallyCluster.Services);
        await cluster.StartAllAsync();
        await cluster.AssertCountsAsync("");
        Assert.Equal("value", (await cluster.Any.Client.GetAsync("kept"))?.ValueText);
        Assert.Equal(1, await cluster.Any.CountAsync("a"));
    }

    [Theory]
    [InlineData(FileTally.Poison, false)]
    [InlineData(FileTally.Poison, true)]
    [InlineData(FileTally.IoPoison, false)]
    public async Task A_salvage_skips_the_command_that_has_halted_the_state_machine_and_keeps_the_state(string poison, bool checkpointsWhileHalted)
    {
        await using EngineCluster cluster = await TallyCluster.StartAsync(1);
        await Assert.ThrowsAsync<UnknownOutcomeException>(() => cluster.Any.CountAsync(poison));
        long entry = await cluster.HaltedEverywhereAsync();
        if (checkpointsWhileHalted) await cluster.CheckpointAsync();
        await cluster.StopNodeAsync(1);
        var unsaved = await Assert.ThrowsAsync<IOException>(
            () => EmbeddedEngine.SaveDirectoryAsync(cluster.DirectoryOf(1), Stream.Null, TallyCluster.Services));
        Assert.Contains("--salvage", unsaved.Message, StringComparison.Ordinal);

        using var backup = new MemoryStream();
        IReadOnlyList<string> warnings = await EmbeddedEngine.SalvageDirectoryAsync(cluster.DirectoryOf(1), backup, TallyCluster.Services);
        Assert.StartsWith($"Entry {entry} of \"tally\" was skipped", warnings[0], StringComparison.Ordinal);
        Assert.Equal("a=2 b=1", await TallyCluster.CountsInAsync(backup.ToArray()));
    }

    [Fact]
    public async Task A_salvage_lists_every_failing_command_and_applies_those_between_them()
    {
        await using EngineCluster cluster = await TallyCluster.StartAsync(1);
        string[] words = [FileTally.Poison, "c", FileTally.Poison];
        Exception?[] outcomes = await Task.WhenAll(words.Select(word => Record.ExceptionAsync(() => cluster.Any.CountAsync(word))));
        await cluster.StopNodeAsync(1);

        // A command that arrives after the halt is rejected, and is not in the log.
        string[] logged = [.. words.Where((_, position) => outcomes[position] is not StateMachineHaltedException)];
        using var backup = new MemoryStream();
        IReadOnlyList<string> warnings = await EmbeddedEngine.SalvageDirectoryAsync(cluster.DirectoryOf(1), backup, TallyCluster.Services);
        Assert.Equal(logged.Count(word => word == FileTally.Poison), warnings[0].Split("was skipped").Length - 1);
        Assert.Equal(logged.Contains("c") ? "a=2 b=1 c=1" : "a=2 b=1", await TallyCluster.CountsInAsync(backup.ToArray()));
    }

    [Fact]
    public async Task A_lost_root_password_is_reset_in_the_restored_directory()
    {
        await using EngineCluster old = await TallyCluster.StartAsync(1);
        await old.StopNodeAsync(1);
        using var backup = new MemoryStream();
        await EmbeddedEngine.SaveDirectoryAsync(old.DirectoryOf(1), backup, TallyCluster.Services);

        await using EngineCluster cluster = TallyCluster.Create(1);
        await EmbeddedEngine.RestoreSnapshotAsync(new MemoryStream(backup.ToArray()), cluster.OptionsOf(1).Cluster.DbRootDir, 1, TallyCluster.Services);
        using (var directory = new OfflineDirectory(cluster.DirectoryOf(1))) OfflineBackups.Recover(directory, rootPassword: "new password");
        await cluster.StartAllAsync();
        await cluster.AssertCountsAsync("a=2 b=1");
    }

    [Fact]
    public async Task Replicas_that_differ_without_a_majority_continue_from_the_adopted_files()
    {
        await using EngineCluster cluster = await TallyCluster.StartAsync(2);
        cluster.Engines[1]!.Tally().Miscounted = "c";
        await cluster.Any.CountAsync("c");
        await EngineCluster.UntilAsync(() => cluster.Running.All(engine => engine.Metrics.HaltedStateMachines == 1));
        await cluster.Any.AdoptStateAsync(TallyCluster.Name, 2);
        await cluster.AssertCountsAsync("a=2 b=1 c=2");
    }

    /// <summary>Leaves a stopped node whose files have the command "c", and whose log and checkpoints are from before it.</summary>
    private static async Task<EngineCluster> StopWithFilesAheadAsync()
    {
        // A durable state machine records each applied entry in its own files as a receipt. A further checkpoint would release receipts that the
        // older checkpoint needs, so the node must write none.
        EngineCluster cluster = await TallyCluster.StartAsync(1);
        await cluster.StopNodeAsync(1);
        Dictionary<string, byte[]> older = Directory.GetFiles(cluster.DirectoryOf(1)).ToDictionary(path => path, File.ReadAllBytes);
        await cluster.StartNodeAsync(1, options => options.Snapshot.MaxLogEntriesBeforeSnapshot = 100_000);
        for (int i = 0; i < 5; i++) await cluster.Any.Client.PutAsync("filler", "");
        await cluster.Any.CountAsync("c");
        await cluster.StopNodeAsync(1);
        foreach (string path in Directory.GetFiles(cluster.DirectoryOf(1))) File.Delete(path);
        foreach ((string path, byte[] bytes) in older) await File.WriteAllBytesAsync(path, bytes);
        return cluster;
    }
}
