using System.Text.Json;
using DEngine.Server.Tests.CommandLine;
using Microsoft.Data.Sqlite;
using SQLitePCL;

namespace DEngine.Sqlite.Tests;

/// <summary>Tests how a database appears in logs, metrics and the web UI.</summary>
public sealed class InspectionTests
{
    private const string Schema = "CREATE TABLE t (a UNIQUE)";

    [Fact]
    public async Task The_machine_log_names_commands_and_the_metrics_count_a_rollback_as_a_failure()
    {
        await using EmbeddedTestCluster cluster = await SteadyCluster.StartAsync(1, Operator.Services(() => new AnySql(Schema)));
        IReplicated<AnySql> database = cluster[1].StateMachine<AnySql>();
        await database.SendAsync(new Sql("INSERT INTO t VALUES (7) RETURNING a"));
        await Assert.ThrowsAsync<SqlCommandException>(async () => await database.SendAsync(new Sql("INSERT INTO t VALUES (7)")));

        var admin = new Operator(cluster);
        string[] log = (await admin.RunAsync(1, "machine", "log", "db")).Out.Trim().Split(Environment.NewLine);
        Assert.EndsWith("  Sql {\"Text\":\"INSERT INTO t VALUES (7) RETURNING a\"}  -> \"7\"", log[0], StringComparison.Ordinal);
        Assert.Matches("  Sql {.*  -> failed: .*UNIQUE constraint failed: t.a", log[1]);
        await admin.UntilMetricAsync(1, """^dengine_requests_total\{.*machine_command.*outcome="ok"\} 1$""");
        await admin.UntilMetricAsync(1, """^dengine_requests_total\{.*machine_command.*outcome="invalid_request"\} 1$""");
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task A_halt_names_the_command_that_caused_it(bool isDiskError)
    {
        await using EmbeddedTestCluster cluster = await SteadyCluster.StartAsync(1, Operator.Services(() => new Failing()));
        await Assert.ThrowsAnyAsync<DEngineException>(async () => await cluster[1].StateMachine<Failing>().SendAsync(new Fail(isDiskError)));
        await Waiting.UntilAsync(async () =>
            (await cluster[1].GetStateMachinesAsync())[0].Problem?.Contains("the command Fail", StringComparison.Ordinal) == true);
    }

    [Fact]
    public async Task The_web_UI_gets_tables_migrations_and_recent_commands_and_their_values_only_on_request()
    {
        const string Others = """
            CREATE VIEW v AS SELECT a FROM t; CREATE VIRTUAL TABLE search USING fts5(text);
            CREATE TABLE history (MigrationId, ProductVersion); INSERT INTO history VALUES ('2_Second', '10'), ('1_First', '10')
            """;
        await using EmbeddedTestCluster cluster = await SteadyCluster.StartAsync(1, Operator.Services(() => new AnySql(Schema, Others)));
        await cluster[1].StateMachine<AnySql>().SendAsync(new Sql("INSERT INTO t VALUES ('secret') RETURNING a"));

        var admin = new Operator(cluster);
        string unasked = await admin.GetAsync(1, "/ui/services");
        JsonElement card = JsonElement.Parse(unasked).GetProperty("services")[0];
        Assert.Equal(
            ["history table [\"MigrationId\",\"ProductVersion\"]", "search virtual []", "t table [\"a\"]", "v view []"],
            card.GetProperty("outline").GetProperty("tables").EnumerateArray()
                .Select(table => $"{table.GetProperty("name")} {table.GetProperty("type")} {table.GetProperty("columns")}"));
        Assert.Equal(["1_First", "2_Second"], card.GetProperty("outline").GetProperty("migrations").EnumerateArray().Select(id => id.GetString()));
        Assert.Equal(nameof(Sql), card.GetProperty("commands").EnumerateArray().Last().GetProperty("message").GetString());
        Assert.DoesNotContain("secret", unasked, StringComparison.Ordinal);

        JsonElement asked = JsonElement.Parse(await admin.GetAsync(1, "/ui/services?values=true")).GetProperty("services")[0];
        Assert.Equal("secret", asked.GetProperty("commands").EnumerateArray().Last().GetProperty("reply").GetString());
    }

    [Fact]
    public async Task The_web_UI_and_the_metrics_show_the_sizes_of_the_database_and_its_WAL()
    {
        await using EmbeddedTestCluster cluster = await SteadyCluster.StartAsync(1, Operator.Services(() => new AnySql(Schema)));
        IReplicated<AnySql> database = cluster[1].StateMachine<AnySql>();
        await database.SendAsync(new Sql("INSERT INTO t VALUES (zeroblob(1000000))"));
        var wal = new FileInfo(await database.QueryAsync(db => db.DataSource) + "-wal");

        var admin = new Operator(cluster);
        await Waiting.UntilAsync(async () => JsonElement.Parse(await admin.GetAsync(1, "/ui/state")).GetProperty("database_bytes").GetInt64() > 1_000_000);
        JsonElement card = JsonElement.Parse(await admin.GetAsync(1, "/ui/services")).GetProperty("services")[0];
        Assert.True(card.GetProperty("bytes").GetInt64() > 1_000_000);
        Assert.InRange(card.GetProperty("wal_bytes").GetInt64(), 1_000_000, wal.Length);
        await admin.UntilMetricAsync(1, """^dengine_database_wal_bytes\{machine="db".*\} \d{7}$""");
    }

    [Fact]
    public async Task The_backup_log_names_commands_without_their_values()
    {
        DirectoryInfo archive = Directory.CreateTempSubdirectory("dengine-sqlite-");
        try
        {
            await using (EmbeddedTestCluster cluster =
                await SteadyCluster.StartAsync(1, AnySql.Services(() => new AnySql(Schema)), options => options.Backup.To = archive.FullName))
            {
                await cluster[1].BackUpNowAsync();
                await cluster[1].StateMachine<AnySql>().SendAsync(new Sql("DELETE FROM t"));
            }

            Session log = await Session.Run("backup", "log", "--from", archive.FullName);
            Assert.Contains("\tcommand\tthe command Sql for db", log.Out, StringComparison.Ordinal);
            Assert.DoesNotContain("DELETE", log.Out, StringComparison.Ordinal);
        }
        finally
        {
            archive.Delete(recursive: true);
        }
    }

    private sealed record Fail(bool IsDiskError) : ICommand<bool>;

    private sealed class Failing : AnySql
    {
        public Failing()
            : base(Schema) => AddCommand<Fail, bool>((db, fail, context) =>
                throw (fail.IsDiskError ? new SqliteException("disk I/O error", raw.SQLITE_IOERR) : new InsufficientMemoryException()));
    }
}
