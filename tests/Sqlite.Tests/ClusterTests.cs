using Microsoft.Data.Sqlite;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;

namespace DEngine.Sqlite.Tests;

public sealed class ClusterTests
{
    private const string Schema = """
        CREATE TABLE docs (id INTEGER PRIMARY KEY, body TEXT, at DEFAULT CURRENT_TIMESTAMP, salt DEFAULT (random()));
        CREATE INDEX by_owner ON docs (body ->> 'owner')
        """;

    private const int EntriesPerCheckpoint = 20;

    private static readonly uint[] Nodes = [1, 2, 3];

    [Fact]
    public async Task Every_node_accepts_commands_reports_their_errors_and_has_the_same_rows_after_a_restart()
    {
        await using EmbeddedTestCluster cluster = await SteadyCluster.StartAsync(3, AnySql.Services(() => new AnySql(Schema)));
        foreach (uint node in Nodes)
        {
            Assert.Equal($"{node}", await At(cluster, node).SendAsync(new Sql("INSERT INTO docs (body) VALUES ('{}') RETURNING id")));
            SqlCommandException error = await Assert.ThrowsAsync<SqlCommandException>(
                async () => await At(cluster, node).SendAsync(new Sql("INSERT INTO docs (body) VALUES ('not json')")));
            Assert.Contains("malformed JSON", error.InnerException!.Message, StringComparison.Ordinal);
        }

        string rows = await ReadAsync(cluster, 1, "SELECT * FROM docs");
        Assert.Equal("3", await ReadAsync(cluster, 2, "SELECT count(DISTINCT salt) FROM docs"));
        await cluster.StartNodeAsync(await FollowerAsync(cluster));
        await cluster.WaitForLeaderAsync();
        foreach (uint node in Nodes) Assert.Equal(rows, await ReadAsync(cluster, node, "SELECT * FROM docs"));
        Assert.Equal(rows, await At(cluster, 3).QueryAsync(db => AnySql.Read(db, "SELECT * FROM docs"), Consistency.Eventual));
    }

    [Theory]
    [InlineData("UPDATE search_data SET block = x'ffffffffff' WHERE id > 10", "SELECT rowid FROM search('tea')")]
    [InlineData("UPDATE boxes_node SET data = CAST(x'ffff' || substr(data, 3) AS BLOB)", "SELECT id FROM boxes WHERE low < 5")]
    public async Task A_node_that_fails_a_command_on_a_corrupted_virtual_table_is_repaired_from_its_peers(string corruption, string search)
    {
        await using EmbeddedTestCluster cluster = await SteadyCluster.StartAsync(3, AnySql.Services(() => new AnySql("""
            CREATE TABLE found (id);
            CREATE VIRTUAL TABLE search USING fts5(text); INSERT INTO search VALUES ('green tea');
            CREATE VIRTUAL TABLE boxes USING rtree(id, low, high); INSERT INTO boxes VALUES (1, 0, 10)
            """)));
        uint corrupted = await FollowerAsync(cluster), healthy = (corrupted % 3) + 1;
        Assert.Equal("1", await ReadAsync(cluster, corrupted, search));
        using (SqliteConnection file = Connections.Open(At(cluster, corrupted).Local.Files.Existing!.Directory.DatabasePath, SqliteOpenMode.ReadWrite))
            file.Run($"PRAGMA busy_timeout = 30000; {corruption}");

        await At(cluster, healthy).SendAsync(new Sql($"INSERT INTO found {search}"));
        await Waiting.UntilAsync(async () =>
            await Record.ExceptionAsync(async () => Assert.Equal("1", await ReadAsync(cluster, corrupted, "SELECT id FROM found"))) is null);
        Assert.Equal("1", await ReadAsync(cluster, corrupted, search));
    }

    [Fact]
    public async Task A_migration_runs_when_the_version_is_raised_and_a_failed_one_is_logged_and_can_be_retried()
    {
        DirectoryInfo directory = Directory.CreateTempSubdirectory("dengine-sqlite-");
        var logs = new RecordingLoggers();
        try
        {
            using (IHost first = await StartHostAsync<FirstRelease>(directory, logs))
            {
                await first.Services.GetRequiredService<IReplicated<FirstRelease>>().SendAsync(new Sql("INSERT INTO docs (body) VALUES ('1'), ('1')"));
                await first.StopAsync();
            }

            using IHost second = await StartHostAsync<SecondRelease>(directory, logs);
            IReplicated<SecondRelease> database = second.Services.GetRequiredKeyedService<IReplicated<SecondRelease>>("db");
            await Assert.ThrowsAsync<InvalidRequestException>(async () => await database.SendAsync(new GetVersion(IsNew: true)));
            Assert.Equal(1, await database.MigrateAsync());

            EmbeddedEngine engine = second.Services.GetRequiredService<EmbeddedEngine>();
            await Waiting.UntilAsync(async () => await Record.ExceptionAsync(async () => Assert.Equal(2, await engine.RaiseVersionAsync("db"))) is null);
            await Waiting.UntilAsync(() => logs.LinesOf("DEngine.Sqlite").Any(line => line.Contains("version 2 failed", StringComparison.Ordinal)));
            SqlCommandException failure = await Assert.ThrowsAsync<SqlCommandException>(async () => await database.MigrateAsync());
            Assert.True(failure.IsConstraintViolation);
            Assert.StartsWith("The migration from version 1 to 2 was rolled back", failure.Message, StringComparison.Ordinal);
            await Assert.ThrowsAsync<InvalidRequestException>(async () => await database.SendAsync(new GetVersion(IsNew: true)));
            Assert.Equal(1, await database.SendAsync(new GetVersion()));

            await database.SendAsync(new Sql("DELETE FROM docs WHERE id = 2"));
            Assert.Equal(2, await database.MigrateAsync());
            Assert.Equal(2, await database.SendAsync(new GetVersion(IsNew: true)));
            Assert.Equal("2", await database.QueryAsync(db => AnySql.Read(db, "PRAGMA user_version")));
            Assert.Contains(logs.LinesOf("DEngine.Sqlite"), line => line.Contains("uses SQLite 3.", StringComparison.Ordinal));
            await second.StopAsync();
        }
        finally
        {
            directory.Delete(recursive: true);
        }
    }

    [Theory]
    [InlineData("sqlite_schema")]
    [InlineData("docs")]
    public async Task A_salvage_reports_a_corrupted_database_as_lost_and_saves_the_key_value_store(string table)
    {
        DirectoryInfo directory = Directory.CreateTempSubdirectory("dengine-sqlite-");
        EngineServices services = AnySql.Services(() => new FirstRelease());
        try
        {
            DirectoryInfo old = directory.CreateSubdirectory("old"), restored = directory.CreateSubdirectory("restored");
            string data = Path.Combine(old.FullName, "1");
            using (IHost host = await StartHostAsync<FirstRelease>(old, new RecordingLoggers()))
            {
                await host.Services.GetRequiredService<IReplicated<FirstRelease>>().SendAsync(new Sql("INSERT INTO docs (body) VALUES ('1')"));
                EmbeddedEngine engine = host.Services.GetRequiredService<EmbeddedEngine>();
                long index = await engine.Client.PutAsync("kept", "value");

                // Without a checkpoint, the log alone would rebuild the database.
                await Waiting.UntilAsync(async () =>
                {
                    await Task.WhenAll(Enumerable.Range(0, EntriesPerCheckpoint).Select(_ => engine.Client.PutAsync("filler", "").AsTask()));
                    return engine.Metrics.SnapshotIndex >= index;
                });
                await host.StopAsync();
            }

            foreach (string database in Directory.GetFiles(data, "database.db", SearchOption.AllDirectories)) EraseRootPage(database, table);
            await Assert.ThrowsAnyAsync<IOException>(() => EmbeddedEngine.SaveDirectoryAsync(data, Stream.Null, services));
            using var backup = new MemoryStream();
            IReadOnlyList<string> losses = await EmbeddedEngine.SalvageDirectoryAsync(data, backup, services);
            Assert.Contains(losses, loss => loss.Contains("\"db\" is lost", StringComparison.Ordinal));

            backup.Position = 0;
            await EmbeddedEngine.RestoreSnapshotAsync(backup, restored.FullName, nodeId: 1, services);
            using IHost next = await StartHostAsync<FirstRelease>(restored, new RecordingLoggers());
            Assert.Equal("value", (await next.Services.GetRequiredService<IKeyValueClient>().GetAsync("kept"))?.ValueText);
            Assert.Equal("0", await next.Services.GetRequiredService<IReplicated<FirstRelease>>().SendAsync(new Sql("SELECT count(*) FROM docs")));
            await next.StopAsync();
        }
        finally
        {
            directory.Delete(recursive: true);
        }
    }

    [Fact]
    public async Task By_default_a_node_with_a_database_writes_a_checkpoint_after_ten_thousand_entries()
    {
        await using EmbeddedTestCluster cluster = await SteadyCluster.StartAsync(1, AnySql.Services(() => new AnySql(Schema)));
        await At(cluster, 1).MigrateAsync();
        await Waiting.UntilAsync(() => cluster[1].Metrics.SnapshotIndex > 0);
        for (int round = 0; round < 50; round++)
            await Task.WhenAll(Enumerable.Range(0, 200).Select(_ => cluster[1].Client.PutAsync("filler", "").AsTask()));
        await Waiting.UntilAsync(() => cluster[1].Metrics.SnapshotIndex > 10_000);
    }

    [Fact]
    public async Task A_handler_gets_the_same_time_and_IDs_on_every_node()
    {
        await using EmbeddedTestCluster cluster = await SteadyCluster.StartAsync(3, AnySql.Services(() => new Stamping()));
        string stamp = await cluster[1].StateMachine<Stamping>().SendAsync(new Stamp());
        foreach (uint node in Nodes)
            Assert.Equal(stamp, await cluster[node].StateMachine<Stamping>().QueryAsync(db => AnySql.Read(db, "SELECT body FROM docs")));
    }

    private static IReplicated<AnySql> At(EmbeddedTestCluster cluster, uint node) => cluster[node].StateMachine<AnySql>();

    private static ValueTask<string> ReadAsync(EmbeddedTestCluster cluster, uint node, string sql) => At(cluster, node).QueryAsync(db => AnySql.Read(db, sql));

    private static async Task<uint> FollowerAsync(EmbeddedTestCluster cluster) => ((await cluster.WaitForLeaderAsync()).NodeId % 3) + 1;

    private static void EraseRootPage(string database, string table)
    {
        long page;
        using (SqliteConnection connection = Connections.Open(database, SqliteOpenMode.ReadWrite))
        {
            connection.Run("PRAGMA wal_checkpoint(TRUNCATE)");
            page = connection.SelectNumber($"SELECT coalesce(max(rootpage), 1) FROM sqlite_schema WHERE name = '{table}'");
        }

        using var file = new FileStream(database, FileMode.Open, FileAccess.Write);
        file.Position = (page - 1) * WriteConnection.PageBytes;
        file.Write(new byte[WriteConnection.PageBytes]);
    }

    private static async Task<IHost> StartHostAsync<TDatabase>(DirectoryInfo directory, RecordingLoggers logs)
        where TDatabase : ReplicatedDatabase
    {
        HostApplicationBuilder builder = Host.CreateEmptyApplicationBuilder(null);
        builder.Services.AddSingleton<ILoggerFactory>(logs).AddDEngineSqlite<TDatabase>("db").AddDEngine(options =>
        {
            options.Snapshot.MaxLogEntriesBeforeSnapshot = EntriesPerCheckpoint;
            options.Snapshot.RetainedLogEntries = 0;
            options.Cluster = new()
            {
                NodeId = 1,
                ListenAddress = "127.0.0.1:0",
                InitialCluster = [new() { Id = 1, Address = "127.0.0.1:0" }],
                DbRootDir = directory.FullName,
            };
        });
        IHost host = builder.Build();
        await host.StartAsync();
        return host;
    }

    private sealed record GetVersion(bool IsNew = false) : ICommand<int>;

    private sealed record Stamp : ICommand<string>;

    private sealed class Stamping : AnySql
    {
        public Stamping()
            : base(Schema) => AddCommand<Stamp, string>((db, stamp, context) => db.ExecuteScalar<string>(
                "INSERT INTO docs (body) VALUES (json_array(?1, ?2, ?3, ?4, ?5)) RETURNING body",
                context.UtcNow, context.Time, context.NewGuid(), context.NextRandom(1000), context.NextRandom())!);
    }

    private sealed class FirstRelease() : AnySql(Schema);

    private sealed class SecondRelease : AnySql
    {
        public SecondRelease()
            : base(Schema, "CREATE UNIQUE INDEX one ON docs (body)") =>
            AddCommand((DatabaseWriter db, GetVersion command, DatabaseContext context) => context.Version).RequiresVersion(2, command => command.IsNew);
    }
}
