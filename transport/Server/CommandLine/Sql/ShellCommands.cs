namespace DEngine.Server.CommandLine.Sql;

/// <summary>The commands of <c>dengine sql</c> that are not SQL. They have the names that sqlite3 and psql use.</summary>
internal static class ShellCommands
{
    public const string Help = """
        .tables, \dt                list the tables and views
        .schema [TABLE], \d TABLE   show the CREATE statements
        .mode table|csv|json        choose how rows are printed
        .headers on|off             print column names or not
        .help, \?                   show this list
        .quit, \q                   exit
        End a statement with a semicolon. Ctrl+C cancels the running one.
        """;

    public const string Tables = $"SELECT name, type {OwnObjects} AND type IN ('table', 'view') ORDER BY name";

    private const string OwnObjects =
        $"""FROM sqlite_schema WHERE name NOT LIKE 'sqlite\_%' ESCAPE '\' AND name <> '{DEngine.Sqlite.WriteConnection.ReceiptTable}'""";

    /// <summary>Returns the query for the statements that define one table, or all objects.</summary>
    public static string Schema(string? table)
    {
        string name = table is ['"', .. var quoted, '"'] ? quoted.Replace("\"\"", "\"", StringComparison.Ordinal) : table ?? "";
        string filter = table is null ? "" : $" AND tbl_name = '{name.Replace("'", "''", StringComparison.Ordinal)}' COLLATE NOCASE";
        return $"SELECT sql {OwnObjects} AND sql IS NOT NULL{filter} ORDER BY rowid";
    }
}
