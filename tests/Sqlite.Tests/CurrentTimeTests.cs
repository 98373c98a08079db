using Microsoft.Data.Sqlite;
using SQLitePCL;

namespace DEngine.Sqlite.Tests;

/// <summary>'now' is the command's time, and never reaches an index, a generated column or a check.</summary>
public sealed class CurrentTimeTests
{
    public static TheoryData<string> Schemas =>
    [
        "CREATE TABLE t (id INTEGER PRIMARY KEY, at DEFAULT (date('now'))); CREATE INDEX i ON t (date(at))",
        "CREATE TABLE t (id INTEGER PRIMARY KEY, at DEFAULT (date('now'))); CREATE INDEX i ON t (id) WHERE [DATE] (lower(at), '+1 day') > '2000'",
        "CREATE TABLE t (id INTEGER PRIMARY KEY, at DEFAULT (date('now')) CHECK (date(t.at) IS NOT NULL))",
        "CREATE TABLE t (id INTEGER PRIMARY KEY, at DEFAULT (date('now')), year AS (strftime('%Y', at)) STORED)",
        "CREATE TABLE t (id INTEGER PRIMARY KEY, at DEFAULT (date('now')), copy AS (at), age AS (timediff('2000-01-01', copy)))",
        "CREATE TABLE t (id INTEGER PRIMARY KEY, at DEFAULT (date('now'))) WITHOUT ROWID; CREATE INDEX i ON t (date(at))",
    ];

    [Theory]
    [MemberData(nameof(Schemas))]
    public void A_table_with_date_expressions_can_use_now_but_not_store_it(string schema)
    {
        using var replica = new Replica($"""
            {schema};
            CREATE TABLE inbox (at); CREATE TRIGGER forward AFTER INSERT ON inbox BEGIN INSERT INTO t (id, at) VALUES (9, new.at); END;
            CREATE TRIGGER touch AFTER UPDATE OF id ON t BEGIN UPDATE t SET at = date('now', '+1 day') WHERE id = new.id; END
            """);
        replica.Run("INSERT INTO t (id) VALUES (1), (2); UPDATE t SET id = 3 WHERE id = 2 AND date(at) = date('now')");
        foreach (string sql in new[]
        {
            "INSERT INTO t (id, at) VALUES (4, '2030-01-01'), (5, 'now')", "UPDATE t SET at = 'N' || 'ow' WHERE id = 1", "INSERT INTO inbox VALUES ('subsec')",
            "INSERT INTO t (id) VALUES (1) ON CONFLICT DO UPDATE SET at = 'now' RETURNING id", "REPLACE INTO t (id, at) VALUES (1, CAST('now' AS BLOB))",
        })
        {
            Assert.Contains("not even as data", replica.Reject(sql).InnerException?.Message);
        }

        Assert.Equal("1,2031-02-03;3,2031-02-04", replica.Run("SELECT id, at FROM t ORDER BY id"));
        replica.Publish();
        Assert.Equal("", replica.CheckIntegrity());
    }

    [Fact]
    public void A_row_that_a_partial_index_excludes_need_not_have_a_time_value()
    {
        using var replica = new Replica("""
            CREATE TABLE t (doc, at, seen DEFAULT (date('now'))); CREATE INDEX i ON t (date(doc ->> 'at')) WHERE json_valid(doc); CREATE INDEX j ON t (date(at))
            """);
        Assert.Equal("2031-02-03", replica.Run("INSERT INTO t (doc) VALUES ('plain text') RETURNING seen"));
        Assert.Contains("not even as data", replica.Reject("INSERT INTO t (doc, at) VALUES ('plain text', 'now')").InnerException?.Message);
    }

    [Theory]
    [InlineData("CREATE INDEX i ON t (date(at))")]
    [InlineData("CREATE UNIQUE INDEX i ON t (at) WHERE date(at) > 0")]
    [InlineData("ALTER TABLE t ADD day AS (date(at))")]
    [InlineData("ALTER TABLE t ADD other CHECK (date(at) IS NOT NULL)")]
    [InlineData("CREATE TABLE u (at, day AS (date(at)) STORED); INSERT INTO u SELECT at FROM t")]
    [InlineData("DELETE FROM t; INSERT INTO t VALUES (date('now')); CREATE INDEX i ON t (date(at)); INSERT INTO t VALUES ('now')")]
    public void A_migration_cannot_apply_a_date_expression_to_a_stored_now(string migration)
    {
        using var replica = new Replica("CREATE TABLE t (at); INSERT INTO t VALUES ('now')", migration);
        Assert.Equal("2031-02-03", replica.Run("SELECT date(at) FROM t"));
        Assert.Equal(raw.SQLITE_AUTH, Assert.IsType<SqliteException>(replica.TryMigrate()).SqliteErrorCode);
    }

    [Fact]
    public void A_foreign_key_cannot_carry_now_into_an_index()
    {
        using var replica = new Replica("""
            CREATE TABLE days (day PRIMARY KEY); CREATE TABLE t (day REFERENCES days ON UPDATE CASCADE); CREATE INDEX i ON t (date(day));
            INSERT INTO days VALUES ('2030-01-01'); INSERT INTO t SELECT day FROM days
            """);
        Assert.Contains("not even as data", replica.Reject("UPDATE days SET day = 'now'").InnerException?.Message);
    }

    [Fact]
    public void A_cached_statement_gets_the_time_of_each_command()
    {
        using var replica = new Replica("CREATE TABLE t (at DEFAULT (date('now')))");
        Assert.Equal("2031-02-03", replica.Run("INSERT INTO t DEFAULT VALUES RETURNING at"));
        replica.Now = replica.Now.AddDays(1);
        Assert.Equal("2031-02-04", replica.Run("INSERT INTO t DEFAULT VALUES RETURNING at"));
    }
}
