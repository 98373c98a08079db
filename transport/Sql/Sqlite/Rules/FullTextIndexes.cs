using System.Text.RegularExpressions;
using Microsoft.Data.Sqlite;

namespace DEngine.Sqlite;

/// <summary>Checks the FTS5 tables, and keeps what FTS5 holds in memory from affecting the stored data.</summary>
internal static partial class FullTextIndexes
{
    /// <summary>The options that FTS5 keeps in memory after a rollback, unless it finds a stored value.</summary>
    private static readonly (string Name, string Value)[] DefaultOptions = [("rank", "'bm25()'"), ("secure-delete", "0"), ("insttoken", "0")];

    /// <summary>Rejects an index that does not match its external content, because FTS5 would later report the database as corrupted.</summary>
    /// <param name="connection">The write connection, at the end of a migration.</param>
    /// <param name="changes">Limits the check to the indexes that the migration can have affected, or null to check all.</param>
    /// <param name="rules">The rules for the migration.</param>
    /// <exception cref="SqliteException">The migration must be rolled back.</exception>
    public static void Verify(SqliteConnection connection, MigrationChanges? changes, RuleSet rules)
    {
        foreach (SchemaObject table in ReadTables(connection))
        {
            if (changes is null ? !MayHaveContent(table) : !IsAffected(connection, table, changes)) continue;
            try
            {
                RunCommand(connection, table.Name, "integrity-check", "1");
            }
            catch (SqliteException failure) when (SqliteErrors.IsSameOnEveryNode(failure))
            {
                throw new SqliteException(
                    $"The FTS5 index {table.Name} does not match its content. "
                        + $"End the migration with INSERT INTO {table.Name} ({table.Name}) VALUES ('rebuild'). {failure.Message}{rules.UpgradeAdvice}",
                    failure.SqliteErrorCode, failure.SqliteExtendedErrorCode);
            }
        }
    }

    /// <summary>Without stored values, an option that a rejected command has set would stay in effect on each node until that node restarts.</summary>
    public static void StoreDefaultOptions(SqliteConnection connection)
    {
        foreach (string name in ReadTables(connection).Select(static table => table.Name))
        {
            List<string> stored = connection.Select($"SELECT lower(k) FROM {SqlText.Quote($"{name}_config")}", static row => row.GetString(0));
            foreach ((string option, string value) in DefaultOptions.Where(option => !stored.Contains(option.Name)))
                RunCommand(connection, name, option, value);
        }
    }

    /// <summary>Reads the FTS5 tables. No other supported module has a shadow table with the suffix "_config".</summary>
    public static List<SchemaObject> ReadTables(SqliteConnection connection) => SchemaObject.ReadWhere(
        connection, "type = 'table' AND rootpage = 0 AND name || '_config' IN (SELECT name FROM pragma_table_list WHERE type = 'shadow')");

    public static bool MayHaveContent(SchemaObject table) => table.Sql.Contains("content", StringComparison.OrdinalIgnoreCase);

    /// <summary>
    /// Returns whether a table stores the number of rows in each segment. FTS5 keeps the count of rows without any token in memory, even across commits, and
    /// adds it to the next segment. The option's shortest accepted prefix is "contentl".
    /// </summary>
    public static bool CountsRows(SchemaObject table) => table.Sql.Contains("contentl", StringComparison.OrdinalIgnoreCase);

    /// <summary>
    /// Makes FTS5 read the version number of a table's options. 'rebuild' and 'delete-all' store the number that the connection last saw, which is 0 for a new
    /// connection, and too high after a rollback.
    /// </summary>
    public static void LoadState(SqliteConnection connection, string table)
    {
        try
        {
            connection.Run($"SELECT rowid FROM {SqlText.Quote(table)}('\"\"') LIMIT 1");
        }
        catch (SqliteException failure) when (SqliteErrors.IsSameOnEveryNode(failure))
        {
            // The table is unusable, which is an error only for the commands that use it.
        }
    }

    private static bool IsAffected(SqliteConnection connection, SchemaObject table, MigrationChanges changes) =>
        ContentOption().Matches(table.Sql).Select(static match => SqlText.Unquote(match.Groups[1].ValueSpan)).Any(content => content.Length > 0
            && (changes.HasWrites(table.Name) || changes.HasWrites(content) || !IsTable(connection, content)));

    /// <summary>Any change can affect a view.</summary>
    private static bool IsTable(SqliteConnection connection, string name) =>
        SchemaObject.ReadWhere(connection, "type = 'table' AND name = ?1 COLLATE NOCASE", name).Count > 0;

    /// <summary>FTS5 also accepts an option's prefix, such as "cont".</summary>
    [GeneratedRegex(
        """\b(?:c|co|con|cont|conte|conten|content)\s*=\s*('(?:[^']|'')*'|"(?:[^"]|"")*"|`(?:[^`]|``)*`|\[[^\]]*\]|[^\s,)'"`\[]+)""",
        RegexOptions.IgnoreCase | RegexOptions.CultureInvariant)]
    private static partial Regex ContentOption();

    private static void RunCommand(SqliteConnection connection, string table, string command, string value) =>
        connection.Run($"INSERT INTO {SqlText.Quote(table)} ({SqlText.Quote(table)}, rank) VALUES ('{command}', {value})");
}
