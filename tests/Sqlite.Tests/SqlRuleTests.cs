using DEngine.Protocol.Identity;
using Microsoft.Data.Sqlite;
using SQLitePCL;

namespace DEngine.Sqlite.Tests;

public sealed class SqlRuleTests
{
    private const int NotReplicable = 23;

    private const string Schema = """
        CREATE TABLE t (id INTEGER PRIMARY KEY, v);
        CREATE TABLE counted (id INTEGER PRIMARY KEY AUTOINCREMENT, v UNIQUE);
        CREATE TABLE dated (v); CREATE INDEX by_day ON dated (date(v));
        CREATE VIEW local AS SELECT total_changes();
        """;

    public static TheoryData<string> RejectedEverywhere =>
    [
        "BEGIN", "COMMIT", "END", "ROLLBACK", "SAVEPOINT s", "RELEASE command", "INSERT OR /* */ ROLLBACK INTO t VALUES (1, 1)",
        "ATTACH ':memory:' AS other", "VACUUM", "ANALYZE temp", "EXPLAIN SELECT * FROM t", "PRAGMA user_version = 9", "/**/ pragma main.data_version",
        "SELECT * FROM pragma_data_version", "SELECT * FROM pragma_page_count", "SELECT * FROM pragma_database_list",
        "CREATE TEMP TABLE x (a)", "CREATE TABLE temp.x (a)", "CREATE TRIGGER temp.x AFTER INSERT ON t BEGIN SELECT 1; END",
        "CREATE TABLE x (a UNIQUE ON CONFLICT ROLLBACK)", "CREATE TRIGGER x AFTER INSERT ON t BEGIN SELECT RAISE(ROLLBACK, 'no'); END",
        "CREATE VIRTUAL TABLE x USING fts4(a)", "CREATE TABLE x (rowid, _ROWID_, oid)",
        "SELECT * FROM _dengine_receipts", "SELECT count(*) FROM _DENGINE_receipts", "DROP TABLE _dengine_receipts",
        "PRAGMA optimize", "SELECT sqlite_version()", "SELECT fts5_source_id()", "SELECT * FROM local",
        "SELECT datetime(0, 'unixepoch', 'localtime')", "SELECT time('12:00', 'utc')",
        "INSERT INTO dated VALUES ('now')",
        "INSERT INTO t VALUES (9223372036854775807, 1), (NULL, 2)", "INSERT INTO t VALUES (1, 1); UPDATE t SET id = 9223372036854775807",
        "INSERT INTO counted VALUES (1, 1); INSERT OR IGNORE INTO counted VALUES (9223372036854775807, 1)",
        "INSERT INTO counted VALUES (1, 1); UPDATE sqlite_sequence SET seq = 9223372036854775807",
        "INSERT INTO counted VALUES (1, 1); UPDATE sqlite_sequence SET seq = 9223372036854775807; INSERT INTO counted VALUES (NULL, 2)",
        "INSERT INTO counted VALUES (1, 1); UPDATE counted SET id = 9223372036854775807; INSERT INTO counted VALUES (NULL, 2)",
        "INSERT OR IGNORE INTO counted VALUES (1, 1), (9223372036854775807, 1), (NULL, 2)",
        "INSERT OR REPLACE INTO counted VALUES (9223372036854775807, 1), (NULL, 2)",
    ];

    [Theory]
    [MemberData(nameof(RejectedEverywhere))]
    [InlineData("CREATE TABLE x (a)")]
    [InlineData("DROP TABLE t")]
    [InlineData("ALTER TABLE t ADD COLUMN w")]
    [InlineData("BEGIN; COMMIT")]
    [InlineData("PRAGMA foreign_keys = OFF")]
    [InlineData("ANALYZE; DELETE FROM sqlite_stat1")]
    [InlineData("SELECT rootpage FROM sqlite_schema")]
    public void A_command_that_would_break_replication_is_rejected(string sql)
    {
        using var replica = new Replica(Schema);
        replica.Run("INSERT INTO dated VALUES ('2030-01-01')");
        Assert.Equal(NotReplicable, replica.Reject(sql).SqliteErrorCode);
        replica.Publish();
        Assert.Equal("1,0,0", replica.Run("SELECT (SELECT count(*) FROM dated), (SELECT count(*) FROM t), (SELECT count(*) FROM counted)"));
    }

    [Theory]
    [MemberData(nameof(RejectedEverywhere))]
    public void A_migration_that_would_break_replication_is_rejected(string sql)
    {
        using var replica = new Replica($"{Schema} {sql}");
        Assert.Equal(NotReplicable, replica.Reject("SELECT 1").SqliteErrorCode);
    }

    [Fact]
    public void A_NUL_character_in_SQL_is_rejected()
    {
        using var replica = new Replica(Schema);
        Assert.Equal(NotReplicable, replica.Reject("SELECT 1\0").SqliteErrorCode);
    }

    [Fact]
    public void A_command_cannot_reuse_a_statement_of_a_migration()
    {
        const string Sql = "DROP TABLE IF EXISTS t; CREATE TABLE t (a)";
        using var replica = new Replica(Sql);
        Assert.Equal(NotReplicable, replica.Reject(Sql).SqliteErrorCode);
    }

    [Fact]
    public void A_column_can_be_named_rollback_after_the_upgrade()
    {
        const string Use = "INSERT INTO deployments (id, rollback) VALUES (0, 1) RETURNING id OR rollback";
        using var replica = new Replica("CREATE TABLE deployments (id, [rollback])", "CREATE INDEX by_rollback ON deployments (rollback)")
        {
            Level = FeatureLevel.Sixth,
        };
        Assert.Equal(NotReplicable, replica.Reject(Use).SqliteErrorCode);
        Assert.Contains("dengine upgrade", replica.TryMigrate()?.Message, StringComparison.Ordinal);
        replica.Level = FeatureLevel.Seventh;
        Assert.Null(replica.TryMigrate());
        Assert.Equal("1", replica.Run(Use));
        Assert.Equal(NotReplicable, replica.Reject("UPDATE OR ROLLBACK deployments SET rollback = 2").SqliteErrorCode);
    }

    [Fact]
    public void Keywords_in_text_and_comments_are_allowed()
    {
        using var replica = new Replica(Schema);
        Assert.Equal("it's a ROLLBACK; PRAGMA", replica.Run("SELECT 'it''s a ROLLBACK; PRAGMA' AS \"rollback\" /* ROLLBACK */ -- ; VACUUM"));
    }

    [Theory]
    [InlineData("CURRENT_TIMESTAMP", "2031-02-03 04:05:06")]
    [InlineData("CURRENT_DATE || CURRENT_TIME", "2031-02-0304:05:06")]
    [InlineData("date() || time() || datetime()", "2031-02-0304:05:062031-02-03 04:05:06")]
    [InlineData("datetime(unixepoch(), 'unixepoch') = datetime(julianday() - 0.000005)", "1")]
    [InlineData("datetime('now') || date('NOW', '+1 day') || strftime('%f', 'now')", "2031-02-03 04:05:062031-02-0406.789")]
    [InlineData("time('subsec') || time('subsecond', '+1 hour') || time('now', 'subsec')", "04:05:06.78905:05:06.78904:05:06.789")]
    [InlineData("timediff('now', '2031-02-03') || timediff('now', 'subsec')", "+0000-00-00 04:05:06.789+0000-00-00 00:00:00.000")]
    [InlineData("date(CAST('now' || char(0) AS BLOB))", "2031-02-03")]
    [InlineData("strftime('%f')", "06.789")]
    [InlineData("datetime(CURRENT_TIMESTAMP, '-1 day', 'start of day')", "2031-02-02 00:00:00")]
    [InlineData("typeof(date('nonsense')) || typeof(date(NULL)) || typeof(strftime('', 0)) || strftime('now', 0)", "nullnulltextnow")]
    public void The_current_time_is_that_of_the_log_entry_in_statements_defaults_triggers_and_views(string expression, string expected)
    {
        using var replica = new Replica($"""
            CREATE TABLE t (a DEFAULT ({expression}), b);
            CREATE VIEW v AS SELECT {expression} AS c;
            CREATE TRIGGER fill AFTER INSERT ON t BEGIN UPDATE t SET b = {expression}; END
            """);
        Assert.Equal(string.Join(',', Enumerable.Repeat(expected, 4)), replica.Run($"INSERT INTO t DEFAULT VALUES; SELECT a, b, c, {expression} FROM t, v"));
    }

    [Theory]
    [InlineData("CREATE INDEX i ON t (a - unixepoch())")]
    [InlineData("CREATE INDEX i ON t (a) WHERE a > CURRENT_DATE")]
    [InlineData("CREATE TABLE g (a, b AS (random()) STORED)")]
    public void An_index_or_generated_column_cannot_depend_on_the_time_or_on_random_numbers(string sql)
    {
        using var replica = new Replica($"CREATE TABLE t (a); {sql}");
        replica.Reject("SELECT 1");
    }

    [Fact]
    public void The_inner_exception_has_the_codes_that_plain_SQLite_reports()
    {
        using var replica = new Replica("CREATE TABLE t (a UNIQUE)");
        var inner = Assert.IsType<SqliteException>(replica.Reject("INSERT INTO t VALUES (1), (1)").InnerException);
        Assert.Equal((raw.SQLITE_CONSTRAINT, raw.SQLITE_CONSTRAINT_UNIQUE), (inner.SqliteErrorCode, inner.SqliteExtendedErrorCode));
    }
}
