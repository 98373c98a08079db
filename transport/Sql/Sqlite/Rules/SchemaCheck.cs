using Microsoft.Data.Sqlite;
using SQLitePCL;

namespace DEngine.Sqlite;

/// <summary>
/// Verifies, before a migration is committed, that its result is consistent and can be restored from a snapshot. All methods throw a
/// <see cref="SqliteException"/> if the migration must be rolled back.
/// </summary>
internal static class SchemaCheck
{
    /// <summary>Checks every table, as release 0.7.0 does. The order of the checks decides which error a migration gets.</summary>
    public static void VerifyAll(SqliteConnection connection)
    {
        if (connection.Select("SELECT \"table\" FROM pragma_foreign_key_check LIMIT 1", static row => row.GetString(0)) is [var broken])
            throw ForeignKeyViolation(broken);
        foreach (TableLayout table in TableLayout.ReadAll(connection)) VerifyVirtualColumns(connection, table);
    }

    /// <summary>Reads rows only where the migration can have broken something.</summary>
    public static void VerifyChanges(SqliteConnection connection, MigrationChanges changes)
    {
        List<TableLayout> tables = [.. TableLayout.ReadAll(connection)];
        changes.Complete(connection);
        foreach (TableLayout table in tables)
        {
            // Preparing the check is enough to find a foreign key whose parent columns are no longer unique.
            using (sqlite3_stmt check = connection.Prepare($"PRAGMA main.foreign_key_check({SqlText.Quote(table.Name)})"))
            {
                if (CanViolateForeignKey(connection, table.Name, changes) && raw.sqlite3_step(check) == raw.SQLITE_ROW) throw ForeignKeyViolation(table.Name);
                connection.Check(raw.sqlite3_reset(check));
            }

            if (!changes.HasNewColumns(table.Name)) continue;
            VerifyVirtualColumns(connection, table);

            // A snapshot also selects the rowid, which exceeds SQLite's limit for a table that has the maximum number of columns.
            connection.Prepare(table.SelectSql(withStoredColumns: true)).Dispose();
        }
    }

    private static bool CanViolateForeignKey(SqliteConnection connection, string table, MigrationChanges changes)
    {
        foreach ((string parent, string from, string? to) in connection.Pragma(
            "foreign_key_list", table, static row => (row.GetString(2), row.GetString(3), row.IsDBNull(4) ? null : row.GetString(4))))
        {
            if (changes.CanGainKeys(table, FindSources(connection, table, from)) || changes.CanLoseKeys(parent, FindSources(connection, parent, to)))
                return true;
        }

        return false;
    }

    /// <summary>Returns the columns whose update can change a key column, or null if that is a generated column, which can depend on any other.</summary>
    /// <param name="connection">The write connection.</param>
    /// <param name="table">The name of the table.</param>
    /// <param name="column">The name of the key column, or null for the primary key.</param>
    private static List<string>? FindSources(SqliteConnection connection, string table, string? column)
    {
        List<SchemaColumn> columns = SchemaColumn.ReadAll(connection, table)
            .FindAll(candidate => column is null ? candidate.IsKey : column.Equals(candidate.Name, StringComparison.OrdinalIgnoreCase));
        return columns.Exists(static found => found.IsGenerated) ? null : columns.ConvertAll(static found => found.Name);
    }

    /// <summary>ADD COLUMN does not compute a virtual column for the existing rows, but a restore does, and must not fail on them.</summary>
    private static void VerifyVirtualColumns(SqliteConnection connection, TableLayout table)
    {
        foreach (string column in table.VirtualColumns) connection.SelectNumber($"SELECT count({column}) FROM {SqlText.Quote(table.Name)}");
    }

    private static SqliteException ForeignKeyViolation(string table) =>
        new($"The migration violates a foreign key of the table {table}.", raw.SQLITE_CONSTRAINT, raw.SQLITE_CONSTRAINT_FOREIGNKEY);
}
