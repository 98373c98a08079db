using System.Data.Common;
using Dapper;
using DEngine.Protocol.Identity;
using DEngine.Server.Tests.Processes;
using DEngine.Sqlite.Tests.Provider;
using Microsoft.Data.Sqlite;

namespace DEngine.Sqlite.Tests;

/// <summary>SQLite's temporary files are next to the database, and a rebuild needs none for its rows.</summary>
public sealed class TemporaryFileTests : IDisposable
{
    private const string Numbers = "WITH n (i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n LIMIT 5000)";
    private const string LargeSort = $"{Numbers} SELECT i, zeroblob(1000) FROM n ORDER BY -i";
    private const string Old = "CREATE TABLE old (id, a); INSERT INTO old VALUES (1, 1), (2, 2), (3, 3)";
    private const string New = "CREATE TABLE new (id INTEGER PRIMARY KEY AUTOINCREMENT, a UNIQUE)";
    private const string Exhausting = "SELECT * FROM (VALUES (1, 1), (9223372036854775807, 1), (NULL, 2))";

    private readonly string _directory = Directory.CreateTempSubdirectory("dengine-sqlite-").FullName;

    public void Dispose() => Directory.Delete(_directory, recursive: true);

    /// <summary>If SQLite reads all rows before it inserts the first, each of them sees the same last_insert_rowid().</summary>
    [Theory]
    [InlineData(true, "3,1,2")]
    [InlineData(false, "3,3,3")]
    public void A_rebuild_copies_rows_without_buffering_them_and_an_old_entry_keeps_its_result(bool isUpgraded, string expected)
    {
        const string Copy = "CREATE TABLE new (id INTEGER PRIMARY KEY AUTOINCREMENT, a); INSERT INTO \"NEW\" SELECT id, last_insert_rowid() FROM old";
        using var replica = new Replica($"{Old}; {Copy}") { Level = isUpgraded ? FeatureLevel.Seventh : FeatureLevel.Sixth };
        Assert.Equal(expected, replica.Run("SELECT group_concat(a) FROM new"));
    }

    [Theory]
    [InlineData($"{New}; INSERT INTO new SELECT * FROM (VALUES (9223372036854775807, 1), (NULL, 2))")]
    [InlineData("CREATE TABLE new (id INTEGER PRIMARY KEY AUTOINCREMENT); INSERT INTO main.new SELECT 9223372036854775807 UNION ALL SELECT NULL")]
    [InlineData($"{New}; INSERT OR IGNORE INTO new {Exhausting}")]
    [InlineData($"{New}; INSERT INTO new {Exhausting} WHERE true ON CONFLICT DO NOTHING")]
    [InlineData($"CREATE TABLE new (id INTEGER PRIMARY KEY AUTOINCREMENT, a UNIQUE ON CONFLICT IGNORE); INSERT INTO new {Exhausting}")]
    [InlineData($"{New}; INSERT INTO new SELECT * FROM old; INSERT OR IGNORE INTO new {Exhausting}")]
    [InlineData($"{New}; CREATE TRIGGER r AFTER INSERT ON new BEGIN INSERT OR IGNORE INTO new {Exhausting}; END; INSERT INTO new SELECT * FROM old")]
    public void A_copy_that_would_exhaust_the_rowids_is_rejected_without_halting_the_replica(string migration)
    {
        using var replica = new Replica(Old, migration);
        replica.Run("INSERT INTO old VALUES (4, 4)");
        Assert.Contains(RowidLimit.Message, replica.TryMigrate()?.Message, StringComparison.Ordinal);
        Assert.Equal("4", replica.Run("SELECT count(*) FROM old"));
    }

    [Fact]
    public async Task A_copy_in_a_transaction_reports_its_rows_and_the_limit_on_rowids_survives_its_failure()
    {
        await using ProviderCluster cluster = await ProviderCluster.StartAsync(Old);
        DEngineConnection connection = cluster.Open();
        await using DbTransaction transaction = await connection.BeginTransactionAsync();
        await connection.ExecuteAsync(New);
        Assert.Equal(19, (await Assert.ThrowsAsync<SqliteException>(() => connection.ExecuteAsync("INSERT INTO new SELECT id, 1 FROM old"))).SqliteErrorCode);
        SqliteException rejection = await Assert.ThrowsAsync<SqliteException>(() => connection.ExecuteAsync($"INSERT OR IGNORE INTO new {Exhausting}"));
        Assert.Contains(RowidLimit.Message, rejection.Message, StringComparison.Ordinal);
        Assert.Equal(3, await connection.ExecuteAsync("INSERT INTO new SELECT id + 10, a FROM old"));
        Assert.Equal(13, await connection.ExecuteScalarAsync<long>("SELECT last_insert_rowid()"));
        await transaction.CommitAsync();
        Assert.Equal(3, await connection.ExecuteScalarAsync<long>("SELECT count(*) FROM new"));
    }

    [Fact]
    public void A_statement_stops_when_its_files_may_not_grow_and_other_connections_are_unaffected()
    {
        string path = Path.Combine(_directory, "a.db");
        bool hasSpace = false;
        using SqliteConnection limited = Connections.Open(path, SqliteOpenMode.ReadWriteCreate, new TemporaryFiles(path, () => hasSpace));
        using SqliteConnection plain = ProviderCluster.OpenPlain("", path);
        Assert.Equal(13, Assert.Throws<SqliteException>(() => limited.Run(LargeSort)).SqliteErrorCode);
        Assert.Equal(5000, plain.Query(LargeSort).Count());
        hasSpace = true;
        Assert.Equal(5000, limited.Query(LargeSort).Count());
        Assert.Equal([path], Directory.GetFiles(_directory));
    }

    /// <summary>The journal of a savepoint is in memory up to 4 MiB, and continues in a file.</summary>
    [Theory]
    [InlineData(100)]
    [InlineData(2000)]
    public void A_rollback_to_a_savepoint_restores_every_row_and_only_a_large_one_needs_disk_space(int rowBytes)
    {
        const string Update = "UPDATE t SET a = zeroblob(length(a))";
        string path = Path.Combine(_directory, "a.db");
        bool hasSpace = true;
        using SqliteConnection db = Connections.Open(path, SqliteOpenMode.ReadWriteCreate, new TemporaryFiles(path, () => hasSpace));
        db.Run($"PRAGMA journal_mode = WAL; CREATE TABLE t (a); {Numbers} INSERT INTO t SELECT randomblob({rowBytes}) FROM n");
        byte[][] rows = [.. db.Query<byte[]>("SELECT a FROM t")];
        db.Run($"BEGIN; SAVEPOINT a; {Update}; ROLLBACK TO a; COMMIT");
        Assert.Equal(rows, db.Query<byte[]>("SELECT a FROM t"));

        hasSpace = false;
        Assert.Equal(rowBytes > 1000 ? 13 : null, (Record.Exception(() => db.Run($"BEGIN; SAVEPOINT a; {Update}")) as SqliteException)?.SqliteErrorCode);
    }

    /// <summary>Only Linux lists the open files of a process that have been deleted, and only there can a small disk be mounted.</summary>
    [SmallDiskFact]
    public async Task A_trial_keeps_its_temporary_files_next_to_the_database()
    {
        await using ProviderCluster cluster = await ProviderCluster.StartAsync($"CREATE TABLE t (a); {Numbers} INSERT INTO t SELECT zeroblob(2000) FROM n");
        DEngineConnection connection = cluster.Open();
        string directory = await cluster.DirectoryAsync();
        await using DbTransaction transaction = await connection.BeginTransactionAsync();

        // The replica discards the trial, and with it the file, whenever it needs the database, for example for a receipt.
        await Waiting.UntilAsync(async () =>
        {
            await connection.ExecuteAsync("UPDATE t SET a = randomblob(2000)");
            return Directory.GetFiles("/proc/self/fd").Any(file => TargetOf(file)?.StartsWith($"{directory}/temporary-", StringComparison.Ordinal) == true);
        });
    }

    /// <summary>Other tests close their files at any time.</summary>
    private static string? TargetOf(string link)
    {
        try
        {
            return new FileInfo(link).LinkTarget;
        }
        catch (IOException)
        {
            return null;
        }
    }
}
