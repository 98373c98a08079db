using Microsoft.Data.Sqlite;
using SQLitePCL;

namespace DEngine.Sqlite.Tests;

/// <summary>Transactions on real files and threads. The simulator covers the lock's own rules under faults.</summary>
public sealed class WriteLockTests
{
    private const string Schema = """
        CREATE TABLE counter (value); INSERT INTO counter VALUES (0);
        CREATE TABLE notes (id INTEGER PRIMARY KEY, text, at DEFAULT (unixepoch('subsec')), salt DEFAULT (random()))
        """;

    private const string Endless = "WITH RECURSIVE n (i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n) SELECT max(i) FROM n";

    private static readonly uint[] Nodes = [1, 2, 3];

    [Fact]
    public async Task Transactions_and_commands_from_every_node_lose_no_update_and_replicas_keep_the_values_that_callers_saw()
    {
        await using EmbeddedTestCluster cluster = await StartAsync(3);
        string[][] seen = await Task.WhenAll(Enumerable.Range(0, 12).Select(client => Task.Run(async () =>
        {
            List<string> rows = [];
            IReplicated<AnySql> database = At(cluster, Nodes[client % 3]);
            for (int i = 0; i < 10; i++)
            {
                OpenTransaction transaction = await BeginAsync(database);
                long value = (long)Run(transaction, "SELECT value FROM counter")[0][0]!;
                Run(transaction, "UPDATE counter SET value = ?1", value + 1);
                rows.Add((string)Run(transaction, "INSERT INTO notes (text) VALUES ('a') RETURNING id || ' ' || at || ' ' || salt")[0][0]!);
                await transaction.CommitAsync(blocks: false, default);
                await database.SendAsync(new Sql("UPDATE counter SET value = value + 1"));
            }

            return rows.ToArray();
        })));

        await cluster.StartNodeAsync(2);
        foreach (uint node in Nodes)
        {
            Assert.Equal("240", await ReadAsync(cluster, node, "SELECT value FROM counter"));
            string stored = await ReadAsync(cluster, node, "SELECT id || ' ' || at || ' ' || salt FROM notes");
            Assert.Equal(seen.SelectMany(rows => rows).Order(), stored.Split(';').Order());
        }
    }

    [Fact]
    public async Task A_forgotten_transaction_is_rolled_back_when_another_write_waits_and_its_error_says_where_it_began()
    {
        await using EmbeddedTestCluster cluster = await StartAsync(1);
        IReplicated<AnySql> database = At(cluster, 1);
        database.Local.Files.Lock.IdleLimit = TimeSpan.FromMilliseconds(500);
        OpenTransaction forgotten = await BeginAsync(database);
        Run(forgotten, "UPDATE counter SET value = ?1", 987L);

        Assert.Equal("1", await database.SendAsync(new Sql("UPDATE counter SET value = value + 1 RETURNING value")));
        SqliteException error = await Assert.ThrowsAsync<SqliteException>(async () => await forgotten.CommitAsync(blocks: false, default));
        Assert.Equal(raw.SQLITE_BUSY, error.SqliteErrorCode);
        Assert.Contains("UPDATE counter SET value = ?1", error.Message, StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_timeout_names_the_holder_and_the_lock_of_a_stopped_holder_expires()
    {
        await using EmbeddedTestCluster cluster = await StartAsync(3);
        uint holder = await FindFollowerAsync(cluster), other = (holder % 3) + 1;
        OpenTransaction lost = await BeginAsync(At(cluster, holder));
        Run(lost, "UPDATE counter SET value = 5");
        Assert.Equal("0", await ReadAsync(cluster, other, "SELECT value FROM counter"));
        SqliteException error = await Assert.ThrowsAsync<SqliteException>(
            async () => await OpenTransaction.BeginAsync(At(cluster, other), TimeSpan.FromMilliseconds(20), blocks: true, default));
        Assert.Contains($"by node {holder}", error.Message, StringComparison.Ordinal);

        await cluster.StopNodeAsync(holder);
        Assert.Equal("1", await At(cluster, other).SendAsync(new Sql("UPDATE counter SET value = value + 1 RETURNING value")));
        Assert.Throws<SqliteException>(() => Run(lost, "SELECT 1"));
    }

    [Fact]
    public async Task A_statement_that_is_canceled_too_slow_or_too_large_has_no_effect_and_the_transaction_continues()
    {
        await using EmbeddedTestCluster cluster = await StartAsync(1);
        IReplicated<AnySql> database = At(cluster, 1);
        OpenTransaction transaction = await BeginAsync(database);
        Run(transaction, "INSERT INTO notes (text) VALUES ('kept')");

        using var cancellation = new CancellationTokenSource(TimeSpan.FromMilliseconds(20));
        Assert.ThrowsAny<OperationCanceledException>(
            () => transaction.Execute($"INSERT INTO notes (text) {Endless}", [], new(), limits: null, cancellation.Token));
        SqliteException large = Assert.Throws<SqliteException>(() => Run(transaction, "INSERT INTO notes (text) VALUES (?1)", new byte[2 << 20]));
        Assert.Contains("max_value_bytes", large.Message, StringComparison.Ordinal);
        SqliteException rows = Assert.Throws<SqliteException>(() => Run(transaction, Endless.Replace("max(i)", "zeroblob(1000000)")));
        Assert.Contains("IsolationLevel.Snapshot", rows.Message, StringComparison.Ordinal);

        (TimeSpan usual, database.Local.Files.Settings.CommandTimeout) = (database.Local.Files.Settings.CommandTimeout, TimeSpan.FromMilliseconds(90));
        SqliteException slow = Assert.Throws<SqliteException>(() => Run(transaction, $"INSERT INTO notes (text) {Endless}"));
        Assert.Contains("CommandTimeout", slow.Message, StringComparison.Ordinal);
        database.Local.Files.Settings.CommandTimeout = usual;

        await transaction.CommitAsync(blocks: true, default);
        Assert.Equal("kept", await ReadAsync(cluster, 1, "SELECT text FROM notes"));
    }

    [Fact]
    public async Task A_transaction_keeps_its_savepoints_and_schema_changes_when_the_replica_takes_the_file_after_every_statement()
    {
        await using EmbeddedTestCluster cluster = await StartAsync(1);
        IReplicated<AnySql> database = At(cluster, 1);
        OpenTransaction transaction = await BeginAsync(database);
        byte[] buffer = [1];
        Action[] steps =
        [
            () => Run(transaction, "CREATE TABLE children (parent REFERENCES parents DEFERRABLE INITIALLY DEFERRED, data)"),
            () => Run(transaction, "CREATE TABLE parents (id INTEGER PRIMARY KEY AUTOINCREMENT)"),
            () => transaction.Save("outer"),
            () => Run(transaction, "INSERT INTO children VALUES (1, ?1)", buffer),
            () => buffer[0] = 2,
            () => transaction.Save("inner"),
            () => Run(transaction, "DROP TABLE notes"),
            () => transaction.RollBackTo("INNER"),
            () => transaction.Release("outer"),
            () => Assert.Throws<SqliteException>(() => transaction.CommitAsync(blocks: true, default).AsTask().GetAwaiter().GetResult()),
            () => Run(transaction, "INSERT INTO parents DEFAULT VALUES"),
            () => Assert.Equal(2, Run(transaction, "PRAGMA table_info(children)").Count),
            () => Assert.NotNull(Run(transaction, "SELECT datetime('now', 'localtime') FROM sqlite_schema WHERE name = 'notes'")[0][0]),
        ];
        foreach (Action step in steps)
        {
            step();
            database.Local.Files.Existing!.Trial.Preempt();
            database.Local.Files.Existing!.Trial.Resume();
        }

        await transaction.CommitAsync(blocks: false, default);
        Assert.Equal("1,01,0", await ReadAsync(cluster, 1, "SELECT parent, hex(data), (SELECT count(*) FROM notes) FROM children"));
    }

    [Fact]
    public async Task The_write_ahead_log_is_truncated_although_a_transaction_is_always_open()
    {
        await using EmbeddedTestCluster cluster = await StartAsync(1);
        IReplicated<AnySql> database = At(cluster, 1);
        database.Local.Files.Settings.CommandTimeout = 3 * Waiting.Limit;
        OpenTransaction open = await BeginAsync(database);
        long largest = 0;
        await Waiting.UntilAsync(async () =>
        {
            Run(open, "REPLACE INTO notes (id, text) VALUES (1, printf('%.*c', 2000000, char(65 + (SELECT value % 20 FROM counter))))");
            (Task<OpenTransaction> next, Task commit) = (BeginAsync(database).AsTask(), open.CommitAsync(blocks: false, default).AsTask());
            open = await next;
            await commit;
            Run(open, "UPDATE counter SET value = value + 1");
            long bytes = Volumes.FileBytes(database.Local.Files.Existing!.Directory.WalPath);
            return bytes < (largest = Math.Max(largest, bytes));
        });
        await open.CommitAsync(blocks: false, default);
    }

    [Fact]
    public async Task A_slow_statement_whose_changes_exceed_the_cache_finishes_and_a_rollback_frees_their_space()
    {
        await using EmbeddedTestCluster cluster = await StartAsync(1);
        IReplicated<AnySql> database = At(cluster, 1);
        database.Local.Files.Settings.CommandTimeout = 3 * Waiting.Limit;
        OpenTransaction transaction = await BeginAsync(database);
        using var limit = new CancellationTokenSource(Waiting.Limit);
        transaction.Execute("INSERT INTO notes (text) VALUES (zeroblob(40000000))", [], new(), limits: null, limit.Token);
        Assert.Equal(5_000_000L, transaction.Execute(Endless.Replace("FROM n)", "FROM n LIMIT 5000000)"), [], new(), limits: null, limit.Token).Rows[0][0]);
        transaction.RollBack();
        Assert.InRange(Volumes.FileBytes(database.Local.Files.Existing!.Directory.WalPath), 0, 1 << 20);
    }

    private static Task<EmbeddedTestCluster> StartAsync(int nodes) => SteadyCluster.StartAsync(nodes, AnySql.Services(() => new AnySql(Schema)));

    private static IReplicated<AnySql> At(EmbeddedTestCluster cluster, uint node) => cluster[node].StateMachine<AnySql>();

    private static ValueTask<OpenTransaction> BeginAsync(IReplicated<AnySql> database) =>
        OpenTransaction.BeginAsync(database, Waiting.Limit, blocks: false, default);

    private static List<object?[]> Run(OpenTransaction transaction, string sql, params object?[] values) =>
        transaction.Execute(sql, values, new ConnectionCounters(), limits: null, default).Rows;

    private static async Task<string> ReadAsync(EmbeddedTestCluster cluster, uint node, string sql) =>
        await At(cluster, node).QueryAsync(connection => AnySql.Read(connection, sql), Consistency.Linearizable);

    private static async Task<uint> FindFollowerAsync(EmbeddedTestCluster cluster) => ((await cluster.WaitForLeaderAsync()).NodeId % 3) + 1;
}
