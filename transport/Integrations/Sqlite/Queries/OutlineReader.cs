using DEngine.Core.StateMachine.Durable;
using Microsoft.Data.Sqlite;

namespace DEngine.Sqlite;

/// <summary>Reads the schema of the local copy of a database for the web UI. It never waits, so it also works without a leader.</summary>
internal static class OutlineReader
{
    /// <summary>EF Core's history table is recognized by its columns, because an application can rename it.</summary>
    private static readonly string[] HistoryColumns = ["MigrationId", "ProductVersion"];

    /// <returns>Null if the database has no schema yet, or cannot be read now.</returns>
    public static DatabaseOutline? TryRead(DatabaseFile? file)
    {
        QueryConnection? connection = null;
        try
        {
            return file is not null && QueryRunner.TryOpen(file, out connection) is null && connection is not null ? Read(connection) : null;
        }
        catch (Exception failure) when (failure is SqliteException or StateMachineHaltedException)
        {
            // If the cause lasts, the replica halts, and the web UI shows that instead.
            return null;
        }
        finally
        {
            connection?.Dispose();
        }
    }

    private static DatabaseOutline Read(SqliteConnection connection)
    {
        TableOutline[] tables =
        [
            .. from table in connection.Select("PRAGMA main.table_list", static row => (Name: row.GetString(1), Type: row.GetString(2)))
               where table is { Type: not "shadow", Name: not WriteConnection.ReceiptTable } && !table.Name.StartsWith("sqlite_", StringComparison.Ordinal)
               select new TableOutline(
                   table.Name, table.Type, table.Type == "table" ? connection.Pragma("table_xinfo", table.Name, static row => row.GetString(1)) : []),
        ];
        IEnumerable<string> migrations = tables.Where(static table => table.Columns.SequenceEqual(HistoryColumns)).SelectMany(table => connection.Select(
            $"SELECT CAST(MigrationId AS TEXT) FROM {Connections.Quote(table.Name)} WHERE MigrationId NOTNULL", static row => row.GetString(0)));
        return new([.. tables.OrderBy(static table => table.Name, StringComparer.OrdinalIgnoreCase)], [.. migrations.Order(StringComparer.Ordinal)]);
    }
}
