using Microsoft.Data.Sqlite;

namespace DEngine.Sqlite.Tests;

/// <summary>ANALYZE works, and every replica plans with the same statistics. The order of the rows shows which index a command has used.</summary>
public sealed class StatisticsTests
{
    private const string Schema = """
        CREATE TABLE tasks (id INTEGER PRIMARY KEY, owner, deleted);
        CREATE INDEX by_owner ON tasks (owner, id DESC); CREATE INDEX by_flag ON tasks (deleted, id);
        WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n WHERE i < 200) INSERT INTO tasks SELECT i, i % 100, 0 FROM n;
        CREATE VIRTUAL TABLE boxes USING rtree(id, low, high); INSERT INTO boxes VALUES (1, 2, 3); CREATE VIRTUAL TABLE search USING fts5(text)
        """;

    private const string Probe = "SELECT id FROM tasks WHERE owner = 7 AND deleted = 0", ByOwner = "107;7", ByFlag = "7;107";

    [Theory]
    [InlineData("SELECT 1", "", ByFlag)]
    [InlineData("ANALYZE", "", ByOwner)]
    [InlineData("ANALYZE main.tasks; INSERT INTO search VALUES ('tea')", "", ByOwner)]
    [InlineData("ANALYZE; SELECT json('{')", "", ByFlag)]
    [InlineData("SELECT 1", "ANALYZE", ByOwner)]
    [InlineData("SELECT 1", "ANALYZE; SELECT json('{')", ByFlag)]
    [InlineData("ANALYZE", "DELETE FROM sqlite_stat1", ByFlag)]
    [InlineData("ANALYZE", "DROP TABLE sqlite_stat1", ByFlag)]
    [InlineData("ANALYZE", "DELETE FROM sqlite_stat1; ANALYZE sqlite_schema; SELECT json('{')", ByOwner)]
    [InlineData("ANALYZE", "ALTER TABLE tasks RENAME TO away; ALTER TABLE away RENAME TO tasks", ByOwner)]
    [InlineData("ANALYZE", "DROP TABLE boxes; DROP TABLE search; DROP TABLE tasks;" + Schema, ByFlag)]
    [InlineData(
        "SELECT 1", "ANALYZE sqlite_schema; INSERT INTO sqlite_stat1 VALUES ('tasks', 'by_owner', '200 2 1'), ('tasks', 'by_flag', '200 200 1')", ByOwner)]
    public void A_continuous_and_a_restored_replica_use_the_same_plan(string command, string migration, string expected)
    {
        using Replica continuous = new(Schema, migration), restored = new(Schema, migration);
        Assert.Equal(ByFlag, continuous.Run(Probe));
        continuous.Publish();
        _ = Record.Exception(() => continuous.Run(command));
        if (migration != "") continuous.TryMigrate();
        Assert.Equal(expected, continuous.Run(Probe));
        restored.RestoreFrom(continuous);
        Assert.Equal(expected, restored.Run(Probe));
        Assert.All([continuous, restored], replica => Assert.Equal("1", replica.Run("SELECT id FROM boxes WHERE low > 0; ANALYZE")));
        Assert.Equal(continuous.Digest(), restored.Digest());
    }

    [Fact]
    public void An_open_query_connection_uses_the_statistics_of_each_ANALYZE()
    {
        using var replica = new Replica(Schema);
        replica.Run("ANALYZE boxes_node");
        replica.Publish();
        using SqliteConnection reader = Connections.Open(replica.Database.Files.Current.Directory.DatabasePath, SqliteOpenMode.ReadOnly);
        Assert.Equal(ByFlag, AnySql.Read(reader, Probe));
        replica.Run("ANALYZE");
        replica.Publish();
        Assert.Equal(ByOwner, AnySql.Read(reader, Probe));
    }

    [Fact]
    public void The_statistics_omit_the_internal_receipt_table_because_it_differs_between_nodes()
    {
        using var replica = new Replica("CREATE TABLE t (a); INSERT INTO t VALUES (1)");
        replica.Run("SELECT 1");
        replica.Publish();
        using (SqliteConnection file = Connections.Open(replica.Database.Files.Current.Directory.DatabasePath, SqliteOpenMode.ReadWrite))
            file.Run($"INSERT INTO {WriteConnection.ReceiptTable} VALUES (1, x'00')");
        Assert.Equal("t,1", replica.Run("ANALYZE; SELECT tbl, stat FROM sqlite_stat1"));
    }
}
