using System.Text.RegularExpressions;
using DEngine.Server.Tests.Processes;
using SQLitePCL;
using static DEngine.Tests.Shared.ApplicationProcesses;

namespace DEngine.EntityFrameworkCore.Tests.Processes;

/// <summary>On real processes, a long migration survives each failure, and the runbook's steps end a statement that would never finish.</summary>
[Collection(nameof(BankApplication))]
[Trait("Size", "Long")]
public sealed class LongWriteFaultTests : IDisposable
{
    private readonly LongWriteProcesses _bank = new();

    public void Dispose() => _bank.Dispose();

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task A_migration_and_its_caller_survive_the_end_of_the_leader(bool isGraceful)
    {
        await _bank.OpenAsync();
        Task<int?> caller = await BeginMigrationAsync(await _bank.FollowerAsync(), Nodes);
        int leader = await _bank.LeaderAsync();
        await EndAsync(leader, isGraceful);
        _bank.Start(leader);
        await _bank.AssertMigratedAsync();
        Assert.Equal(raw.SQLITE_OK, await caller);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task A_migration_runs_again_after_the_end_of_all_nodes(bool isGraceful)
    {
        await _bank.OpenAsync();
        Task<int?> caller = await BeginMigrationAsync(sender: 1, Nodes);
        await Task.WhenAll(Nodes.Select(node => EndAsync(node, isGraceful)));
        Assert.Null(await caller);
        foreach (int node in Nodes) _bank.Start(node);
        await _bank.UntilRunningAsync(Nodes);
        await _bank.AssertMigratedAsync();
    }

    [Fact]
    public async Task A_backup_does_not_wait_for_a_migration_and_its_restore_finishes_it()
    {
        string backup = _bank.PathOf("backup.snap");
        await _bank.OpenAsync();
        Task<int?> caller = await BeginMigrationAsync(sender: 1, Nodes);
        await _bank.OperateAsync(node: 1, exitCode: 0, "snapshot", "save", backup);
        await Task.WhenAll(Nodes.Select(node => _bank[node].KillAsync()));
        Assert.Null(await caller);

        // The previous release does not send the migration, so only the backup has it.
        File.Delete(_bank.PathOf("next-release"));
        foreach (int node in Nodes)
        {
            Directory.Delete(_bank.DataOf(node), recursive: true);
            await _bank.CommandLineAsync("snapshot", "restore", backup, "--config", _bank.Configure(node));
        }

        foreach (int node in Nodes) _bank.Start(node);
        await _bank.AssertMigratedAsync();
    }

    [Fact]
    public async Task A_learner_joins_during_a_migration_and_runs_it()
    {
        _bank.Founder = 1;
        _bank.Start(1);
        _bank.Start(2);
        await _bank.TransferAsync(30, at: 2);
        Task<int?> caller = await BeginMigrationAsync(sender: 1, [1, 2]);
        _bank.Start(3);
        await _bank.UntilRunningAsync(3);
        await _bank.AssertMigratedAsync();
        Assert.Equal(raw.SQLITE_OK, await caller);
    }

    [SmallDiskFact]
    public async Task A_replica_whose_disk_fills_during_a_migration_recovers_when_there_is_space()
    {
        var disk = new SmallDisk(_bank.RootOf(3), megabytes: 128);
        _bank.Start(3, around: disk.Around());
        await _bank.OpenAsync();
        if (await _bank.LeaderAsync() == 3) await _bank.CommandLineAsync("transfer", "1", "--endpoints", _bank.EndpointOf(3));
        Task<int?> caller = await BeginMigrationAsync(sender: 1, Nodes);
        disk.Fill(_bank[3], leftBytes: 0);
        Assert.Equal(raw.SQLITE_OK, await caller);
        await _bank[3].UntilOutputContainsAsync("The disk that holds the database");
        disk.FreeUpSpace(_bank[3]);
        await _bank.AssertMigratedAsync();
    }

    [Fact]
    public async Task An_endless_statement_is_canceled_and_the_write_after_it_completes()
    {
        await _bank.OpenAsync();
        int node = await _bank.FollowerAsync();
        Task<int?> caller = _bank.WriteAsync(node, "endless");
        await _bank.UntilRunningAsync(Nodes);
        Task<int?> next = _bank.WriteAsync(node, "scans");
        await _bank.OperateAsync(node, exitCode: 0, "put", "key", "value");

        await _bank.OperateAsync(node, exitCode: 0, "machine", "cancel", "bank", await ShowRunningEntryAsync(node));
        Assert.Equal(raw.SQLITE_INTERRUPT, await caller);
        Assert.Equal(1, await next);
        await _bank.AssertSameRowsAsync(migrations: 1);
    }

    [Fact]
    public async Task An_endless_statement_is_canceled_and_skipped_while_a_member_is_down()
    {
        await _bank.OpenAsync();
        int down = await _bank.LeaderAsync(), node = (down % 3) + 1;
        Task<int?> caller = _bank.WriteAsync(node, "endless");
        await _bank.UntilRunningAsync(Nodes);
        await _bank[down].KillAsync();
        await _bank.LeaderAsync();

        string entry = await ShowRunningEntryAsync(node);
        Assert.Contains($"dengine machine skip bank {entry}", await _bank.OperateAsync(node, exitCode: 3, "machine", "cancel", "bank", entry));
        await _bank.OperateAsync(node, exitCode: 0, "machine", "skip", "bank", entry);
        Assert.True(await caller is null or raw.SQLITE_INTERRUPT);
        await _bank.TransferAsync(1, node);
        _bank.Start(down);
        await _bank.AssertSameRowsAsync(migrations: 1);
    }

    [Fact]
    public async Task A_canceled_migration_is_rejected_until_an_operator_allows_it_or_it_changes()
    {
        await _bank.OpenAsync();
        await File.WriteAllTextAsync(_bank.PathOf("next-release"), LongWrites.Endless);
        await MigrateAndCancelAsync();
        await _bank.OperateAsync(node: 1, exitCode: 0, "machine", "raise", "bank");
        await MigrateAndCancelAsync();

        await File.WriteAllTextAsync(_bank.PathOf("next-release"), "");
        Assert.Equal(raw.SQLITE_OK, await _bank.WriteAsync(node: 3, "migrate"));
        await _bank.AssertSameRowsAsync(migrations: 2);

        async Task MigrateAndCancelAsync()
        {
            Task<int?> caller = _bank.WriteAsync(node: 1, "migrate");
            await _bank.OperateAsync(node: 1, exitCode: 0, "machine", "cancel", "bank", $"{await _bank.UntilRunningAsync(Nodes)}");
            Assert.Equal(raw.SQLITE_INTERRUPT, await caller);
            Assert.Equal(raw.SQLITE_ABORT, await _bank.WriteAsync(node: 2, "migrate"));
        }
    }

    /// <summary>Returns when the migration is running on the given nodes. A node that starts from then on has the next release, and sends it too.</summary>
    private async Task<Task<int?>> BeginMigrationAsync(int sender, int[] nodes)
    {
        await File.WriteAllTextAsync(_bank.PathOf("next-release"), LongWriteProcesses.CreateLongMigration());
        Task<int?> caller = _bank.WriteAsync(sender, "migrate");
        await _bank.UntilRunningAsync(nodes);
        return caller;
    }

    private async Task EndAsync(int node, bool isGraceful)
    {
        if (isGraceful) Assert.Equal(0, await _bank[node].TerminateAsync());
        else await _bank[node].KillAsync();
    }

    private async Task<string> ShowRunningEntryAsync(int node) =>
        Regex.Match(await _bank.OperateAsync(node, exitCode: 0, "machine", "show", "bank"), @"running write: entry (\d+)").Groups[1].Value;
}
