using Microsoft.Data.Sqlite;

namespace DEngine.Sqlite;

/// <summary>Checks and completes the FTS5 tables at the end of a migration.</summary>
internal static class FullTextIndexes
{
    /// <summary>The options that FTS5 keeps in memory after a rollback, unless it finds a stored value.</summary>
    private static readonly (string Name, string Value)[] DefaultOptions = [("rank", "'bm25()'"), ("secure-delete", "0"), ("insttoken", "0")];

    /// <summary>Rejects an index that does not match its external content, because FTS5 would later report the database as corrupted.</summary>
    /// <exception cref="SqliteException">The migration must be rolled back.</exception>
    public static void Verify(SqliteConnection connection)
    {
        foreach ((string name, _) in ReadTables(connection).Where(static table => table.Sql.Contains("content", StringComparison.OrdinalIgnoreCase)))
        {
            try
            {
                RunCommand(connection, name, "integrity-check", "1");
            }
            catch (SqliteException failure) when (SqliteErrors.IsSameOnEveryNode(failure))
            {
                throw new SqliteException(
                    $"The FTS5 index {name} does not match its content. End the migration with INSERT INTO {name} ({name}) VALUES ('rebuild'). "
                        + failure.Message,
                    failure.SqliteErrorCode, failure.SqliteExtendedErrorCode);
            }
        }
    }

    /// <summary>Without stored values, an option that a rejected command has set would stay in effect on each node until that node restarts.</summary>
    public static void StoreDefaultOptions(SqliteConnection connection)
    {
        foreach ((string name, _) in ReadTables(connection))
        {
            List<string> stored = connection.Select($"SELECT lower(k) FROM {Connections.Quote($"{name}_config")}", static row => row.GetString(0));
            foreach ((string option, string value) in DefaultOptions.Where(option => !stored.Contains(option.Name)))
                RunCommand(connection, name, option, value);
        }
    }

    /// <summary>Of the supported modules, only FTS5 has a shadow table with the suffix "_config".</summary>
    private static List<(string Name, string Sql)> ReadTables(SqliteConnection connection) => connection.Select(
        """
        SELECT name, sql FROM sqlite_schema
        WHERE type = 'table' AND rootpage = 0 AND name || '_config' IN (SELECT name FROM pragma_table_list WHERE type = 'shadow') ORDER BY rowid
        """,
        static row => (row.GetString(0), row.GetString(1)));

    private static void RunCommand(SqliteConnection connection, string table, string command, string value) =>
        connection.Run($"INSERT INTO {Connections.Quote(table)} ({Connections.Quote(table)}, rank) VALUES ('{command}', {value})");
}
