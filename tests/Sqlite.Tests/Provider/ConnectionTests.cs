using System.Data;
using System.Data.Common;
using System.Transactions;
using Dapper;
using DEngine.Protocol.Identity;
using Microsoft.Data.Sqlite;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using static DEngine.Sqlite.Tests.Provider.ProviderCluster;

namespace DEngine.Sqlite.Tests.Provider;

/// <summary>Commands outside a transaction.</summary>
public sealed class ConnectionTests
{
    private const string Schema = """
        CREATE TABLE items (id INTEGER PRIMARY KEY AUTOINCREMENT, name TEXT NOT NULL UNIQUE, price CHECK (price >= 0));
        CREATE TABLE tags (item REFERENCES items ON DELETE CASCADE, tag);
        """;

    [Fact]
    public async Task Dapper_reads_and_writes_at_every_node()
    {
        await using ProviderCluster cluster = await StartAsync(Schema, count: 3);
        Assert.Equal(2, await cluster.Open(1).ExecuteAsync("INSERT INTO items (name) VALUES (@name)", new[] { new { name = "a" }, new { name = "b" } }));
        Assert.Equal(3, cluster.Open(2).ExecuteScalar<int>("INSERT INTO items VALUES (NULL, $name, :price) RETURNING id", new { name = "c", price = 2 }));

        // Dapper opens and closes a closed connection by itself.
        DEngineConnection db = cluster.Open(3);
        await db.CloseAsync();
        Assert.Equal([(1, "a"), (3, "c")], await db.QueryAsync<(int, string)>("SELECT id, name FROM items WHERE id IN @ids", new { ids = new[] { 1, 3 } }));
        await using (SqlMapper.GridReader results = await db.QueryMultipleAsync("DELETE FROM items WHERE id < 3 RETURNING id; SELECT name FROM items"))
        {
            Assert.Equal([1, 2], await results.ReadAsync<int>());
            Assert.Equal("c", await results.ReadSingleAsync<string>());
        }

        Assert.Equal(ConnectionState.Closed, db.State);
    }

    [Fact]
    public async Task Texts_give_the_results_counts_and_errors_of_plain_SQLite()
    {
        string[] texts =
        [
            "", "-- nothing", "SELECT 1; SELECT 2 WHERE 0; VALUES (3)", "INSERT INTO items (name) VALUES ('a'), ('b')", "SELECT last_insert_rowid(), changes()",
            "INSERT INTO tags VALUES (last_insert_rowid(), changes())", "UPDATE items SET price = 1; DELETE FROM tags WHERE 0",
            "SELECT last_insert_rowid(), changes()", "INSERT OR IGNORE INTO items (name) VALUES ('a')", "SELECT last_insert_rowid(), changes()",
            "SELECT name FROM items; UPDATE items SET price = 2", "INSERT INTO items (name) VALUES (@text); SELECT last_insert_rowid(), @text, @number + 1",
            "WITH replace (a) AS (SELECT 'w'), b AS MATERIALIZED (SELECT 1) INSERT INTO items (name) SELECT a FROM replace RETURNING id, price",
            "WITH n AS (SELECT 1) SELECT * FROM n", "REPLACE INTO items (name) VALUES ('w') RETURNING *", "UPDATE items SET price = 3 WHERE 0 RETURNING id",
            "UPDATE main.sqlite_sequence SET seq = 100", "INSERT INTO items (name) VALUES ('x') RETURNING id", "INSERT INTO items (name) VALUES ('a')",
            "INSERT INTO items (name) VALUES (NULL) RETURNING id", "UPDATE items SET price = -1", "INSERT INTO tags VALUES (99, 0)", "SELEC 1",
            "SELECT * FROM absent", "DELETE FROM absent", "COMMIT", "ROLLBACK", "RELEASE s", "PRAGMA table_info(tags)", "PRAGMA foreign_key_check",
            "SELECT * FROM items; SELECT * FROM tags",
        ];
        await using ProviderCluster cluster = await StartAsync(Schema);
        using SqliteConnection plain = OpenPlain(Schema);
        DEngineConnection db = cluster.Open();
        var values = new { text = "it's", number = 4 };
        foreach (string sql in texts) Assert.Equal((sql, Describe(plain, sql, values, withCount: true)), (sql, Describe(db, sql, values, withCount: true)));
    }

    [Fact]
    public async Task A_repeated_query_follows_its_parameters_and_the_schema_and_can_run_inside_itself()
    {
        const string Rows = "INSERT INTO items (name, price) VALUES ('a', 1), ('b', 2)", Query = "SELECT * FROM items WHERE price >= @low ORDER BY id";
        await using ProviderCluster cluster = await StartAsync(Schema + Rows);
        using SqliteConnection plain = OpenPlain(Schema + Rows);
        DEngineConnection db = cluster.Open();
        foreach (string change in (string[])["", "ALTER TABLE items ADD size DEFAULT 5", "CREATE INDEX cheap ON items (price)", "DROP TABLE items"])
        {
            Assert.Equal(Describe(plain, change), Describe(db, change));
            foreach (string sql in (string[])[Query, Query, $"EXPLAIN QUERY PLAN {Query}"])
                Assert.All((int[])[1, 2], low => Assert.Equal(Describe(plain, sql, new { low }), Describe(db, sql, new { low })));
            if (change == "") Assert.Equal([2, 1], db.Query<int>(Query, new { low = 1 }, buffered: false).Select(low => db.Query(Query, new { low }).Count()));
        }
    }

    [Fact]
    public async Task A_repeated_query_sees_neither_the_values_of_an_earlier_caller_nor_the_state_after_its_aborted_snapshot()
    {
        const string Sql = "SELECT @a, @b";
        await using ProviderCluster cluster = await StartAsync(Schema);
        DEngineConnection db = cluster.Open();
        Assert.Equal((1, "secret"), db.QuerySingle<(int, string)>(Sql, new { a = 1, b = "secret" }));
        using (DEngineCommand twice = cluster.Open().CreateCommand())
        {
            twice.CommandText = Sql;
            twice.Parameters.AddRange([new SqliteParameter("@a", 1), new SqliteParameter("a", 1)]);
            using DbDataReader row = twice.ExecuteReader();
            Assert.True(row.Read() && row.IsDBNull(1));
        }

        using DEngineTransaction snapshot = db.BeginTransaction(System.Data.IsolationLevel.Snapshot);
        Assert.Equal(0, db.ExecuteScalar<int>("SELECT count(*) FROM items"));
        await cluster.Open().ExecuteAsync("INSERT INTO items (name) VALUES ('later')");
        snapshot.Snapshot!.Connection.Abort();
        Assert.Throws<OverloadedException>(() => db.ExecuteScalar<int>("SELECT count(*) FROM items"));
    }

    [Fact]
    public async Task A_write_after_a_query_takes_effect_even_if_nobody_reads_on()
    {
        await using ProviderCluster cluster = await StartAsync(Schema + "INSERT INTO items (name, price) VALUES ('a', 0)");
        DEngineConnection db = cluster.Open();
        const string Sql = "SELECT price FROM items; UPDATE items SET price = price + 1";
        Assert.Equal((0, 1, 1), (db.ExecuteScalar<int>(Sql), db.QueryFirst<int>(Sql), db.Execute(Sql)));
        Assert.Equal(3, cluster.Open().ExecuteScalar<int>("SELECT price FROM items"));
    }

    [Theory]
    [InlineData("INSERT INTO items (name) VALUES ('a'); INSERT INTO items (name) VALUES ('a')")]
    [InlineData("INSERT INTO items (name) VALUES ('a') RETURNING id; INSERT INTO items (name) VALUES ('a')")]
    [InlineData("PRAGMA cache_size = 9; BEGIN; INSERT INTO items (name) VALUES ('a'); INSERT INTO tags VALUES (9, 9); COMMIT; SELECT 1")]
    public async Task A_text_is_atomic(string sql)
    {
        await using ProviderCluster cluster = await StartAsync(Schema);
        DEngineConnection db = cluster.Open();
        Assert.StartsWith("error 19/", Describe(db, sql), StringComparison.Ordinal);
        if (sql.Contains("BEGIN", StringComparison.Ordinal)) db.Execute("ROLLBACK");
        Assert.Equal(0, db.ExecuteScalar<int>("SELECT count(*) FROM items"));
    }

    [Fact]
    public async Task Each_connection_has_its_own_counters_and_a_query_without_any_fails()
    {
        await using ProviderCluster cluster = await StartAsync(Schema + "CREATE VIEW last AS SELECT last_insert_rowid() AS id");
        DEngineConnection first = cluster.Open(), second = cluster.Open();
        first.Execute("INSERT INTO items (id, name) VALUES (42, 'a')");
        second.Execute("INSERT INTO items (id, name) VALUES (7, 'b')");
        Assert.Equal((42, 7), (first.ExecuteScalar<int>("SELECT id FROM last"), second.ExecuteScalar<int>("SELECT id FROM last")));
        Assert.Contains("total_changes() is not available", Describe(first, "SELECT total_changes()"), StringComparison.Ordinal);
        await Assert.ThrowsAsync<SqliteException>(async () => await first.Local.Client.Database.QueryAsync(db => db.ExecuteScalar("SELECT changes()")));
    }

    [Fact]
    public void A_deletion_that_returns_the_counters_is_still_accepted_on_a_full_disk()
    {
        var script = new ScriptBuilder();
        script.AddScript("DELETE FROM tags; DELETE FROM items");
        script.ReturnCounters();
        Assert.Equal(ListKind.Delete, script.Build().Kind);
    }

    [Fact]
    public async Task Before_the_upgrade_writes_work_and_a_transaction_names_the_command()
    {
        await using ProviderCluster cluster = await StartAsync(Schema, services: new EngineServices { KnownLevel = FeatureLevel.Sixth });
        DEngineConnection db = cluster.Open();
        Assert.Equal(2, db.Execute("""
            PRAGMA journal_mode = WAL; BEGIN;
            INSERT INTO items (id, name) VALUES (7, 'a') RETURNING id; INSERT INTO tags VALUES (last_insert_rowid(), 0);
            COMMIT; SELECT changes()
            """));
        db.Execute("UPDATE sqlite_sequence SET seq = 41; INSERT INTO items (name) VALUES ('b')");
        using (db.BeginTransaction(System.Data.IsolationLevel.Snapshot))
            Assert.Equal((42, 7), db.QuerySingle<(int, int)>("SELECT last_insert_rowid(), item FROM tags"));
        Assert.Contains("dengine upgrade", Assert.Throws<InvalidRequestException>(db.BeginTransaction).Message);
        Assert.Contains("dengine upgrade", Assert.Throws<InvalidRequestException>(() => db.ExecuteScalar("DELETE FROM tags RETURNING tag")).Message);
    }

    [Fact]
    public async Task Tuning_pragmas_respond_as_on_plain_SQLite_inside_and_outside_a_transaction()
    {
        string[] pragmas =
        [
            "journal_mode = WAL", "main.journal_mode", "synchronous = NORMAL", "main.synchronous", "busy_timeout(5000)", "busy_timeout", "cache_size = -20000",
            "cache_size", "temp_store = memory", "temp_store", "mmap_size = 268435456", "journal_size_limit = 1000000", "wal_autocheckpoint = 100",
            "locking_mode = NORMAL", "analysis_limit = 400", "optimize", "page_size = 4096", "page_size", "auto_vacuum = NONE", "foreign_keys = ON",
            "foreign_keys", "encoding = 'UTF-8'", "incremental_vacuum", "wal_checkpoint(TRUNCATE)", "automatic_index = off", "automatic_index",
        ];
        await using ProviderCluster cluster = await StartAsync(Schema);
        DirectoryInfo folder = Directory.CreateTempSubdirectory("dengine-sqlite-");
        string[] expected;
        using (SqliteConnection plain = OpenPlain("", Path.Combine(folder.FullName, "plain.db")))
            expected = [.. pragmas.Select(pragma => Describe(plain, $"PRAGMA {pragma}").Replace("[optimize]", "", StringComparison.Ordinal))];
        folder.Delete(recursive: true);

        DEngineConnection db = cluster.Open();
        Assert.Equal(expected, pragmas.Select(pragma => Describe(db, $"PRAGMA {pragma}")));
        Assert.Equal("wal", db.ExecuteScalar<string>("PRAGMA journal_mode = DELETE; INSERT INTO items (name) VALUES ('a')"));
        using DEngineTransaction transaction = db.BeginTransaction();
        Assert.Equal(expected, pragmas.Select(pragma => Describe(db, $"PRAGMA {pragma}")));
        Assert.Equal(1, db.Execute(string.Concat(pragmas.Select(pragma => $"PRAGMA {pragma};")) + "DELETE FROM items"));
    }

    [Fact]
    public async Task A_pragma_that_changes_results_takes_effect_or_is_rejected()
    {
        await using ProviderCluster cluster = await StartAsync(Schema + "INSERT INTO items (name) VALUES ('a'); INSERT INTO tags VALUES (1, 'kept')");
        DEngineConnection db = cluster.Open();
        db.Execute("""
            PRAGMA foreign_keys = OFF; BEGIN;
            CREATE TABLE rebuilt (id INTEGER PRIMARY KEY, name); INSERT INTO rebuilt SELECT id, name FROM items; DROP TABLE items;
            ALTER TABLE rebuilt RENAME TO items; PRAGMA foreign_key_check;
            COMMIT; PRAGMA foreign_keys = ON
            """);
        Assert.Equal("kept", db.ExecuteScalar<string>("SELECT tag FROM tags"));

        Assert.Throws<InvalidOperationException>(() => db.Execute("PRAGMA main.foreign_keys = OFF"));
        Assert.Throws<InvalidOperationException>(() => db.Execute("PRAGMA defer_foreign_keys = ON; DELETE FROM tags"));
        AssertRejected();
        using DEngineTransaction transaction = db.BeginTransaction();
        AssertRejected();
        Assert.Equal("[like] 1", Describe(db, "SELECT 'a' LIKE 'A' AS [like]"));

        void AssertRejected() => Assert.All(
            ["case_sensitive_like = ON", "main.user_version = 5", "user_version", "recursive_triggers = ON", "cache_size = 1 DELETE FROM tags"],
            pragma => Assert.StartsWith($"error 23/23 PRAGMA {pragma.Split(' ')[0].Split('.')[^1]} is not allowed", Describe(db, $"PRAGMA {pragma}")));
    }

    [Fact]
    public async Task An_open_reader_keeps_streaming_its_state_while_the_connection_writes()
    {
        await using ProviderCluster cluster = await StartAsync(Schema);
        DEngineConnection db = cluster.Open();
        const string Endless = "WITH RECURSIVE n (i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n) SELECT i, (SELECT count(*) + i - i FROM items) FROM n";
        foreach ((int i, int seen) in db.Query<(int, int)>(Endless, buffered: false).Take(6))
        {
            using DEngineTransaction? transaction = i % 2 == 0 ? db.BeginTransaction() : null;
            db.Execute("INSERT INTO items (name) VALUES (@i)", new { i });
            transaction?.Commit();
            Assert.Equal((0, i), (seen, db.ExecuteScalar<int>("SELECT count(*) FROM items")));
        }
    }

    [Fact]
    public async Task A_command_that_is_not_disposed_of_does_not_keep_later_queries_on_an_old_state()
    {
        await using ProviderCluster cluster = await StartAsync(Schema);
        DEngineConnection db = cluster.Open();
        using DEngineCommand count = db.CreateCommand();
        count.CommandText = "SELECT count(*) FROM items";
        Assert.Equal(0L, count.ExecuteScalar());
        cluster.Open().Execute("INSERT INTO items (name) VALUES ('a')");
        Assert.Equal((1L, 1L), (db.ExecuteScalar(count.CommandText), count.ExecuteScalar()));
    }

    [Theory]
    [InlineData("SELECT @a")]
    [InlineData("INSERT INTO tags VALUES (NULL, @a) RETURNING tag")]
    public async Task Misuse_is_rejected_as_by_Microsoft_Data_Sqlite(string sql)
    {
        await using ProviderCluster cluster = await StartAsync(Schema);
        using SqliteConnection plain = OpenPlain(Schema);
        foreach (DbConnection db in new DbConnection[] { plain, cluster.Open() })
        {
            using DbCommand command = db.CreateCommand();
            command.CommandText = sql;
            Assert.Throws<InvalidOperationException>(command.ExecuteScalar);
            command.Parameters.Add(new SqliteParameter("a", null));
            Assert.Throws<InvalidOperationException>(command.ExecuteScalar);
            command.Parameters[0].Value = DBNull.Value;
            Assert.Equal(DBNull.Value, command.ExecuteScalar());

            using DbDataReader reader = command.ExecuteReader();
            Assert.Throws<InvalidOperationException>(() => command.ExecuteNonQuery());
            Assert.Throws<InvalidOperationException>(() => command.CommandText = "");
            db.Close();
            Assert.True(reader.IsClosed);
            Assert.Throws<InvalidOperationException>(() => reader.Read());
            Assert.Throws<InvalidOperationException>(command.ExecuteScalar);
            Assert.Throws<InvalidOperationException>(() => db.BeginTransaction());
        }
    }

    [Fact]
    public async Task A_data_source_starts_the_node_with_its_first_command_and_outlives_its_scope()
    {
        HostApplicationBuilder builder = Host.CreateEmptyApplicationBuilder(null);
        bool hasStarted = false;
        builder.Services.AddDEngineDatabase("db").AddDEngineDatabase("db").AddDEngine(options => (options.Temporary, hasStarted) = (true, true));
        builder.Environment.EnvironmentName = Environments.Development;
        using IHost host = builder.Build();
        DbDataSource source;
        using (IServiceScope scope = host.Services.CreateScope()) source = scope.ServiceProvider.GetRequiredKeyedService<DbDataSource>("db");
        using (new TransactionScope()) Assert.Contains("BeginTransaction", Assert.Throws<InvalidOperationException>(source.OpenConnection).Message);
        await using DbConnection db = await source.OpenConnectionAsync();
        Assert.False(hasStarted);

        await using DbCommand command = source.CreateCommand("CREATE TABLE t (a); INSERT INTO t VALUES (5)");
        Assert.Equal(1, await command.ExecuteNonQueryAsync());
        Assert.Equal(5, db.ExecuteScalar<int>("SELECT a FROM t"));
    }
}
