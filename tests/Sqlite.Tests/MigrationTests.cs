using DEngine.Sqlite.Tests.Provider;

namespace DEngine.Sqlite.Tests;

public sealed class MigrationTests
{
    private const string Schema = """
        CREATE TABLE parent (id INTEGER PRIMARY KEY AUTOINCREMENT, body);
        CREATE TABLE child (id REFERENCES parent ON DELETE CASCADE);
        INSERT INTO parent VALUES (1, 'same'), (2, 'same'); INSERT INTO child VALUES (1), (2);
        """;

    [Fact]
    public void The_error_names_which_of_several_migrations_failed()
    {
        using var replica = new Replica("CREATE TABLE t (a)", "DROP TABLE missing", "CREATE TABLE u (a)") { Version = 3 };
        Assert.StartsWith("In migration 2: ", replica.Reject("SELECT 1").InnerException!.Message, StringComparison.Ordinal);
    }

    [Fact]
    public void Rebuilding_a_table_keeps_the_rows_that_reference_it_and_foreign_keys_apply_again_afterward()
    {
        using var replica = new Replica(
            Schema, "CREATE TABLE next (id INTEGER PRIMARY KEY); INSERT INTO next SELECT id FROM parent; DROP TABLE parent; ALTER TABLE next RENAME TO parent");
        replica.Run("SELECT 1");
        replica.Raise();
        Assert.Equal("1", replica.Run("DELETE FROM parent WHERE id = 2; SELECT id FROM child"));
        replica.Reject("SELECT body FROM parent");
    }

    [Theory]
    [InlineData("CREATE UNIQUE INDEX one ON parent (body)")]
    [InlineData("DELETE FROM parent")]
    [InlineData("INSERT OR REPLACE INTO parent VALUES (9223372036854775807, 1), (NULL, 2)")]
    [InlineData("ALTER TABLE parent ADD COLUMN owner AS (body ->> 'owner')")]
    [InlineData("CREATE VIRTUAL TABLE search USING fts5(a); INSERT INTO search VALUES ('a'); not sql")]
    [InlineData("CREATE VIRTUAL TABLE search USING fts5(body, content = parent, content_rowid = id)")]
    public void A_failed_migration_leaves_the_database_unchanged(string sql)
    {
        using var replica = new Replica(Schema, $"CREATE TABLE added (a); {sql}");
        replica.Run("SELECT 1");
        string before = replica.Digest();
        replica.Raise();
        Assert.Equal(before, replica.Digest());
        Assert.True(replica.Reject("INSERT INTO child VALUES (9)").IsConstraintViolation);
        replica.Reject("INSERT OR REPLACE INTO parent VALUES (9223372036854775807, 1), (NULL, 2)");
    }

    [Fact]
    public void A_migration_can_alter_and_replace_a_table_with_AUTOINCREMENT()
    {
        using var replica = new Replica(Schema, """
            ALTER TABLE parent RENAME COLUMN id TO number; ALTER TABLE parent DROP COLUMN body; ALTER TABLE parent RENAME TO old; -- not; a statement
            CREATE TABLE parent (id INTEGER PRIMARY KEY AUTOINCREMENT, body DEFAULT 'a;b');; INSERT INTO parent (id) SELECT number FROM old;
            ALTER TABLE parent ADD COLUMN _rowid_; /* the end; */
            """);
        replica.Run("SELECT 1");
        replica.Raise();
        Assert.Equal("3,a;b", replica.Run("INSERT INTO parent (_rowid_) VALUES ('text') RETURNING id, body"));
        replica.Reject("INSERT OR REPLACE INTO parent (id) VALUES (9223372036854775807), (NULL)");
        replica.Reject("INSERT OR REPLACE INTO old VALUES (9223372036854775807), (NULL)");
    }

    [Fact]
    public void The_limit_on_rowids_applies_to_a_table_that_a_migration_creates_twice()
    {
        const string Create = "CREATE TABLE t (id INTEGER PRIMARY KEY AUTOINCREMENT);";
        using var replica = new Replica($"{Create}DROP TABLE t;{Create}INSERT OR REPLACE INTO t VALUES (9223372036854775807), (NULL)");
        Assert.Equal(23, replica.Reject("SELECT 1").SqliteErrorCode);
    }

    [Theory]
    [InlineData("not sql")]
    [InlineData("SELECT ?1")]
    public void The_first_command_of_a_cluster_names_the_migration_that_has_failed(string sql)
    {
        using var replica = new Replica(sql);
        Assert.StartsWith("The migration from version 0 to 1", Assert.ThrowsAny<Exception>(() => replica.Run("SELECT 1")).Message, StringComparison.Ordinal);
    }

    [Fact]
    public void A_new_cluster_runs_all_migrations_up_to_its_version()
    {
        using var replica = new Replica("CREATE TABLE t (a)", "", "ALTER TABLE t ADD COLUMN b CHECK (b > 0)", "DROP TABLE t") { Version = 3 };
        Assert.Equal("1,2", replica.Run("INSERT INTO t VALUES (1, 2) RETURNING *"));
    }

    [Theory]
    [InlineData("(1), (1)", "replacement;third")]
    [InlineData("(1), (2)", "original;third")]
    public void A_replacement_runs_in_place_of_a_failed_migration_and_only_from_its_own_version(string rows, string expected)
    {
        using var replica = new Replica(new Corrected());
        replica.Run($"INSERT INTO t VALUES {rows}");
        replica.Raise();
        replica.Raise();
        Assert.DoesNotContain("replacement", replica.Run("SELECT name FROM steps"), StringComparison.Ordinal);
        replica.Raise();
        Assert.Equal(expected, replica.Run("SELECT name FROM steps ORDER BY rowid"));
    }

    [Fact]
    public void A_new_cluster_runs_the_replacement_instead_of_the_original()
    {
        using var replica = new Replica(new Corrected()) { Version = 4 };
        Assert.Equal("replacement;third", replica.Run("SELECT name FROM steps ORDER BY rowid"));
    }

    [Fact]
    public void A_new_cluster_that_rejects_a_deployed_migration_names_a_remedy_that_works()
    {
        string[] migrations = ["CREATE TABLE t (a, at DEFAULT (datetime('now', 'localtime')))", "ALTER TABLE t DROP COLUMN at"];
        using Replica rejecting = new(migrations[0]), corrected = new(migrations) { Version = 2 };
        Assert.Contains("add a later one that removes the unsupported object", rejecting.Reject("SELECT 1").Message, StringComparison.Ordinal);
        Assert.Equal("1", corrected.Run("INSERT INTO t VALUES (1) RETURNING *"));
    }

    [Fact]
    public async Task A_schema_change_that_is_rejected_at_a_connection_names_the_remedy_for_EF_Core()
    {
        await using ProviderCluster cluster = await ProviderCluster.StartAsync("CREATE TABLE t (a)");
        Assert.Contains("correct that migration", ProviderCluster.Describe(cluster.Open(), "CREATE INDEX i ON t (json_array(a))"), StringComparison.Ordinal);
    }

    private sealed class Corrected : AnySql
    {
        public Corrected()
            : base(
                "CREATE TABLE t (a); CREATE TABLE steps (name)",
                "INSERT INTO steps VALUES ('original'); CREATE UNIQUE INDEX one ON t (a)",
                "INSERT INTO steps VALUES ('third')") => AddMigration(4, "INSERT INTO steps VALUES ('replacement')", replaces: 2);
    }
}
