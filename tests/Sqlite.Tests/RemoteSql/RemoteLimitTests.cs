using Dapper;
using DEngine.Sqlite.Tests.Provider;
using Microsoft.Data.Sqlite;
using SQLitePCL;
using static DEngine.Sqlite.Tests.Provider.ProviderCluster;
using static DEngine.Sqlite.Tests.RemoteSql.RemoteConnectionTests;

namespace DEngine.Sqlite.Tests.RemoteSql;

public sealed class RemoteLimitTests
{
    [Theory]
    [InlineData($"{Numbers} SELECT count(*) FROM n")]
    [InlineData($"{Numbers} SELECT i FROM n")]
    [InlineData($"PRAGMA cache_size = 1; {Numbers} SELECT count(*) FROM n")]
    [InlineData($"{Numbers} INSERT INTO notes (text) SELECT count(*) FROM n")]
    [InlineData($"{Numbers} INSERT INTO notes (text) SELECT count(*) FROM n RETURNING id")]
    [InlineData($"CREATE TABLE copy AS {Numbers} SELECT count(*) FROM n")]
    [InlineData($"PRAGMA foreign_keys = OFF; {Numbers} INSERT INTO notes (text) SELECT count(*) FROM n; PRAGMA foreign_keys = ON")]
    public async Task An_endless_command_ends_at_the_time_limit_and_the_database_continues(string sql)
    {
        await using ProviderCluster cluster = await StartAsync(Schema);
        cluster.Serve(timeLimit: TimeSpan.FromMilliseconds(300));
        DEngineConnection db = cluster.Connect();
        Assert.Equal(raw.SQLITE_INTERRUPT, Assert.Throws<SqliteException>(() => db.Query<long>(sql, buffered: false).LongCount()).SqliteErrorCode);
        Assert.Equal(1, await cluster.Open().ExecuteScalarAsync<int>("INSERT INTO notes (text) VALUES ('next') RETURNING id"));
    }

    [Fact]
    public async Task An_endless_write_or_save_fails_alone_while_a_member_is_down()
    {
        await using ProviderCluster cluster = await StartAsync(Schema, count: 3);
        uint leader = (await cluster.Nodes.WaitForLeaderAsync()).NodeId;
        cluster.Serve(timeLimit: TimeSpan.FromMilliseconds(300));
        await cluster.Nodes.StopNodeAsync((leader % 3) + 1);
        DEngineConnection db = cluster.Connect((int)leader);
        const string Endless = $"{Numbers} INSERT INTO notes (text) SELECT count(*) FROM n";
        Assert.Equal(raw.SQLITE_INTERRUPT, (await Assert.ThrowsAsync<SqliteException>(() => db.ExecuteAsync(Endless))).SqliteErrorCode);
        Assert.Equal(raw.SQLITE_INTERRUPT, Assert.Throws<SqliteException>(() => RemotePermissionTests.Propose(db, Endless)).SqliteErrorCode);
        Assert.Equal(1, await cluster.Open(leader).ExecuteAsync("INSERT INTO notes (text) VALUES ('next')"));
    }

    [Fact]
    public async Task A_command_with_the_write_lock_gets_a_third_of_the_time_and_the_lock_names_its_caller()
    {
        await using ProviderCluster cluster = await StartAsync(Schema);
        cluster.Serve(timeLimit: TimeSpan.FromSeconds(3));
        DEngineConnection db = cluster.Connect();
        await db.ExecuteAsync("BEGIN IMMEDIATE");
        SqliteException stopped = await Assert.ThrowsAsync<SqliteException>(() => db.ExecuteScalarAsync($"{Numbers} SELECT count(*) FROM n"));
        Assert.Contains("more than 1 s", stopped.Message, StringComparison.Ordinal);
        SqliteException busy = await Assert.ThrowsAsync<SqliteException>(() => cluster.Open().ExecuteAsync("DELETE FROM notes", commandTimeout: 1));
        Assert.Contains("for the remote caller 127.0.0.1", busy.Message, StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_remote_table_rebuild_keeps_the_dependent_rows_on_every_replica_and_cannot_orphan_them()
    {
        await using ProviderCluster cluster = await StartAsync(
            "CREATE TABLE parents (id INTEGER PRIMARY KEY); CREATE TABLE children (parent REFERENCES parents ON DELETE CASCADE); "
            + "INSERT INTO parents VALUES (1), (2); INSERT INTO children VALUES (1), (2)", count: 3);
        cluster.Serve();
        DEngineConnection db = cluster.Connect();
        await db.ExecuteAsync("""
            PRAGMA foreign_keys = OFF; CREATE TABLE rebuilt (id INTEGER PRIMARY KEY, name); INSERT INTO rebuilt (id) SELECT id FROM parents;
            DROP TABLE parents; ALTER TABLE rebuilt RENAME TO parents; PRAGMA foreign_keys = ON
            """);
        const string Orphan = "PRAGMA foreign_keys = OFF; DELETE FROM parents; PRAGMA foreign_keys = ON";
        Assert.Equal(raw.SQLITE_CONSTRAINT, (await Assert.ThrowsAsync<SqliteException>(() => db.ExecuteAsync(Orphan))).SqliteErrorCode);
        await db.ExecuteAsync("DELETE FROM parents WHERE id = 1");
        Assert.All((uint[])[1, 2, 3], node => Assert.Equal([2], cluster.Open(node).Query<int>("SELECT parent FROM children")));
    }

    [Fact]
    public async Task Values_rows_and_buffered_results_that_need_too_much_memory_fail_alone()
    {
        await using ProviderCluster cluster = await StartAsync(Schema);
        cluster.Serve();
        DEngineConnection db = cluster.Connect();
        Assert.Equal(raw.SQLITE_TOOBIG, Assert.Throws<SqliteException>(() => db.ExecuteScalar("SELECT length(zeroblob(20000000))")).SqliteErrorCode);
        Assert.Equal(20_000_000, cluster.Open().ExecuteScalar<int>("SELECT length(zeroblob(20000000))"));
        string growing = $"{Numbers} SELECT {string.Join(", ", Enumerable.Range(10_000, 200).Select(size => $"group_concat(hex(zeroblob({size})))"))} FROM n";
        Assert.Equal(raw.SQLITE_NOMEM, Assert.Throws<SqliteException>(() => db.ExecuteScalar(growing)).SqliteErrorCode);
        foreach (string sql in (string[])[Columns(6), $"PRAGMA cache_size = 1; {Numbers} SELECT zeroblob(100000) FROM n"])
            Assert.Equal(ErrorCodes.TooLarge, Assert.Throws<InvalidRequestException>(() => db.ExecuteScalar(sql)).Code);
        Assert.Equal(raw.SQLITE_TOOBIG, Assert.Throws<SqliteException>(() => db.ExecuteScalar("SELECT @b", new { b = new byte[5 << 20] })).SqliteErrorCode);
        Assert.Equal(15_000_000, db.ExecuteScalar<byte[]>(Columns(1))!.Length);

        static string Columns(int count) => $"SELECT {string.Join(", ", Enumerable.Repeat("zeroblob(15000000)", count))}";
    }

    [Fact]
    public async Task Remote_SQL_reaches_no_file_and_no_address_in_the_process()
    {
        await using ProviderCluster cluster = await StartAsync(Schema);
        cluster.Serve();
        DEngineConnection db = cluster.Connect();
        string path = Path.Combine(await cluster.DirectoryAsync(), "other.db");
        string[] attempts =
        [
            $"ATTACH '{path}' AS other", $"VACUUM INTO '{path}'", $"SELECT load_extension('{path}')", "SELECT * FROM pragma_database_list",
            "PRAGMA database_list", "SELECT fts3_tokenizer('simple', @address)",
        ];
        foreach (string prefix in (string[])["", "BEGIN; "])
        {
            foreach (string sql in attempts)
            {
                Assert.StartsWith("error", Describe(db, prefix + sql, new { address = new byte[8] }), StringComparison.Ordinal);
                db.Transaction?.Dispose();
            }
        }

        Assert.False(File.Exists(path));
    }

    [Fact]
    public async Task One_caller_cannot_take_all_connections()
    {
        await using ProviderCluster cluster = await StartAsync(Schema);
        cluster.Serve();
        await RemotePermissionTests.EnableAuthenticationAsync(cluster);
        int opened = 0;
        Assert.Throws<OverloadedException>(() =>
        {
            for (; opened < 1000; opened++) cluster.Connect(options: ",user=reader,password=secret,requestTimeout=1");
        });
        Assert.InRange(opened, 100, 200);
        Assert.Equal(1, await cluster.Connect(options: ",user=writer,password=secret").ExecuteAsync("INSERT INTO notes (text) VALUES ('served')"));
    }
}
