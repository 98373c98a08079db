using Microsoft.Data.Sqlite;

namespace DEngine.Sqlite.Tests;

/// <summary>
/// SQLite has no error codes for these cases, so only its wording identifies them. If an update of SQLite fails one of these tests, recognize the new
/// wording in addition to the old one.
/// </summary>
public sealed class SqliteWordingTests
{
    private const string Trigger = "CREATE TABLE t (a); CREATE TRIGGER r AFTER INSERT ON t BEGIN";

    /// <summary>Plain SQLite accepts each schema. Without the phrase, a replica would accept a migration that earlier releases have rejected.</summary>
    [Theory]
    [InlineData($"{Trigger} SELECT missing(); END", "no such function")]
    [InlineData("CREATE TABLE t (a DEFAULT (missing()))", "unknown function")]
    [InlineData($"{Trigger} SELECT 1 FROM t WHERE a = 'x' COLLATE missing; END", "no such collation")]
    [InlineData($"{Trigger} SELECT \"missing\"; END", "should this be a string literal")]
    public void A_migration_that_needs_a_missing_feature_fails(string schema, string phrase)
    {
        using SqliteConnection plain = Connections.Open(":memory:", SqliteOpenMode.Memory);
        plain.Run(schema);
        using var replica = new Replica(schema) { Version = 0 };
        Assert.Contains(phrase, replica.TryMigrate()?.Message);
    }

    /// <summary>SQLite itself rejects a migration that creates such a table, but a file from another program can contain one.</summary>
    [Fact]
    public void A_missing_tokenizer_is_recognized_in_an_imported_schema()
    {
        using SqliteConnection connection = Connections.Open(":memory:", SqliteOpenMode.Memory);
        connection.Run("CREATE VIRTUAL TABLE t USING fts5(a, tokenize = porter); PRAGMA writable_schema = ON");
        connection.ChangeSchema("UPDATE sqlite_schema SET sql = replace(sql, 'porter', 'missing')");
        Assert.Matches("no such tokenizer.* only SQLite's own", Assert.Single(SchemaRules.FindProblems(connection)));
    }

    /// <summary>Every replica can have such a row, so treating it as corruption could halt all of them.</summary>
    [Theory]
    [InlineData("NULL", "(a NOT NULL)", "NULL value in")]
    [InlineData("'1'", "(a INTEGER)", "TEXT value in")]
    [InlineData("1", "(a TEXT)", "NUMERIC value in")]
    [InlineData("'x'", "(a INTEGER) STRICT", "non-INTEGER value in")]
    public void A_value_that_does_not_fit_its_column_is_not_corruption(string value, string definition, string phrase)
    {
        using SqliteConnection connection = Connections.Open(":memory:", SqliteOpenMode.Memory);
        connection.Run($"CREATE TABLE t (a); INSERT INTO t VALUES ({value}); PRAGMA writable_schema = ON");
        connection.ChangeSchema($"UPDATE sqlite_schema SET sql = 'CREATE TABLE t {definition}'");
        Assert.Contains(phrase, AnySql.Read(connection, "PRAGMA integrity_check"));
        Assert.Empty(IntegrityCheck.Verify(connection, "t"));
    }
}
