using System.Data;
using System.Data.Common;
using Dapper;
using Microsoft.Data.Sqlite;
using SQLitePCL;
using static DEngine.Sqlite.Tests.Provider.ProviderCluster;

namespace DEngine.Sqlite.Tests.Provider;

public sealed class ProviderTransactionTests
{
    private const string Schema = """
        CREATE TABLE t (id INTEGER PRIMARY KEY, v);
        CREATE TABLE children (parent REFERENCES t DEFERRABLE INITIALLY DEFERRED);
        """;

    private const string Rows = "SELECT group_concat(id) FROM t";

    [Fact]
    public async Task Concurrent_transactions_at_all_nodes_lose_no_update()
    {
        await using ProviderCluster cluster = await StartAsync(Schema + "INSERT INTO t VALUES (1, 0)", count: 3);
        await Task.WhenAll(Enumerable.Range(0, 6).Select(client => Task.Run(async () =>
        {
            DEngineConnection db = cluster.Open((uint)(client % 3) + 1);
            for (int i = 0; i < 10; i++)
            {
                await using DbTransaction transaction = await db.BeginTransactionAsync(IsolationLevel.ReadCommitted);
                int next = await db.ExecuteScalarAsync<int>("SELECT v + 1 FROM t", transaction: transaction);
                await db.ExecuteAsync("UPDATE t SET v = @next", new { next }, transaction);
                await transaction.CommitAsync();
            }
        })));
        Assert.Equal(60, cluster.Open(2).ExecuteScalar<int>("SELECT v FROM t"));
    }

    [Fact]
    public async Task The_rows_that_OR_FAIL_leaves_cannot_put_the_current_time_into_an_index()
    {
        await using ProviderCluster cluster = await StartAsync(Schema + "CREATE INDEX by_day ON t (date(v))");
        DEngineConnection db = cluster.Open();
        using DEngineTransaction transaction = db.BeginTransaction();
        Assert.StartsWith("error 23/23", Describe(db, "INSERT OR FAIL INTO t VALUES (1, 'now'), (1, 'x')"), StringComparison.Ordinal);
        Assert.StartsWith("error 19/", Describe(db, "INSERT OR FAIL INTO t VALUES (2, date('now')), (2, 'x')"), StringComparison.Ordinal);
        transaction.Commit();
        Assert.Equal("2", db.ExecuteScalar<string>(Rows));
    }

    [Fact]
    public async Task A_command_that_has_committed_a_part_does_not_claim_that_a_retry_is_safe()
    {
        await using ProviderCluster cluster = await StartAsync(Schema);
        DEngineConnection db = cluster.Open(), other = cluster.Open();
        db.Execute("BEGIN; INSERT INTO t VALUES (1, 0)");
        ValueTask<DbTransaction> next = other.BeginTransactionAsync();
        Assert.Throws<UnknownOutcomeException>(() => db.Execute("COMMIT; BEGIN; INSERT INTO t VALUES (2, 0); COMMIT", commandTimeout: 1));
        await (await next).RollbackAsync();
        Assert.Equal("1", db.ExecuteScalar<string>(Rows));
    }

    [Fact]
    public async Task A_query_in_a_transaction_can_use_functions_that_a_write_cannot()
    {
        const string Query = "SELECT sqlite_version(), 'ab' REGEXP 'a(?=b)'";
        await using ProviderCluster cluster = await StartAsync(Schema);
        DEngineConnection db = cluster.Open();
        string outside = Describe(db, Query);
        using DEngineTransaction transaction = db.BeginTransaction();
        Assert.Equal(outside, Describe(db, Query));
        Assert.StartsWith("error 23/23", Describe(db, "INSERT INTO t (v) SELECT sqlite_version()"), StringComparison.Ordinal);
    }

    [Fact]
    public async Task Savepoints_undo_a_part_and_a_deferred_key_leaves_the_transaction_open()
    {
        await using ProviderCluster cluster = await StartAsync(Schema);
        DEngineConnection db = cluster.Open();
        using DEngineTransaction transaction = db.BeginTransaction();
        db.Execute("INSERT INTO t VALUES (1, 0); INSERT INTO children VALUES (3)");
        transaction.Save("a \"b\"");
        db.Execute("INSERT INTO t VALUES (2, 0)");
        transaction.Rollback("A \"b\"");
        transaction.Release("a \"b\"");
        Assert.Throws<SqliteException>(() => transaction.Release("a \"b\""));
        Assert.Equal(raw.SQLITE_CONSTRAINT_FOREIGNKEY, Assert.Throws<SqliteException>(transaction.Commit).SqliteExtendedErrorCode);
        Assert.Null(cluster.Open().ExecuteScalar<string>(Rows));

        db.Execute("INSERT INTO t VALUES (3, 0)");
        transaction.Commit();
        Assert.Equal("1,3", cluster.Open().ExecuteScalar<string>(Rows));
        Assert.Null(transaction.Connection);
        Assert.Throws<InvalidOperationException>(transaction.Rollback);
        Assert.Throws<InvalidOperationException>(() => db.Execute("DELETE FROM t", transaction: transaction));
    }

    [Fact]
    public async Task Statements_in_SQL_text_control_the_transaction_across_commands_as_on_plain_SQLite()
    {
        string[] texts =
        [
            "BEGIN IMMEDIATE TRANSACTION; INSERT INTO t VALUES (1, 0)", "BEGIN", "ROLLBACK TRANSACTION", "INSERT INTO t VALUES (2, 0); SAVEPOINT outside",
            "INSERT INTO t VALUES (3, 0); SAVEPOINT [in side]; DELETE FROM t; ROLLBACK TO SAVEPOINT 'in side'", "SAVEPOINT outside; RELEASE outside",
            "INSERT INTO children VALUES (4)", "RELEASE outside", "INSERT INTO t VALUES (4, 0)", "RELEASE SAVEPOINT OUTSIDE; INSERT INTO t VALUES (5, 0)",
            "ROLLBACK", "BEGIN; DELETE FROM t WHERE id = 2; END; BEGIN; DELETE FROM t WHERE id = 3", "ROLLBACK TO absent", "ROLLBACK; SELECT count(*) FROM t",
        ];
        await using ProviderCluster cluster = await StartAsync(Schema);
        using SqliteConnection plain = OpenPlain(Schema);
        DEngineConnection db = cluster.Open();
        foreach (string sql in texts) Assert.Equal((sql, Describe(plain, sql), Describe(plain, Rows)), (sql, Describe(db, sql), Describe(db, Rows)));
        Assert.Equal("3,4,5", cluster.Open().ExecuteScalar<string>(Rows));
    }

    [Fact]
    public async Task A_writer_waits_for_its_timeout_and_closing_the_holder_rolls_back()
    {
        await using ProviderCluster cluster = await StartAsync(Schema);
        DEngineConnection holder = cluster.Open(), other = cluster.Open();
        holder.BeginTransaction();
        holder.Execute("INSERT INTO t VALUES (1, 0)");
        Assert.Throws<InvalidOperationException>(holder.BeginTransaction);

        other.DefaultTimeout = 1;
        Action[] writes = [() => other.BeginTransaction(), () => other.Execute("DELETE FROM t"), () => other.ExecuteScalar("DELETE FROM t RETURNING id")];
        Exception?[] errors = [.. writes.Select(write =>
        {
            // The node would roll back a holder that stays idle.
            holder.Execute("SELECT 1");
            return Record.Exception(write);
        })];
        Assert.All(errors, error => Assert.Equal(raw.SQLITE_BUSY, Assert.IsType<SqliteException>(error).SqliteErrorCode));

        other.DefaultTimeout = 0;
        Task<int> waiting = other.ExecuteAsync("INSERT INTO t VALUES (2, 0)");
        holder.Close();
        Assert.Equal((1, "2"), (await waiting, other.ExecuteScalar<string>(Rows)));
    }

    [Fact]
    public async Task A_snapshot_reads_one_state_does_not_delay_writers_and_cannot_write()
    {
        await using ProviderCluster cluster = await StartAsync(Schema + "INSERT INTO t VALUES (1, 0)");
        DEngineConnection db = cluster.Open(), writer = cluster.Open();
        using (DEngineTransaction snapshot = db.BeginTransaction(IsolationLevel.Snapshot))
        {
            writer.Execute("BEGIN; INSERT INTO t VALUES (2, 0) RETURNING id");
            writer.Execute("COMMIT");
            Assert.Equal(raw.SQLITE_READONLY, Assert.Throws<SqliteException>(() => db.Execute("DELETE FROM t")).SqliteErrorCode);
            Assert.Equal(("1", "1"), (db.ExecuteScalar<string>(Rows), db.ExecuteScalar<string>($"PRAGMA cache_size = 1; {Rows}")));
            snapshot.Commit();
        }

        Assert.Equal("1,2", db.ExecuteScalar<string>(Rows));
    }

    [Fact]
    public async Task A_savepoint_between_writes_to_an_FTS5_table_does_not_fail_the_commit()
    {
        await using ProviderCluster cluster = await StartAsync("CREATE VIRTUAL TABLE t USING fts5(text); INSERT INTO t VALUES ('tea'), ('tea')");
        DEngineConnection db = cluster.Open();
        db.Execute("BEGIN; INSERT INTO t VALUES ('tea'); SAVEPOINT a; DELETE FROM t WHERE rowid = 1; COMMIT");
        Assert.Equal([2, 3], db.Query<int>("SELECT rowid FROM t('tea')"));
    }

    [Fact]
    public async Task A_command_that_loses_the_lock_runs_again_and_returns_the_attempt_that_took_effect()
    {
        await using ProviderCluster cluster = await StartAsync(Schema);
        DEngineConnection db = cluster.Open(), other = cluster.Open();
        using DEngineCommand command = db.CreateCommand();
        command.CommandText = "INSERT INTO t (v) VALUES (last_insert_rowid()) RETURNING id; SELECT @slow";
        command.CommandTimeout = 0;

        // The other write waits until the node rolls back the idle transaction.
        db.Local.Client.Database.Local.Files.Lock.IdleLimit = TimeSpan.FromMilliseconds(200);
        command.Parameters.Add(new StallingParameter("slow", () => other.Execute("INSERT INTO t (v) VALUES ('other')")));
        Assert.Equal(2L, command.ExecuteScalar());
        Assert.Equal("1 other,2 0", db.ExecuteScalar<string>("SELECT group_concat(id || ' ' || v) FROM t"));
    }

    [Fact]
    public async Task A_buffer_that_is_reused_between_statements_is_stored_as_it_was()
    {
        await using ProviderCluster cluster = await StartAsync(Schema);
        DEngineConnection db = cluster.Open();
        using DEngineTransaction transaction = db.BeginTransaction();
        for (byte[] buffer = [1]; buffer[0] < 4; buffer[0]++) db.Execute("INSERT INTO t (v) VALUES (@buffer)", new { buffer });
        transaction.Commit();
        Assert.Equal("01,02,03", db.ExecuteScalar<string>("SELECT group_concat(hex(v)) FROM t"));
    }

    /// <summary>Runs an action when its value is first read, which happens between two statements of a command.</summary>
    private sealed class StallingParameter(string name, Action stall) : SqliteParameter(name, SqliteType.Integer)
    {
        private Action? _stall = stall;

        public override object? Value
        {
            get
            {
                Interlocked.Exchange(ref _stall, null)?.Invoke();
                return 1L;
            }

            set => throw new NotSupportedException();
        }
    }
}
