using System.Data;
using Dapper;
using Microsoft.Data.Sqlite;
using Microsoft.EntityFrameworkCore;
using SQLitePCL;

namespace DEngine.Sqlite.Tests;

/// <summary>Queries share connections and threads, but nothing that one of them does affects the next.</summary>
public sealed class QueryReuseTests : IAsyncLifetime
{
    private EmbeddedTestCluster _cluster = null!;

    private IReplicated<ReplicatedDatabase> Database => _cluster[1].StateMachine<AnySql>();

    public async Task InitializeAsync() => _cluster = await SteadyCluster.StartAsync(
        1, AnySql.Services(() => new AnySql("CREATE TABLE t (a); INSERT INTO t VALUES ('x'), ('Y'); CREATE VIRTUAL TABLE search USING fts5(text)")));

    public async Task DisposeAsync() => await _cluster.DisposeAsync();

    [Fact]
    public async Task Ordinary_queries_do_not_open_a_new_connection()
    {
        sqlite3 first = await Database.QueryAsync(db => db.Handle!);
        await Database.QueryAsync(db => db.Query<string>("SELECT * FROM search('x')"));
        await Database.QueryAsync(db => new SqliteCommand("SELECT a FROM t", db).ExecuteReader().Read());
        await Assert.ThrowsAsync<SqliteException>(() => ReadAsync("SELECT missing"));
        await Database.QueryAsync(db =>
        {
            using var context = new DbContext(new DbContextOptionsBuilder().UseSqlite(db).Options);
            return context.Database.SqlQueryRaw<string>("SELECT ef_add('1', '2')").ToList();
        });
        Assert.Same(first, await Database.QueryAsync(db => db.Handle!));
    }

    [Fact]
    public async Task Functions_and_collations_end_with_their_query()
    {
        await Database.QueryAsync(db =>
        {
            db.CreateFunction("one", () => 1);
            db.CreateAggregate("last", (string? _, string value) => value);
            db.CreateCollation("reverse", (x, y) => string.CompareOrdinal(y, x));
            return AnySql.Read(db, "SELECT one(), last(a) FROM t ORDER BY a COLLATE reverse");
        });
        foreach (string sql in (string[])["SELECT one()", "SELECT last(a) FROM t", "SELECT a FROM t ORDER BY a COLLATE reverse"])
            Assert.Contains("no such", (await Assert.ThrowsAsync<SqliteException>(() => ReadAsync(sql))).Message, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("function")]
    [InlineData("aggregate")]
    [InlineData("collation")]
    [InlineData("authorizer")]
    [InlineData("progress handler")]
    public async Task A_function_collation_or_callback_that_a_query_replaces_is_restored_for_the_next_query(string replaced)
    {
        await Database.QueryAsync(db =>
        {
            if (replaced == "function") db.CreateFunction("LOWER", (string text) => "replaced");
            if (replaced == "aggregate") db.CreateAggregate("max", (string? _, string text) => "replaced");
            if (replaced == "collation") db.CreateCollation("nocase", (x, y) => 1);
            if (replaced == "authorizer") raw.sqlite3_set_authorizer(db.Handle, (delegate_authorizer?)null, null);
            if (replaced == "progress handler") raw.sqlite3_progress_handler(db.Handle, 10, _ => 1, null);
            return 0;
        });
        Assert.Equal("y,Y", await ReadAsync("SELECT lower('Y'), max(a COLLATE NOCASE) FROM t"));
        await Assert.ThrowsAsync<SqliteException>(() => ReadAsync("CREATE TEMP TABLE copy (a)"));
    }

    [Theory]
    [InlineData("reader")]
    [InlineData("closing reader")]
    [InlineData("statement")]
    [InlineData("blob")]
    public async Task A_reader_statement_or_blob_that_a_query_leaves_open_does_not_make_the_next_query_stale(string left)
    {
        using IDisposable leaked = await Database.QueryAsync(db => Open(db, left));
        await Database.SendAsync(new Sql("INSERT INTO t VALUES ('z')"));
        Assert.Equal("3", await ReadAsync("SELECT count(*) FROM t"));
        if (leaked is SqliteDataReader reader) Assert.True(reader.IsClosed);
    }

    [Fact]
    public async Task A_connection_that_outlives_its_query_cannot_reach_a_later_one()
    {
        using var cancellation = new CancellationTokenSource();
        SqliteConnection escaped = await Database.QueryAsync(db => db, cancellationToken: cancellation.Token);
        Assert.Equal("2", await Database.QueryAsync(async db =>
        {
            Assert.Throws<InvalidOperationException>(() => AnySql.Read(escaped, "SELECT 1"));
            escaped.CreateFunction("count", () => 7);
            await escaped.DisposeAsync();
            await cancellation.CancelAsync();
            return AnySql.Read(db, "SELECT count(*) FROM t");
        }));
    }

    [Fact]
    public async Task A_canceled_query_does_not_interrupt_the_next_one()
    {
        using var cancellation = new CancellationTokenSource();
        await Database.QueryAsync(db => cancellation.CancelAsync(), cancellationToken: cancellation.Token);
        Assert.Equal("2", await ReadAsync("SELECT count(*) FROM t"));
    }

    [Fact]
    public void A_query_sees_the_schema_of_a_migration_that_ran_while_its_connection_was_idle()
    {
        using var replica = new Replica("CREATE TABLE t (a); INSERT INTO t VALUES (1)", "ALTER TABLE t ADD b DEFAULT 2");
        var state = new DatabaseState(replica.Database);
        replica.Run("SELECT 1");
        replica.Publish();
        Assert.Equal("1", state.Query(db => AnySql.Read(db, "SELECT * FROM t")));
        replica.Raise();
        replica.Publish();

        // With the old schema, SQLite would reject this statement without checking whether the schema has changed.
        Assert.Equal("1,2;3,4", state.Query(db => AnySql.Read(db, "SELECT * FROM t UNION ALL SELECT 3, 4")));
    }

    [Fact]
    public async Task Queries_that_block_their_threads_do_not_delay_another_one()
    {
        using var release = new ManualResetEventSlim();
        await Database.MigrateAsync();
        Task<bool>[] blocked = [.. Enumerable.Range(0, 63).Select(_ => Database.QueryAsync(db => release.Wait(Waiting.Limit)).AsTask())];
        Assert.Equal("2", await ReadAsync("SELECT count(*) FROM t"));
        release.Set();
        Assert.All(await Task.WhenAll(blocked), Assert.True);
    }

    [Fact]
    public async Task A_query_has_its_callers_context_and_does_not_run_on_the_thread_pool()
    {
        var local = new AsyncLocal<string?> { Value = "caller" };
        Assert.Equal(("caller", false), await Database.QueryAsync(db => (Exchange(), Thread.CurrentThread.IsThreadPoolThread)));
        Assert.Equal("caller", local.Value);
        for (int i = 0; i < 10; i++)
        {
            ValueTask<string?> withoutContext;
            using (ExecutionContext.SuppressFlow()) withoutContext = Database.QueryAsync(db => Exchange());
            Assert.Null(await withoutContext);
        }

        string? Exchange()
        {
            (string? before, local.Value) = (local.Value, "query");
            return before;
        }
    }

    [Fact]
    public async Task Stopping_the_node_closes_the_idle_connections()
    {
        sqlite3 handle = await Database.QueryAsync(db => db.Handle!);
        await _cluster.DisposeAsync();
        Assert.True(handle.IsClosed);
    }

    private static IDisposable Open(SqliteConnection db, string kind)
    {
        if (kind == "blob") return new SqliteBlob(db, "t", "a", rowid: 1, readOnly: true);
        if (kind != "statement")
            return new SqliteCommand("SELECT a FROM t", db).ExecuteReader(kind == "reader" ? CommandBehavior.Default : CommandBehavior.CloseConnection);
        sqlite3_stmt statement = db.Prepare("SELECT a FROM t");
        raw.sqlite3_step(statement);
        return statement;
    }

    private Task<string> ReadAsync(string sql) => Database.QueryAsync(db => AnySql.Read(db, sql)).AsTask();
}
