using System.Text.Json;
using DEngine.Server.Tests.CommandLine;
using SQLitePCL;

namespace DEngine.Sqlite.Tests;

/// <summary>Tests how operators see and cancel a long write.</summary>
public sealed class BacklogInspectionTests
{
    private const string Endless = "WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n) INSERT INTO t SELECT max(i) FROM n";

    [Fact]
    public async Task The_metrics_and_the_command_line_show_a_running_write_until_it_is_canceled()
    {
        await using EmbeddedTestCluster cluster = await StartAsync();
        var admin = new Operator(cluster);
        IReplicated<AnySql> database = cluster[1].StateMachine<AnySql>();
        Task<string> endless = database.SendAsync(new Sql(Endless)).AsTask();
        await admin.UntilMetricAsync(1, """^dengine_database_running_write_seconds\{machine="db".*\} [1-9]""");
        Task<string> next = database.SendAsync(new Sql("INSERT INTO t VALUES ('next') RETURNING a")).AsTask();
        await admin.UntilMetricAsync(1, """^dengine_database_backlog_entries\{machine="db".*\} ([2-9]|\d\d+)$""");

        JsonElement backlog = JsonElement.Parse((await admin.RunAsync(1, "machine", "show", "db", "--json")).Out).GetProperty("backlog");
        long entry = backlog.GetProperty("running_index").GetInt64();
        Assert.True(backlog.GetProperty("running_ms").GetInt64() >= 1000 && backlog.GetProperty("entries").GetInt32() >= 2, $"{backlog}");
        Assert.Matches(
            $@"running write: entry {entry}, for \d+\.\d s\s+entries that node 1 has not finished: \d", (await admin.RunAsync(1, "machine", "show", "db")).Out);

        // A retry has the same result.
        for (int attempt = 0; attempt < 2; attempt++)
        {
            Session canceled = await admin.RunAsync(1, "machine", "cancel", "db", $"{entry}");
            Assert.True(canceled.ExitCode == 0, canceled.ToString());
        }

        Assert.Equal(raw.SQLITE_INTERRUPT, (await Assert.ThrowsAsync<SqlCommandException>(() => endless)).SqliteErrorCode);
        Assert.Equal("next", await next);
        foreach (string metric in (string[])["running_write_seconds", "backlog_entries"])
            await admin.UntilMetricAsync(1, $$"""^dengine_database_{{metric}}\{machine="db".*\} 0$""");
    }

    [Theory]
    [InlineData("--json=false")]
    [InlineData("--json")]
    public async Task Canceling_a_finished_write_is_exit_code_1_and_keeps_its_rows(string form)
    {
        await using EmbeddedTestCluster cluster = await StartAsync();
        var admin = new Operator(cluster);
        IReplicated<AnySql> database = cluster[1].StateMachine<AnySql>();
        await database.SendAsync(new Sql("INSERT INTO t VALUES ('kept')"));
        string entry = (await admin.RunAsync(1, "machine", "log", "db")).Out.Split('\n').Single(line => line.Contains("kept", StringComparison.Ordinal))
            .TrimStart().Split(' ')[0];

        Session late = await admin.RunAsync(1, "machine", "cancel", "db", entry, form);
        Assert.True(late.ExitCode == 1, late.ToString());
        Assert.Equal("kept", await database.QueryAsync(db => AnySql.Read(db, "SELECT a FROM t")));
    }

    private static async Task<EmbeddedTestCluster> StartAsync()
    {
        EmbeddedTestCluster cluster = await SteadyCluster.StartAsync(1, Operator.Services(() => new AnySql("CREATE TABLE t (a)")));
        await cluster[1].StateMachine<AnySql>().MigrateAsync();
        return cluster;
    }
}
