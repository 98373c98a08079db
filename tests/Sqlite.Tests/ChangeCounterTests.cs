namespace DEngine.Sqlite.Tests;

/// <summary>last_insert_rowid() and changes() work within one command.</summary>
public sealed class ChangeCounterTests
{
    private const string Schema = """
        CREATE TABLE t (id INTEGER PRIMARY KEY AUTOINCREMENT, v DEFAULT (last_insert_rowid())); CREATE TABLE log (id, changed);
        CREATE VIEW v AS SELECT 1 AS a;
        CREATE TRIGGER r INSTEAD OF INSERT ON v BEGIN
            INSERT INTO log VALUES (last_insert_rowid(), changes()); INSERT INTO t (id) VALUES (70); INSERT INTO log VALUES (last_insert_rowid(), changes());
        END;
        CREATE VIRTUAL TABLE search USING fts5(text)
        """;

    [Theory]
    [InlineData("SELECT 1 WHERE 0", "0,0")]
    [InlineData("INSERT INTO t (id) VALUES (NULL), (NULL)", "7,2")]
    [InlineData("INSERT INTO log (rowid) VALUES (5)", "5,1")]
    [InlineData("INSERT OR IGNORE INTO t (id) VALUES (5)", "0,0")]
    [InlineData("UPDATE t SET v = 1", "0,2")]
    [InlineData("INSERT INTO t (id) VALUES (8); INSERT INTO t DEFAULT VALUES RETURNING v", "8;9,1")]
    [InlineData("INSERT INTO v VALUES (1); SELECT * FROM log", "0,0;70,1;0,0")]
    [InlineData("INSERT INTO search (rowid, text) VALUES (40, 'tea'), (41, 'milk')", "41,2")]
    public void The_counters_see_only_the_statements_of_their_own_command(string sql, string expected)
    {
        using var replica = new Replica(Schema);
        replica.Run("INSERT INTO search VALUES ('earlier'); INSERT INTO t (id) VALUES (4), (5)");
        Assert.Equal(expected, replica.Run($"{sql}; SELECT last_insert_rowid(), changes()"));
    }
}
