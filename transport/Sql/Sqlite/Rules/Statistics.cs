using Microsoft.Data.Sqlite;
using SQLitePCL;

namespace DEngine.Sqlite;

/// <summary>
/// Keeps the query planner's statistics the same on all replicas, both in the table sqlite_stat1 and in each connection's memory. They decide query plans,
/// and so the order of rows.
/// </summary>
internal static class Statistics
{
    /// <summary>
    /// Opens every virtual table. Call it before the statistics can change: an R*Tree reads its estimate when a connection first uses it, which only some
    /// replicas would have done by then.
    /// </summary>
    public static void ConnectVirtualTables(SqliteConnection connection)
    {
        foreach (SchemaObject table in SchemaObject.ReadAll(connection).Where(static item => item.IsVirtual))
        {
            try
            {
                connection.Prepare($"SELECT 1 FROM {SqlText.Quote(table.Name)}").Dispose();
            }
            catch (SqliteException failure) when (SqliteErrors.IsSameOnEveryNode(failure))
            {
                // The table is unusable, which is an error only for the commands that use it.
            }
        }
    }

    /// <summary>Completes a successful command or migration that can have changed the statistics.</summary>
    public static void Store(SqliteConnection connection)
    {
        if (SchemaObject.ReadWhere(connection, "name = 'sqlite_stat1'").Count == 0) return;

        // ANALYZE visits the tables and indexes in an order that depends on the connection's history, and only some builds of SQLite write sqlite_stat4.
        // The rows first move below all existing rowids, and then to 1, 2 and so on.
        long lowest = connection.SelectNumber("SELECT min(coalesce(min(rowid), 0), 0) FROM sqlite_stat1");
        connection.Run($"""
            DROP TABLE IF EXISTS sqlite_stat4;
            UPDATE sqlite_stat1 SET rowid = {lowest} - sorted.position
            FROM (SELECT rowid AS id, row_number() OVER (ORDER BY tbl, idx, stat) AS position FROM sqlite_stat1) AS sorted WHERE sqlite_stat1.rowid = sorted.id;
            UPDATE sqlite_stat1 SET rowid = {lowest} - rowid
            """);

        // A new schema version makes the connections of queries load the statistics again. Defensive mode ignores this pragma.
        int version = unchecked((int)connection.SelectNumber("PRAGMA schema_version") + 1);
        connection.Configure(raw.SQLITE_DBCONFIG_DEFENSIVE, false);
        try
        {
            connection.Run($"PRAGMA schema_version = {version}");
        }
        finally
        {
            connection.Configure(raw.SQLITE_DBCONFIG_DEFENSIVE, true);
        }
    }

    /// <summary>
    /// Makes the connection plan like a new one. Otherwise, it would keep statistics that were rolled back or deleted, and miss those that were inserted.
    /// Call it outside of savepoints, because SQLite then no longer knows that a rollback has to reload the schema.
    /// </summary>
    public static void Reload(SqliteConnection connection) => connection.Run("PRAGMA writable_schema = RESET");
}
