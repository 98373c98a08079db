using System.Text;
using Microsoft.Data.Sqlite;

namespace DEngine.Sqlite.Tests.Transfer;

public sealed class ImportRejectionTests : IDisposable
{
    private const string ManyRows = """
        CREATE TABLE a (id INTEGER PRIMARY KEY, text TEXT);
        CREATE INDEX by_text ON a (text);
        WITH RECURSIVE n (i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n WHERE i < 2000) INSERT INTO a SELECT i, 'row number ' || i FROM n
        """;

    private readonly ImportFolder _folder = new();

    public void Dispose() => _folder.Dispose();

    [Fact]
    public async Task A_rejection_lists_every_reason()
    {
        _folder.Databases["db"] = ["CREATE TABLE parents (id INTEGER PRIMARY KEY, name); CREATE TABLE absent (id); CREATE INDEX of_absent ON absent (id)"];
        using (SqliteConnection file = ImportFolder.Open(_folder.PathOf("app.db")))
        {
            file.CreateCollation("shoe_size", string.CompareOrdinal);
            file.CreateFunction("slug", (string text) => text, isDeterministic: true);
            file.Run("""
                PRAGMA synchronous = OFF; PRAGMA ignore_check_constraints = ON;
                CREATE TABLE parents (id INTEGER PRIMARY KEY);
                CREATE TABLE children (parent REFERENCES parents); INSERT INTO children VALUES (1), (2), (NULL);
                CREATE TABLE stock (count CHECK (count >= 0)); INSERT INTO stock VALUES (-1);
                CREATE TABLE hashes (id INTEGER PRIMARY KEY); INSERT INTO hashes VALUES (9223372036854775807);
                CREATE TABLE counted (id INTEGER PRIMARY KEY AUTOINCREMENT); INSERT INTO counted VALUES (9223372036854775806); DELETE FROM counted;
                CREATE TABLE videos (bytes); INSERT INTO videos VALUES (zeroblob(65 * 1024 * 1024));
                CREATE TABLE shoes (size TEXT COLLATE shoe_size UNIQUE); INSERT INTO shoes VALUES ('9');
                CREATE TABLE pages (title); CREATE INDEX by_slug ON pages (slug(title)); INSERT INTO pages VALUES ('a');
                CREATE VIRTUAL TABLE old_search USING fts4(text);
                CREATE VIRTUAL TABLE outdated USING fts5(title, content = pages);
                CREATE TABLE _DEngine_Receipts (mine);
                PRAGMA writable_schema = ON;
                INSERT INTO sqlite_schema VALUES ('table', 'vectors', 'vectors', 0, 'CREATE VIRTUAL TABLE vectors USING vec0(x)')
                """);
        }

        SqliteImportException rejection = await _folder.RejectAsync(_folder.PathOf("app.db"));
        string[] reasons =
        [
            "lacks the column parents.name and the table absent, which", "children violates its foreign key to parents in 2 of",
            "CHECK constraint failed in stock", "hashes has the rowid", "counter of the table counted", "videos has a row of 65 MiB", "shoe_size", "slug",
            "module fts4", "module vec0", "outdated does not match its content", "_DEngine_Receipts has a name that is reserved",
        ];
        Assert.All(reasons, reason => Assert.True(rejection.Message.Contains(reason, StringComparison.Ordinal), $"{reason}: {rejection.Message}"));
        Assert.All(rejection.Problems, problem => Assert.StartsWith(_folder.PathOf("app.db"), problem, StringComparison.Ordinal));
    }

    [Fact]
    public Task An_FTS5_index_whose_content_is_a_broken_view_is_rejected_with_the_cause() => AssertRejectedAsync(
        _folder.Create("CREATE TABLE t (a); CREATE VIEW v AS SELECT rowid, a FROM gone; CREATE VIRTUAL TABLE search USING fts5(a, content = v)"),
        "no such table: main.gone");

    [Fact]
    public async Task The_counter_of_a_table_that_no_longer_exists_is_no_obstacle()
    {
        _folder.Databases["db"] = ["CREATE TABLE t (id INTEGER PRIMARY KEY AUTOINCREMENT)"];
        await _folder.ImportAsync(_folder.Create(
            $"{_folder.Databases["db"][0]}; INSERT INTO t VALUES (5); INSERT INTO sqlite_sequence VALUES ('gone', 9223372036854775807)"));
        await using EmbeddedTestCluster cluster = await _folder.StartAsync();
        Assert.Equal("t,5", await ImportFolder.At(cluster).QueryAsync(db => AnySql.Read(db, "SELECT * FROM sqlite_sequence")));
    }

    [Theory]
    [InlineData("", "utf-8", "is empty")]
    [InlineData("PRAGMA foreign_keys=OFF;\nBEGIN TRANSACTION;", "utf-8", "is an SQL script")]
    [InlineData("\uFEFF\r\n-- A dump from PowerShell", "utf-16", "is an SQL script")]
    [InlineData("\u00e9\u0001\u00ff salt and ciphertext", "latin1", "encrypted")]
    [InlineData("SQLite format 3\0 and nothing else", "utf-8", "cannot be read")]
    public async Task A_file_that_is_not_a_database_is_identified(string content, string encoding, string reason)
    {
        await File.WriteAllBytesAsync(_folder.PathOf("app.db"), Encoding.GetEncoding(encoding).GetBytes(content));
        await AssertRejectedAsync(_folder.PathOf("app.db"), reason);
    }

    [Fact]
    public async Task A_wrong_path_or_a_file_without_its_log_is_not_imported_as_an_empty_database()
    {
        await AssertRejectedAsync(_folder.PathOf("app.db"), "does not exist");
        await AssertRejectedAsync(_folder.PathOf(""), "is a directory");
        await AssertRejectedAsync(_folder.Create("PRAGMA journal_mode = WAL"), "also copy its -wal file");
    }

    [Theory]
    [InlineData("truncated")]
    [InlineData("page")]
    [InlineData("value")]
    public async Task A_corrupted_file_is_rejected(string corruption)
    {
        string path = _folder.Create(ManyRows);
        byte[] bytes = await File.ReadAllBytesAsync(path);
        if (corruption == "page") bytes.AsSpan(5 * 4096, 4096).Fill(0xA5);
        if (corruption == "value") bytes[bytes.AsSpan().IndexOf("row number 1234"u8)] = (byte)'R';
        await File.WriteAllBytesAsync(path, corruption == "truncated" ? bytes[..(bytes.Length / 2)] : bytes);
        await AssertRejectedAsync(path, ".recover");
    }

    [Fact]
    public async Task A_missing_index_is_only_a_warning_unless_it_is_unique()
    {
        string path = _folder.Create("CREATE TABLE A (X, extra)");
        _folder.Databases["db"] = ["CREATE TABLE a (x); CREATE UNIQUE INDEX by_x ON a (x)"];
        await AssertRejectedAsync(path, "lacks the index by_x");
        _folder.Databases["db"] = ["CREATE TABLE a (x); CREATE INDEX by_x ON a (x)"];
        await _folder.ImportAsync(path);
        Assert.Contains(_folder.Log.LinesOf("DEngine.Sqlite"), line => line.Contains("lacks the index by_x", StringComparison.Ordinal));
    }

    [Fact]
    public async Task Migrations_that_fail_on_an_empty_database_prevent_the_import_unless_the_version_is_given()
    {
        _folder.Databases["db"] = ["CREATE TABLE a (x NOT NULL)", "INSERT INTO a SELECT max(x) FROM a"];
        string path = _folder.Create("CREATE TABLE a (x NOT NULL)");
        await AssertRejectedAsync(path, "Fix the migration");
        await _folder.ImportAsync([new(path) { Version = 2 }]);
        Assert.Contains(_folder.Log.LinesOf("DEngine.Sqlite"), line => line.Contains("schema cannot be checked", StringComparison.Ordinal));
    }

    private async Task AssertRejectedAsync(string path, string reason) =>
        Assert.Contains(reason, (await _folder.RejectAsync(path)).Message, StringComparison.Ordinal);
}
