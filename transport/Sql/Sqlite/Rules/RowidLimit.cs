using Microsoft.Data.Sqlite;

namespace DEngine.Sqlite;

/// <summary>
/// Keeps rowids away from the largest integer. Once a table contains that one, SQLite picks new rowids at random. With AUTOINCREMENT, it instead reports a
/// full disk, and may roll back the whole transaction. <see cref="WriteRules"/> checks each row that is written.
/// </summary>
internal static class RowidLimit
{
    /// <summary>The margin is more than one statement can use up with generated rowids.</summary>
    public const long Max = long.MaxValue - uint.MaxValue;

    public const string Function = "dengine_reject_rowid";

    public static readonly string Message = $"A rowid or INTEGER PRIMARY KEY must not exceed {Max}. Use a WITHOUT ROWID table for such keys.";

    private static readonly string FindCounterSql = $"SELECT 1 FROM sqlite_sequence WHERE CAST(seq AS INTEGER) > {Max}";

    /// <summary>Called after each statement of a migration that may have set an AUTOINCREMENT counter.</summary>
    /// <exception cref="SqliteException">The migration must be rolled back.</exception>
    public static void VerifyCounters(OwnStatements own)
    {
        if (own.SelectNumber(FindCounterSql) != 0) throw WriteRules.Reject(Message);
    }

    /// <summary>
    /// Adds a temporary trigger to each AUTOINCREMENT table that has none. SQLite advances the counter before it writes the row, and even if a conflict then
    /// skips the row.
    /// </summary>
    public static void AddTriggers(SqliteConnection connection)
    {
        const string Condition = "type = 'table' AND rootpage > 0 AND name NOT IN (SELECT tbl_name FROM temp.sqlite_schema) AND sql LIKE '%AUTOINCREMENT%'";
        foreach (string table in SchemaObject.ReadWhere(connection, Condition).Select(static item => item.Name))
        {
            if (TableLayout.Read(connection, table).Rowid is not { } rowid) continue;

            // A trigger keeps its name when its table is renamed, so the table's name would not be unique.
            long number = connection.SelectNumber("SELECT coalesce(max(rowid), 0) + 1 FROM temp.sqlite_schema");
            connection.Run($"""
                CREATE TEMP TRIGGER dengine_rowid_{number} BEFORE INSERT ON main.{SqlText.Quote(table)}
                WHEN new.{rowid} > {Max} BEGIN SELECT {Function}(); END
                """);
        }
    }

    /// <summary>
    /// Drops the trigger of an empty table that a statement fills with a plain INSERT ... SELECT, as the rebuild of a table does. With a trigger, SQLite would
    /// first copy all rows to a temporary file.
    /// </summary>
    /// <remarks>
    /// Without a conflict clause or another trigger, no row is skipped, so <see cref="WriteRules"/> sees every rowid that advances the counter. The statement
    /// can also violate the primary key, so SQLite keeps a statement journal, and an exhausted counter does not roll back the whole transaction.
    /// </remarks>
    /// <returns>True if <see cref="AddTriggers"/> must follow the statement.</returns>
    public static bool TryDropTriggerForCopy(SqliteConnection connection, string sql)
    {
        if (FindCopyTarget(sql) is not { } table) return false;
        const string Sql = "SELECT name FROM temp.sqlite_schema WHERE type = 'trigger' AND tbl_name = ?1 COLLATE NOCASE";
        if (connection.Select(Sql, static row => row.GetString(0), table) is not [var trigger]
            || connection.SelectNumber($"SELECT EXISTS (SELECT 1 FROM main.{SqlText.Quote(table)})") != 0
            || SchemaObject.ReadAll(connection, table).Exists(static item => item.Type == "trigger" || HasConflictClause(item.Sql)))
            return false;
        connection.Run($"DROP TRIGGER temp.{SqlText.Quote(trigger)}");
        return true;
    }

    /// <summary>Gives a connection that has run a migration the same triggers as a new one. A new column may have hidden the name of the rowid.</summary>
    public static void RenewTriggers(SqliteConnection connection)
    {
        foreach (string trigger in connection.Select("SELECT name FROM temp.sqlite_schema WHERE type = 'trigger'", static row => row.GetString(0)))
            connection.Run($"DROP TRIGGER temp.{SqlText.Quote(trigger)}");
        AddTriggers(connection);
    }

    private static string? FindCopyTarget(string sql)
    {
        if (!sql.Contains("SELECT", StringComparison.OrdinalIgnoreCase)) return null;
        ReadOnlySpan<SqlToken> tokens = [.. SqlTokenizer.Read(sql).Take(5)];
        if (!tokens.Skip("INSERT", "INTO") || HasConflictClause(sql)) return null;
        tokens.SkipMainSchema();
        return tokens is [var table, ..] ? table.Value : null;
    }

    private static bool HasConflictClause(string sql) => SqlTokenizer.Read(sql).Any(static token => token.Is("CONFLICT"));
}
