using System.Text.RegularExpressions;
using DEngine.Server.Tests.CommandLine;

namespace DEngine.Sqlite.Tests;

/// <summary>Tests the CLI's output and the recovery steps after a handler that runs out of memory has halted the database.</summary>
public sealed class HaltedDatabaseTests
{
    private const string Schema = "CREATE TABLE t (a); INSERT INTO t VALUES (1)";

    [Fact]
    public async Task The_list_names_the_halted_entry_first_and_prints_each_halt_once()
    {
        await using EmbeddedTestCluster cluster = await StartAsync(3);
        long entry = await HaltAsync(cluster);
        string list = "";
        await Waiting.UntilAsync(async () =>
            (list = (await new Operator(cluster).RunAsync(1, "machine", "list")).Out).Contains("on nodes 1, 2, 3;", StringComparison.Ordinal));
        Assert.StartsWith($"db: halted at entry {entry} on nodes 1, 2, 3; version 1, compared up to entry ", list, StringComparison.Ordinal);
        foreach (int node in (int[])[1, 2, 3]) Assert.Equal(1, Regex.Count(list, $"has halted on node {node}"));
    }

    [Fact]
    public async Task A_backup_fails_with_the_cause_of_the_halt()
    {
        await using EmbeddedTestCluster cluster = await StartAsync(1);
        await HaltAsync(cluster);
        var admin = new Operator(cluster);
        string file = Path.Combine(Path.GetTempPath(), Path.GetRandomFileName());
        await Waiting.UntilAsync(async () => await Record.ExceptionAsync(() => admin.GetAsync(1, "/snapshot"))
            is HttpRequestException { StatusCode: System.Net.HttpStatusCode.ServiceUnavailable });

        Session save = await admin.RunAsync(1, "snapshot", "save", file);
        Assert.True(save.ExitCode == 3, save.ToString());
        Assert.Contains("cannot be copied", save.Error, StringComparison.Ordinal);
        Assert.Contains(nameof(InsufficientMemoryException), save.Error, StringComparison.Ordinal);
        Assert.False(File.Exists(file));
    }

    [Fact]
    public async Task A_migration_that_halts_and_is_skipped_is_never_reported_as_done()
    {
        await using EmbeddedTestCluster cluster = await StartAsync(1);
        var admin = new Operator(cluster);
        await admin.DeployAsync(() => new Greedy(migrates: true), version: 2);
        Session raise = await admin.RunAsync(1, "machine", "raise", "db");
        Assert.Equal((1, ""), (raise.ExitCode, raise.Out));

        long entry = EntryIn(raise.Error);
        await Waiting.UntilAsync(async () => await Record.ExceptionAsync(() => cluster[1].SkipCommandAsync("db", entry)) is null);
        string list = "";
        await Waiting.UntilAsync(async () => (list = (await admin.RunAsync(1, "machine", "list")).Out).Contains("schema version 1", StringComparison.Ordinal));
        Assert.Contains("or was skipped", list, StringComparison.Ordinal);
        Assert.Contains("MigrationTimeout", list, StringComparison.Ordinal);
    }

    private static long EntryIn(string message) => long.Parse(Regex.Match(message, @"machine skip db (\d+)").Groups[1].Value, null);

    private static async Task<long> HaltAsync(EmbeddedTestCluster cluster)
    {
        IReplicated<AnySql> database = (await cluster.WaitForLeaderAsync()).StateMachine<AnySql>();
        return EntryIn((await Assert.ThrowsAnyAsync<DEngineException>(async () => await database.SendAsync(new Exhaust()))).Message);
    }

    /// <summary>Starts a cluster whose checkpoints reference the database's files.</summary>
    private static async Task<EmbeddedTestCluster> StartAsync(int nodes)
    {
        EmbeddedTestCluster cluster = await SteadyCluster.StartAsync(nodes, Operator.Services(() => new Greedy(migrates: false)));
        await cluster[1].StateMachine<AnySql>().MigrateAsync();
        await Waiting.UntilAsync(() => cluster.Running.All(engine => engine.Metrics.SnapshotIndex > 0));
        return cluster;
    }

    private sealed record Exhaust : ICommand<int>;

    private sealed class Greedy : AnySql
    {
        public Greedy(bool migrates)
            : base(Schema)
        {
            AddCommand<Exhaust, int>((_, _, _) => throw new InsufficientMemoryException());
            if (migrates) AddMigration(2, (_, _) => throw new InsufficientMemoryException());
        }
    }
}
