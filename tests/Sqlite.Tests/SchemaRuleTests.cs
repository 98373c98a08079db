using Microsoft.Data.Sqlite;

namespace DEngine.Sqlite.Tests;

/// <summary>Constructs that cannot be replicated are detected in the schema, before any command uses them.</summary>
public sealed class SchemaRuleTests
{
    public static TheoryData<string, string> Unsupported => new()
    {
        { "CREATE TABLE t (a DEFAULT (datetime('now', 'LOCALTIME')))", "time zone" },
        { "CREATE TABLE t (a); CREATE TRIGGER r AFTER INSERT ON t BEGIN UPDATE t SET a = strftime('%s', a, 'utc'); END", "time zone" },
        { "CREATE TABLE t (a CHECK (a <= date('now')))", "'now'" },
        { "CREATE TABLE t (a, age AS (timediff(a, 'now')))", "'now'" },
        { "CREATE TABLE t (a); CREATE INDEX i ON t (a) WHERE a > \"unixepoch\"('subsec')", "'now'" },
        { "CREATE TABLE t (a CHECK (a >= date()))", "date() means 'now'" },
        { "CREATE TABLE t (a); CREATE TRIGGER r AFTER DELETE ON t BEGIN SELECT 1 FROM main.sqlite_schema; END", "cannot read" },
        { "CREATE TABLE t (a); CREATE TRIGGER r AFTER DELETE ON t BEGIN SELECT 1 FROM pragma_index_list('t'); END", "pragma_index_list" },
        {
            "CREATE TABLE t (a INTEGER PRIMARY KEY AUTOINCREMENT); CREATE TRIGGER r AFTER DELETE ON t BEGIN UPDATE sqlite_sequence SET seq = 0; END",
            "internal tables"
        },
        { "CREATE TABLE t (a DEFAULT (sqlite_version()))", "sqlite_version" },
        { "CREATE TABLE t (a DEFAULT (uuid()))", "uuid" },
        { "CREATE TABLE t (a); CREATE TRIGGER r AFTER UPDATE OF a ON t BEGIN SELECT notify(); END", "notify" },
        { "CREATE TABLE t (a); CREATE TRIGGER r AFTER DELETE ON t BEGIN SELECT total_changes(); END", "total_changes" },
        { "CREATE TABLE t (a); CREATE TRIGGER r AFTER DELETE ON t BEGIN SELECT 1 FROM sqlite_master; END", "sqlite_master" },
        { "CREATE VIEW v AS SELECT 1 AS a; CREATE TRIGGER r INSTEAD OF INSERT ON v BEGIN SELECT notify(); END", "notify" },
        { "CREATE TABLE t (a UNIQUE ON CONFLICT ROLLBACK)", "ROLLBACK" },
        { "CREATE VIRTUAL TABLE t USING fts4(a)", "fts4" },
        { "CREATE TABLE t (rowid, _rowid_, oid)", "rowid" },
        { "CREATE TABLE p (a); CREATE TABLE t (a REFERENCES p (a))", "foreign key mismatch" },
    };

    [Theory]
    [MemberData(nameof(Unsupported))]
    public void A_problem_is_found_in_any_database(string schema, string reason) => Assert.Contains(reason, Assert.Single(FindProblems(schema)));

    [Theory]
    [MemberData(nameof(Unsupported))]
    public void A_migration_that_adds_a_problem_fails(string schema, string reason)
    {
        using var replica = new Replica(schema) { Version = 0 };
        Assert.Contains(reason, replica.TryMigrate()?.Message);
    }

    /// <summary>A migration cannot create these, but plain SQLite can. A replica could no longer read its schema.</summary>
    [Theory]
    [InlineData("CREATE TABLE t (a); CREATE INDEX live ON t (a) WHERE a > unixepoch()")]
    [InlineData("CREATE TABLE t (a, age AS (strftime('%s') - a))")]
    public void A_date_function_without_a_time_is_found_in_an_imported_schema(string schema) =>
        Assert.Contains("means 'now'", Assert.Single(FindProblems(schema)));

    [Fact]
    public void Every_problem_is_reported_with_its_object() => Assert.Collection(
        FindProblems("""
            CREATE TABLE a (x DEFAULT (time('now', 'localtime'))); CREATE TABLE b (x COLLATE custom); CREATE INDEX i ON b (x); CREATE TABLE c (x DEFAULT (f()))
            """),
        problem => Assert.StartsWith("The table a", problem),
        problem => Assert.StartsWith("The table b", problem),
        problem => Assert.StartsWith("The table c", problem));

    [Fact]
    public void An_ordinary_schema_has_no_problems() => Assert.Empty(FindProblems("""
        CREATE TABLE time (id INTEGER PRIMARY KEY AUTOINCREMENT, at DATETIME(6) DEFAULT (datetime('now')) CHECK (at IS datetime(at)), note DEFAULT 'utc');
        CREATE INDEX by_day ON time (date(at), strftime('now', at));
        CREATE VIEW local AS SELECT datetime(at, 'localtime'), custom(at) FROM time;
        CREATE VIRTUAL TABLE search USING fts5(note, content = time); CREATE VIRTUAL TABLE boxes USING rtree(id, low, high);
        CREATE TRIGGER r AFTER INSERT ON time BEGIN INSERT INTO search (rowid, note) VALUES (last_insert_rowid(), 'rollback'); DELETE FROM later; END;
        CREATE TRIGGER s AFTER UPDATE ON time BEGIN
            INSERT INTO boxes SELECT key, 0, 1 FROM json_each(new.note); INSERT INTO search (note) SELECT seq FROM sqlite_sequence;
        END;
        ANALYZE; VACUUM
        """));

    private static List<string> FindProblems(string schema)
    {
        using SqliteConnection connection = Connections.Open(":memory:", SqliteOpenMode.Memory);
        connection.CreateCollation("custom", string.CompareOrdinal);
        connection.Run($"{schema}; PRAGMA query_only = ON");
        return SchemaRules.FindProblems(connection);
    }
}
