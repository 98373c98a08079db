using DEngine.Protocol.Identity;
using DEngine.Sqlite.Tests.Transfer;

namespace DEngine.Sqlite.Tests;

/// <summary>SQLite computes different keys for <c>json('1')</c> and <c>'1'</c>, although it stores the same text for both.</summary>
public sealed class JsonIndexTests : IDisposable
{
    private const string Rows = "INSERT INTO t (id, a) VALUES (1, json('1')), (2, '1'), (3, 'other')";

    private readonly ImportFolder _folder = new();

    public static TheoryData<string> UniqueIndexes =>
    [
        "CREATE TABLE t (id, a); CREATE UNIQUE INDEX once ON t (json_array(a) DESC) -- (comment",
        "CREATE TABLE t (id, a); CREATE UNIQUE INDEX \"o(nce\" ON t (a) WHERE \"JSON_QUOTE\"(a) <> '1'; CREATE INDEX plain ON t (id)",
        "CREATE TABLE t (id, a, g AS (json_object('k', a)) UNIQUE)",
        "CREATE TABLE t (id, a, g AS (json_array(a)) UNIQUE ON CONFLICT REPLACE)",
        "CREATE TABLE t (id UNIQUE, a, h AS (lower(\"g\")), g GENERATED ALWAYS AS (json_set('{}', '$.k', a)), UNIQUE (h COLLATE NOCASE) ON CONFLICT IGNORE)",
        "CREATE TABLE t (id PRIMARY KEY DESC, a, g AS (json_array(a)) UNIQUE, s AS (id + 1) STORED UNIQUE) WITHOUT ROWID",
    ];

    public void Dispose() => _folder.Dispose();

    [Theory]
    [MemberData(nameof(UniqueIndexes))]
    [InlineData("CREATE TABLE t (a, g AS (jsonb_array(a)) STORED); CREATE INDEX wrapped ON t (length(g))")]
    public async Task A_migration_or_an_import_cannot_add_such_an_index(string schema)
    {
        using var replica = new Replica("", schema);
        Assert.Contains("builds JSON", replica.TryMigrate()!.Message, StringComparison.Ordinal);
        Assert.Contains("builds JSON", (await _folder.RejectAsync(_folder.Create(schema))).Message, StringComparison.Ordinal);
    }

    [Fact]
    public void Other_uses_of_JSON_are_accepted()
    {
        using var replica = new Replica("", """
            CREATE TABLE t (a DEFAULT (json_array()) UNIQUE, json_set, g AS (json_array(a)), k AS (a ->> 'g') UNIQUE, CHECK (json_quote(a) <> ''));
            CREATE UNIQUE INDEX g ON t (json_extract(a, '$.g'), json_set) WHERE a <> 'g'
            """);
        Assert.Null(replica.TryMigrate());
    }

    [Theory]
    [MemberData(nameof(UniqueIndexes))]
    public void A_backup_with_such_an_index_is_restored_with_all_rows_and_the_index_stays_unique(string schema)
    {
        using Replica original = new(schema) { Level = FeatureLevel.Sixth }, restored = new(schema);
        original.Run(Rows);
        restored.RestoreFrom(original);
        Assert.Equal(original.Digest(), restored.Digest());

        _ = Record.Exception(() => restored.Run("INSERT INTO t (id, a) VALUES (4, 'other')"));
        Assert.Equal("1", restored.Run("SELECT count(*) FROM t WHERE a = 'other'"));
        restored.Run("DELETE FROM t WHERE id = 1");
        restored.Publish();
        Assert.Equal("", restored.CheckIntegrity());
    }

    /// <summary>Below feature level 0.8, a backup lacks the values of stored generated columns.</summary>
    [Theory]
    [InlineData("CREATE TABLE t (id, a, s AS (id + 1) STORED); CREATE UNIQUE INDEX once ON t (json_array(a))")]
    [InlineData("CREATE TABLE t (id PRIMARY KEY DESC, a, g AS (json_array(a)) UNIQUE, s AS (id + 1) STORED UNIQUE) WITHOUT ROWID")]
    [InlineData("CREATE TABLE t (s TEXT AS (v * 2) STORED, id INTEGER PRIMARY KEY, v REAL AS (id), a, g AS (json_array(a)) STORED UNIQUE)")]
    [InlineData("CREATE TABLE t (id INT, a TEXT COLLATE NOCASE, g ANY AS (json_array(a)) UNIQUE, s ANY AS ('0' || (a = 'OTHER') -- (,\n) STORED) STRICT")]
    [InlineData("CREATE TABLE t (id, a, s AS (id) STORED, g AS (nullif(json_quote(a) || id, '\"1\"1')) STORED NOT NULL)")]
    public void A_backup_without_stored_columns_is_restored_although_its_rows_now_violate_a_constraint(string schema)
    {
        const string Query = "SELECT id, a, quote(s) FROM t ORDER BY id";
        using Replica original = new(schema) { Level = FeatureLevel.Fifth }, restored = new(schema) { Level = FeatureLevel.Fifth };
        original.Run(Rows);
        restored.RestoreFrom(original);
        Assert.Equal(original.Digest(), restored.Digest());
        Assert.Equal(original.Run(Query), restored.Run(Query));

        restored.Run("DELETE FROM t WHERE id = 1");
        restored.Publish();
        Assert.Equal("", restored.CheckIntegrity());
    }

    [Fact]
    public void A_backup_is_restored_although_a_generated_column_now_violates_its_constraint()
    {
        const string Schema = "CREATE TABLE t (a, g AS (nullif(json_quote(a), '\"1\"')) NOT NULL); INSERT INTO t VALUES ('first'), (json('1')), ('last')";
        using Replica original = new(Schema), restored = new(Schema);
        original.Run("SELECT 1");
        restored.RestoreFrom(original);
        Assert.Equal("first;1;last", restored.Run("SELECT a FROM t"));
    }

    [Theory]
    [InlineData("CREATE TABLE t (a, z, g AS (json_quote(a)) STORED); CREATE INDEX wrapped ON t (g)", "UPDATE t SET z = 1", "DELETE FROM t WHERE z = 1")]
    [InlineData("CREATE TABLE t (a, z); CREATE INDEX wrapped ON t (z) WHERE json_array(a) = '[1]'", "DELETE FROM t WHERE rowid = 1",
        "SELECT a FROM t INDEXED BY wrapped WHERE json_array(a) = '[1]' AND z = 0")]
    public void A_command_that_fails_on_such_an_index_succeeds_when_the_engine_tries_it_again(string schema, string cause, string command)
    {
        using var replica = new Replica(schema) { Level = FeatureLevel.Sixth };
        replica.Run($"INSERT INTO t (a, z) VALUES (json('1'), 0); {cause}");
        replica.Publish();
        Assert.Contains("wrapped", Assert.Throws<IOException>(() => replica.Run(command)).Message, StringComparison.Ordinal);
        replica.Run(command);
    }

    [Fact]
    public void A_command_that_causes_the_mismatch_itself_is_not_reported_as_corruption_so_that_it_can_be_skipped()
    {
        const string Command = "INSERT INTO t (a, z) VALUES (json('1'), 0); UPDATE t SET z = 1; DELETE FROM t WHERE z = 1";
        using var replica = new Replica("CREATE TABLE t (a, z, g AS (json_quote(a)) STORED); CREATE INDEX wrapped ON t (g)") { Level = FeatureLevel.Sixth };
        replica.Run("SELECT 1");
        replica.Publish();
        Assert.Contains("wrapped", Assert.Throws<IOException>(() => replica.Run(Command)).Message, StringComparison.Ordinal);
    }
}
