using Microsoft.Data.Sqlite;
using SQLitePCL;

namespace DEngine.Sqlite;

/// <summary>Verifies, before a migration is committed, that its result is consistent and can be restored from a snapshot.</summary>
internal static class SchemaCheck
{
    /// <exception cref="SqliteException">The migration must be rolled back.</exception>
    public static void Verify(SqliteConnection connection)
    {
        if (connection.Select("SELECT \"table\" FROM pragma_foreign_key_check LIMIT 1", static row => row.GetString(0)) is [var broken])
            throw new SqliteException($"The migration violates a foreign key of the table {broken}.", raw.SQLITE_CONSTRAINT, raw.SQLITE_CONSTRAINT_FOREIGNKEY);

        foreach (TableLayout table in TableLayout.ReadAll(connection))
        {
            // ADD COLUMN does not compute a virtual column for the existing rows, but a restore does, and must not fail on them.
            foreach (string column in table.VirtualColumns) connection.SelectNumber($"SELECT count({column}) FROM {Connections.Quote(table.Name)}");
        }
    }
}
