using System.Diagnostics;
using DEngine.Core.StateMachine.Durable;
using DEngine.Threads;
using Microsoft.Data.Sqlite;

namespace DEngine.Sqlite;

/// <summary>Reads the schema of the local copy of a database for the web UI. It never waits, so it also works without a leader. Thread-safe.</summary>
/// <remarks>
/// The bundled SQLite has no dbstat table, so measuring a table reads all its rows. That happens in the background, and only while the web UI is open.
/// </remarks>
internal sealed class OutlineReader
{
    /// <summary>The pause after a scan is this many times as long as the scan.</summary>
    private const int PausePerScan = 50;

    /// <summary>EF Core's history table is recognized by its columns, because an application can rename it.</summary>
    private static readonly string[] HistoryColumns = ["MigrationId", "ProductVersion"];

    private readonly Lock _lock = new();
    private volatile Dictionary<string, (long Rows, long Bytes)> _sizes = [];

    /// <summary>The timestamp at which the next scan may begin. It is never reached while one is running.</summary>
    private long _scanAt;

    /// <returns>Null if the database has no schema yet, or cannot be read now.</returns>
    public DatabaseOutline? TryRead(DatabaseFile? file)
    {
        if (TryQuery(file, Read) is not { } outline) return null;
        lock (_lock)
        {
            if (Stopwatch.GetTimestamp() < _scanAt) return outline;
            _scanAt = long.MaxValue;
        }

        _ = DedicatedThread.RunAsync(() => Scan(file, outline));
        return outline;
    }

    private static T? TryQuery<T>(DatabaseFile? file, Func<SqliteConnection, T> query)
    {
        QueryConnection? connection = null;
        try
        {
            return file is not null && QueryRunner.TryOpen(file, isForProvider: false, out connection) is null && connection is not null
                ? query(connection)
                : default;
        }
        catch (Exception failure) when (failure is SqliteException or DEngineException)
        {
            // If the cause lasts, the replica halts, and the web UI shows that instead.
            return default;
        }
        finally
        {
            connection?.Dispose();
        }
    }

    private static (long Rows, long Bytes)? Measure(SqliteConnection connection, string table)
    {
        IEnumerable<string> totals = SchemaColumn.ReadAll(connection, table)
            .Where(static column => !column.IsGenerated).Select(static column => $", total(octet_length({column.QuotedName}))");
        return connection.Select(
            $"SELECT count(*){string.Concat(totals)} FROM {SqlText.Quote(table)}",
            static row => (row.GetInt64(0), (long)Enumerable.Range(1, row.FieldCount - 1).Sum(row.GetDouble)))[0];
    }

    private DatabaseOutline Read(SqliteConnection connection)
    {
        TableOutline[] tables =
        [
            .. from table in connection.Select("PRAGMA main.table_list", static row => (Name: row.GetString(1), Type: row.GetString(2)))
               where table is { Type: not "shadow", Name: not WriteConnection.ReceiptTable } && !table.Name.StartsWith("sqlite_", StringComparison.Ordinal)
               select new TableOutline(
                   table.Name, table.Type, table.Type == "table" ? SchemaColumn.ReadAll(connection, table.Name).ConvertAll(static column => column.Name) : [])
               {
                   Size = _sizes.TryGetValue(table.Name, out (long Rows, long Bytes) size) ? size : null,
               },
        ];
        IEnumerable<string> migrations = tables.Where(static table => table.Columns.SequenceEqual(HistoryColumns)).SelectMany(table => connection.Select(
            $"SELECT CAST(MigrationId AS TEXT) FROM {SqlText.Quote(table.Name)} WHERE MigrationId NOTNULL", static row => row.GetString(0)));
        return new([.. tables.OrderBy(static table => table.Name, StringComparer.OrdinalIgnoreCase)], [.. migrations.Order(StringComparer.Ordinal)]);
    }

    private void Scan(DatabaseFile? file, DatabaseOutline outline)
    {
        long start = Stopwatch.GetTimestamp();
        try
        {
            Dictionary<string, (long Rows, long Bytes)> sizes = [];
            foreach (TableOutline table in outline.Tables.Where(static table => table.Type == "table"))
            {
                if (TryQuery(file, connection => Measure(connection, table.Name)) is { } size) sizes[table.Name] = size;
            }

            _sizes = sizes;
        }
        finally
        {
            long end = Stopwatch.GetTimestamp();
            lock (_lock) _scanAt = end + (PausePerScan * (end - start));
        }
    }
}
