namespace DEngine.Sqlite.Tests;

public sealed class IdentifierTests
{
    private static readonly string[] Statements =
    [
        "CREATE TABLE IF NOT EXISTS {0} (id INTEGER PRIMARY KEY AUTOINCREMENT, {0} NUM); INSERT INTO main.{0} VALUES (1, 2)",
        "CREATE TABLE main.{0} ({0} PRIMARY KEY, g AS (1) STORED) WITHOUT ROWID; INSERT INTO main.{0} VALUES (1)",
        "CREATE VIEW /* a */ main . {0} AS SELECT 1",
        "CREATE UNIQUE INDEX IF NOT EXISTS \"main\".{0} ON base (a)",
        "CREATE TRIGGER IF NOT EXISTS {0} AFTER INSERT ON base BEGIN SELECT 1; END",
        "CREATE VIRTUAL TABLE IF NOT EXISTS {0} USING fts5(a)",
    ];

    /// <summary>The keywords that SQLite also accepts as names, the names that the package uses itself, and awkward characters.</summary>
    public static TheoryData<string> Names =>
    [
        "IF", "if", "temp", "main", "nocase", "rowid", "oid", "unused", "replace", "virtual", "without", "if$", "true", "flush", "command",
        "dengine_rowid_1", "pragma_table_list", "pragma_foreign_key_check", "pragma_table_xinfo", "json_each",
        "[]", "[5]", "[?1]", "[a\"b'c]", "[a\" (]", "[ü;\n--]",
    ];

    [Theory]
    [MemberData(nameof(Names))]
    public void No_name_halts_a_replica_or_breaks_its_snapshot(string name)
    {
        int accepted = 0;
        foreach (string statement in Statements)
        {
            string[] migrations = ["CREATE TABLE base (a)", statement.Replace("{0}", name)];
            using Replica original = new(migrations), restored = new(migrations);
            original.Run("SELECT 1");
            accepted += original.TryMigrate() is null ? 1 : 0;
            restored.RestoreFrom(original);
            Assert.Equal(original.Run("INSERT INTO base VALUES (1) RETURNING a"), restored.Run("INSERT INTO base VALUES (1) RETURNING a"));
            Assert.Equal(original.Digest(), restored.Digest());
        }

        Assert.InRange(accepted, name.Equals("if", StringComparison.OrdinalIgnoreCase) ? Statements.Length : 2, Statements.Length);
    }

    [Fact]
    public void A_table_with_too_many_columns_for_a_snapshot_is_rejected_when_it_is_created()
    {
        using var replica = new Replica("", $"CREATE TABLE wide ({string.Join(", ", Enumerable.Range(0, 2000).Select(column => $"c{column}"))})");
        replica.Run("SELECT 1");
        Assert.Contains("too many columns", replica.TryMigrate()?.Message);
    }
}
