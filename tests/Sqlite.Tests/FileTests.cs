using System.Collections.Concurrent;
using DEngine.Core.Persistence;
using DEngine.Protocol.Identity;
using Microsoft.Data.Sqlite;

namespace DEngine.Sqlite.Tests;

/// <summary>
/// Tests how a node handles the database file that it finds at startup. In addition to the application's tables, the file holds receipts, which
/// record the applied log entries.
/// </summary>
public sealed class FileTests : IDisposable
{
    private readonly string _directory = Directory.CreateTempSubdirectory("dengine-sqlite-").FullName;
    private readonly ConcurrentQueue<string> _warnings = [];

    private string DatabasePath => Path.Combine(_directory, "database.db");

    public void Dispose() => Directory.Delete(_directory, recursive: true);

    [Theory]
    [InlineData("email")]
    [InlineData("id, lower(email)")]
    public async Task A_corrupted_index_halts_the_replica_after_its_first_snapshot_but_not_again_after_reopening(string columns)
    {
        string schema = $"CREATE TABLE users (id, email); CREATE INDEX by_email ON users ({columns}); INSERT INTO users VALUES (1, 'bob@example.com')";
        Store(schema);
        CorruptIndex();
        using Replica replica = Open(schema);
        replica.Snapshot();
        await Waiting.UntilAsync(() =>
            Record.Exception(replica.Machine.CheckHealth) is StorageDamagedException { Message: var text } && text.Contains("by_email"));

        replica.Machine.Open(_directory);
        replica.Snapshot();
        replica.Machine.CheckHealth();
    }

    [Theory]
    [InlineData("CREATE TABLE t (a, z); CREATE INDEX wrapped ON t (json_array(a))")]
    [InlineData("CREATE TABLE t (a, z, g AS (json_object('d', a))); CREATE INDEX wrapped ON t (g)")]
    [InlineData("CREATE TABLE t (a, z CHECK (z > CURRENT_DATE OR z < 5), g AS (json_object('d', a)) STORED); CREATE INDEX wrapped ON t (g)")]
    public async Task An_index_that_SQLite_itself_computes_inconsistently_is_reported_and_halts_no_replica(string tables)
    {
        string schema = $"{tables}; INSERT INTO t (a, z) VALUES (json_object('k', 1), 0); UPDATE t SET z = 1";
        Store(schema);
        using Replica replica = Open(schema);
        replica.Snapshot();
        await Waiting.UntilAsync(() =>
            _warnings.Any(warning => warning.Contains("wrapped") && warning.Contains("does not match"))
            && !replica.Database.Files.Current.Readers.HasSnapshots);
        replica.Machine.CheckHealth();
    }

    [Theory]
    [InlineData("CREATE INDEX wrapped ON users (json_array(id))")]
    [InlineData("CREATE TABLE t (a); CREATE INDEX wrapped ON t (json_array(a))")]
    [InlineData("CREATE TABLE t (a); CREATE UNIQUE INDEX wrapped ON t (json_array(a)); INSERT INTO t VALUES (json('1')), ('1')")]
    public void A_command_reports_corruption_although_the_database_has_a_JSON_index(string index)
    {
        string schema = $"CREATE TABLE users (id, email); CREATE INDEX by_email ON users (email); INSERT INTO users VALUES (1, 'bob@example.com'); {index}";
        Store(schema);
        CorruptIndex();
        using Replica replica = Open(schema);
        string message = Assert.Throws<StorageDamagedException>(() => replica.Run("DELETE FROM users WHERE id = 1")).Message;
        Assert.Contains("by_email", message, StringComparison.Ordinal);
    }

    [Fact]
    public void A_file_of_the_previous_release_is_rebuilt_with_its_rowids_and_receipts_so_that_it_can_shrink()
    {
        const string Schema = "CREATE TABLE t (id INTEGER PRIMARY KEY AUTOINCREMENT, a); CREATE TABLE keyless (a)";
        Store(Schema);
        using (SqliteConnection file = Connections.Open(DatabasePath, SqliteOpenMode.ReadWrite))
        {
            file.Run("""
                PRAGMA auto_vacuum = NONE; VACUUM; INSERT INTO keyless (rowid, a) VALUES (7, 'kept'); INSERT INTO t VALUES (1, zeroblob(5000000));
                PRAGMA wal_checkpoint(TRUNCATE); DELETE FROM t
                """);
        }

        // A crash has interrupted an earlier rebuild.
        File.WriteAllText(Path.Combine(Directory.CreateDirectory(Path.Combine(_directory, "rebuild")).FullName, "database.db"), "partial");
        using Replica replica = Open(Schema);
        Assert.True(replica.Database.Files.Current.Writer.CanShrink);
        Assert.InRange(new FileInfo(DatabasePath).Length, 1, 100_000);
        Assert.Equal([42], replica.Machine.ReadReceipt(1)!);
        Assert.Equal("7,kept", replica.Run("SELECT rowid, a FROM keyless; SELECT * FROM t"));
        Assert.Empty(Directory.GetDirectories(_directory));
    }

    [Fact]
    public void The_space_of_a_transaction_that_a_crash_has_interrupted_is_released_at_startup()
    {
        const string Schema = "CREATE TABLE t (a); INSERT INTO t VALUES (1)";
        Store(Schema);
        using (Replica crashed = Open(Schema)) crashed.Run("INSERT INTO t VALUES (zeroblob(30000000))");
        Assert.True(new FileInfo(DatabasePath + "-wal").Length > 10_000_000);
        using Replica replica = Open(Schema);
        Assert.InRange(new FileInfo(DatabasePath + "-wal").Length, 0, 1_000_000);
        Assert.Equal("1", replica.Run("SELECT a FROM t"));
    }

    private void Store(string schema)
    {
        using Replica initial = new(schema), first = new(schema) { Level = FeatureLevel.Sixth };
        first.RestoreFrom(initial, _directory);
        first.Run("SELECT 1");
        first.Machine.Publish(1, new StateReceipt(1, new byte[] { 42 }, DeleteBefore: 0));
    }

    private Replica Open(string schema)
    {
        var replica = new Replica(schema);
        replica.Database.Files.Warnings.Subscribe(_warnings.Enqueue);
        Assert.Equal(1, replica.Machine.Open(_directory));
        return replica;
    }

    private void CorruptIndex()
    {
        int start;
        using (SqliteConnection file = Connections.Open(DatabasePath, SqliteOpenMode.ReadWrite))
        {
            file.Run("PRAGMA wal_checkpoint(TRUNCATE)");
            start = (int)(file.SelectNumber("SELECT rootpage FROM sqlite_schema WHERE name = 'by_email'") - 1) * WriteConnection.PageBytes;
        }

        byte[] bytes = File.ReadAllBytes(DatabasePath);
        bytes[start + bytes.AsSpan(start).IndexOf("bob@"u8)] ^= 1;
        File.WriteAllBytes(DatabasePath, bytes);
    }
}
