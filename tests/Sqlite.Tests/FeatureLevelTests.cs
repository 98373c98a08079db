using System.Text;
using DEngine.Protocol.Identity;
using Microsoft.Data.Sqlite;

namespace DEngine.Sqlite.Tests;

/// <summary>The rules that begin with feature level 0.8. An entry below that level keeps the result that release 0.7.0 gives it.</summary>
public sealed class FeatureLevelTests
{
    private const string Notes = "CREATE TABLE notes (text); INSERT INTO notes VALUES ('a'), ('b'), ('c')";

    private const string Family = """
        CREATE TABLE parents (id INTEGER PRIMARY KEY, name UNIQUE, note); CREATE TABLE children (parent REFERENCES parents, note);
        CREATE TABLE other (a); CREATE TRIGGER purge AFTER DELETE ON other BEGIN DELETE FROM parents; END;
        CREATE TABLE codes (code); CREATE UNIQUE INDEX by_code ON codes (code); CREATE TABLE coded (code REFERENCES codes (code));
        INSERT INTO parents VALUES (1, 'a', 0); INSERT INTO children VALUES (1, 0); INSERT INTO other VALUES (1)
        """;

    [Theory]
    [InlineData("DELETE FROM notes WHERE text IN (?1)", false)]
    [InlineData("DELETE FROM notes WHERE text IN (?1)", true)]
    [InlineData("DELETE FROM notes WHERE text = ?1 AND text <> '/p?2'", false)]
    public void An_array_with_more_elements_than_the_SQL_uses_fails_the_command(string sql, bool isArrayOfObjects)
    {
        using var replica = new Replica(new Arrays()) { Level = FeatureLevel.Fifth };
        Assert.Equal(1, replica.Send(new WithArray(sql, ["a", "b", "c"], isArrayOfObjects)));
        replica.Level = FeatureLevel.Sixth;
        Assert.Contains("json_each", Assert.Throws<ApplyFailedException>(() => replica.Send(new WithArray(sql, ["b", "c"], isArrayOfObjects))).Message);
        Assert.Equal("b;c", replica.Run("SELECT text FROM notes"));
    }

    [Theory]
    [InlineData("DELETE FROM notes WHERE text = ?1", true, 1)]
    [InlineData("DELETE FROM notes WHERE text IN (?1, ?2)", false, 2)]
    public void An_extra_argument_and_an_array_whose_elements_the_SQL_all_uses_are_accepted(string sql, bool isArrayOfObjects, int deleted)
    {
        using var replica = new Replica(new Arrays());
        Assert.Equal(deleted, replica.Send(new WithArray(sql, ["a", "b"], isArrayOfObjects)));
    }

    /// <summary>A violation that is planted in the file shows whether a migration reads the table.</summary>
    [Theory]
    [InlineData("")]
    [InlineData("CREATE TABLE more (a REFERENCES parents)")]
    [InlineData("ALTER TABLE children ADD more REFERENCES parents")]
    [InlineData("ALTER TABLE parents ADD more DEFAULT 1; CREATE INDEX by_note ON children (note)")]
    [InlineData("UPDATE children SET note = 1; UPDATE parents SET note = 1; INSERT INTO parents VALUES (2, 'b', 0)")]
    public void A_migration_does_not_check_foreign_keys_that_it_cannot_have_broken(string migration)
    {
        using var replica = new Replica(Family, migration) { Level = FeatureLevel.Fifth };
        replica.Run("SELECT 1");
        replica.Publish();
        using (SqliteConnection file = Connections.Open(replica.Database.Files.Current.Directory.DatabasePath, SqliteOpenMode.ReadWrite))
            file.Run("PRAGMA foreign_keys = OFF; INSERT INTO children VALUES (99, 0)");
        Assert.NotNull(replica.TryMigrate());
        replica.Level = FeatureLevel.Sixth;
        Assert.Null(replica.TryMigrate());
    }

    [Theory]
    [InlineData("DELETE FROM other")]
    [InlineData("INSERT OR REPLACE INTO parents VALUES (2, 'a', 0)")]
    [InlineData("UPDATE parents SET rowid = 2")]
    [InlineData("INSERT INTO parents VALUES (5, 'a', 0) ON CONFLICT (name) DO UPDATE SET id = 2")]
    [InlineData("DROP TABLE parents")]
    [InlineData("DROP INDEX by_code")]
    [InlineData("ALTER TABLE children ADD more DEFAULT 7 REFERENCES parents")]
    [InlineData("ALTER TABLE children RENAME parent TO p; UPDATE children SET p = 7; ALTER TABLE children RENAME p TO parent")]
    [InlineData("ALTER TABLE children RENAME TO away; INSERT INTO away VALUES (7, 0); ALTER TABLE away RENAME TO elsewhere")]
    public void A_migration_that_breaks_a_foreign_key_indirectly_fails(string migration)
    {
        using var replica = new Replica(Family, migration);
        replica.Run("SELECT 1");
        Assert.Contains("foreign key", replica.TryMigrate()?.Message);
    }

    [Fact]
    public void An_outdated_full_text_index_fails_only_the_migrations_that_touch_it()
    {
        using var replica = new Replica(
            "CREATE TABLE posts (body); CREATE VIRTUAL TABLE search USING fts5(body, content = 'posts')", "CREATE TABLE t (a)", "UPDATE posts SET body = 'x'")
        {
            Level = FeatureLevel.Fifth,
        };
        replica.Run("INSERT INTO posts VALUES ('tea')");
        Assert.Contains("dengine upgrade", replica.TryMigrate()?.Message);
        replica.Level = FeatureLevel.Sixth;
        Assert.Null(replica.TryMigrate());
        Assert.Contains("rebuild", replica.TryMigrate()?.Message);
    }

    [Fact]
    public void Snapshots_change_their_format_with_the_first_entry_at_the_new_level_also_on_a_restored_replica()
    {
        const string Schema = "CREATE TABLE t (a, wrapped AS (json_array(a)) STORED); INSERT INTO t VALUES (json('1'))";
        using Replica original = new(Schema) { Level = FeatureLevel.Fifth }, restored = new(Schema);
        original.Run("SELECT 1");
        Assert.DoesNotContain("application_id", Encoding.Latin1.GetString(original.Snapshot()[0]));
        original.Level = FeatureLevel.Sixth;
        original.Reject("SELECT json('{')");
        restored.RestoreFrom(original);
        Assert.Equal(original.Digest(), restored.Digest());
        Assert.Equal("[1]", restored.Run("SELECT wrapped FROM t"));
    }

    [Theory]
    [InlineData("SELECT datetime('now')")]
    [InlineData("SELECT unixepoch('subsec')")]
    [InlineData("INSERT INTO dated DEFAULT VALUES")]
    [InlineData("SELECT last_insert_rowid()")]
    [InlineData("SELECT changes()")]
    [InlineData("ANALYZE")]
    public void New_SQL_is_rejected_below_the_new_level(string sql)
    {
        using var replica = new Replica("CREATE TABLE dated (at DEFAULT (date('now')))") { Level = FeatureLevel.Fifth };
        SqlCommandException error = replica.Reject(sql);
        Assert.Equal(23, error.SqliteErrorCode);
        Assert.Contains("dengine upgrade", error.InnerException?.Message);
        replica.Level = FeatureLevel.Sixth;
        replica.Run(sql);
    }

    [Theory]
    [InlineData("SELECT ?")]
    [InlineData("SELECT ?2")]
    [InlineData("SELECT ?1, ?2; SELECT ?1, ?3")]
    public void New_parameters_are_rejected_below_the_new_level(string sql)
    {
        using var replica = new Replica(new Arrays()) { Level = FeatureLevel.Fifth };
        var command = new WithArray(sql, ["a", "b", "c"], IsArrayOfObjects: true);
        ApplyFailedException error = Assert.Throws<ApplyFailedException>(() => replica.Send(command));
        Assert.Equal(nameof(InvalidOperationException), error.ExceptionType);
        Assert.Contains("dengine upgrade", error.Message);
        replica.Level = FeatureLevel.Sixth;
        replica.Send(command);
    }

    [Theory]
    [InlineData("BEGIN TRANSACTION; CREATE TABLE more (a); COMMIT")]
    [InlineData("PRAGMA foreign_keys = 0; CREATE TABLE more (a)")]
    [InlineData("CREATE TABLE more (a); SELECT changes()")]
    [InlineData("CREATE TABLE more AS SELECT date('now') AS a")]
    [InlineData("CREATE TABLE more (a); ANALYZE")]
    public void A_migration_that_failed_under_the_old_rules_fails_again_in_a_replay(string migration)
    {
        using Replica original = new(Notes, migration) { Level = FeatureLevel.Fifth }, replayed = new(Notes, migration) { Level = FeatureLevel.Fifth };
        original.Run("SELECT 1");
        replayed.RestoreFrom(original);
        foreach (Replica replica in new[] { original, replayed })
        {
            replica.Raise();
            Assert.Equal(new CommandRejection(RejectionKind.Sql, 3, "23"), Reply.ReadRejection(replica.Apply(CommandFormat.Migrate)));
            Assert.Contains("dengine upgrade", replica.Database.Runner.Failures.Find(3)?.Cause.Message);

            // The upgrade alone does not run the migration. A new request does.
            replica.Level = FeatureLevel.Sixth;
            replica.Reject("SELECT * FROM more");
            Assert.Null(Reply.ReadRejection(replica.Apply(CommandFormat.Migrate)));
            replica.Run("SELECT * FROM more");
        }

        Assert.Equal(original.Digest(), replayed.Digest());
    }

    [Fact]
    public void A_schema_that_the_old_rules_accepted_does_not_block_later_migrations()
    {
        const string Schema = "CREATE TABLE t (a DEFAULT (time('now', 'localtime')), b CHECK (b IS NULL OR b < date('now')))";
        using var replica = new Replica(Schema, "ALTER TABLE t ADD c", "CREATE TABLE u (a DEFAULT (time('now', 'localtime')))") { Level = FeatureLevel.Fifth };
        replica.Run("INSERT INTO t VALUES (1, NULL)");
        replica.Level = FeatureLevel.Sixth;
        Assert.Null(replica.TryMigrate());
        replica.Run("INSERT INTO t (a) VALUES (2)");
        Assert.Equal(23, replica.Reject("INSERT INTO t (a, b) VALUES (3, '2000-01-01')").SqliteErrorCode);
        Assert.Contains("time zone", replica.TryMigrate()?.Message);
    }

    private sealed record WithArray(string Sql, string[] Values, bool IsArrayOfObjects) : ICommand<int>;

    private sealed class Arrays : AnySql
    {
        public Arrays()
            : base(Notes) =>
            AddCommand<WithArray, int>((db, command, _) => db.Execute(command.Sql, command.IsArrayOfObjects ? [.. command.Values] : (object[])command.Values));
    }
}
