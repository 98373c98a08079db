using Microsoft.Data.Sqlite;

namespace DEngine.Sqlite;

/// <summary>A table, index, view or trigger, as sqlite_schema describes it.</summary>
/// <param name="Type">"table", "index", "view" or "trigger".</param>
/// <param name="Name">The name of the object.</param>
/// <param name="Table">The table or view that the object belongs to.</param>
/// <param name="Sql">The statement that creates the object. It is empty for the index of a constraint.</param>
/// <param name="IsVirtual">Whether the object is a virtual table.</param>
internal sealed record SchemaObject(string Type, string Name, string Table, string Sql, bool IsVirtual)
{
    /// <summary>The condition that excludes the objects of SQLite and of the engine. EF Core's commands store it in the log.</summary>
    public const string OfApplication = $"""name NOT LIKE 'sqlite\_%' ESCAPE '\' AND name <> '{WriteConnection.ReceiptTable}'""";

    /// <summary>Reads the application's objects.</summary>
    public static List<SchemaObject> ReadAll(SqliteConnection connection) => ReadWhere(connection, $"sql IS NOT NULL AND {OfApplication}");

    /// <summary>Reads a table with its indexes and triggers.</summary>
    public static List<SchemaObject> ReadAll(SqliteConnection connection, string table) =>
        ReadWhere(connection, $"sql IS NOT NULL AND {OfApplication} AND tbl_name = ?1 COLLATE NOCASE", table);

    /// <summary>Reads the objects whose rows in sqlite_schema meet a condition, in the order of their creation.</summary>
    public static List<SchemaObject> ReadWhere(SqliteConnection connection, string condition, string? parameter = null) => connection.Select(
        $"SELECT type, name, tbl_name, coalesce(sql, ''), type = 'table' AND coalesce(rootpage, 0) = 0 FROM sqlite_schema WHERE {condition} ORDER BY rowid",
        static row => new SchemaObject(row.GetString(0), row.GetString(1), row.GetString(2), row.GetString(3), row.GetBoolean(4)), parameter);

    /// <summary>Finds the calls of functions, including nested ones. A view has none, because it need not be used by a command.</summary>
    public List<FunctionCall> FindCalls()
    {
        List<FunctionCall> calls = [];
        if (IsVirtual || Type == "view") return calls;
        SqlToken[] tokens = [.. SqlTokenizer.Read(Sql)];
        if (Type == "trigger") AddCalls(calls, tokens, isRepeatable: false);
        if (Type == "index") AddCalls(calls, tokens.AsSpan(Array.FindIndex(tokens, static token => token.Is('(')) + 1), isRepeatable: true);
        for (int i = 1; Type == "table" && i < tokens.Length; i++)
        {
            // Outside these clauses, a name before a parenthesis is a type or a table.
            SqlToken clause = tokens[i - 1];
            if (!tokens[i].Is('(') || !(clause.Is("DEFAULT") || clause.Is("CHECK") || clause.Is("AS"))) continue;
            foreach (SqlToken[] expression in ReadArguments(tokens.AsSpan(i + 1))) AddCalls(calls, expression, isRepeatable: !clause.Is("DEFAULT"));
        }

        return calls;
    }

    /// <summary>Returns the generated columns of a table.</summary>
    public List<(string Name, SqlToken[] Expression)> ReadGeneratedColumns()
    {
        List<(string Name, SqlToken[] Expression)> columns = [];
        foreach (SqlToken[] column in ReadArguments([.. SqlTokenizer.Read(Sql).SkipWhile(static token => !token.Is('(')).Skip(1)]))
        {
            for (int i = 2; i < column.Length; i++)
            {
                if (column[i].Is('(') && column[i - 1].Is("AS") && ReadArguments(column.AsSpan(i + 1)) is [var expression])
                    columns.Add((column[0].Value, expression));
            }
        }

        return columns;
    }

    private static void AddCalls(List<FunctionCall> calls, ReadOnlySpan<SqlToken> tokens, bool isRepeatable)
    {
        for (int i = 1; i < tokens.Length; i++)
        {
            if (tokens[i].Is('(') && tokens[i - 1].Kind is TokenKind.Word or TokenKind.QuotedName)
                calls.Add(new FunctionCall(tokens[i - 1].Value.ToLowerInvariant(), ReadArguments(tokens[(i + 1)..]), isRepeatable));
        }
    }

    /// <summary>Splits the tokens after an opening parenthesis at their commas, up to the matching closing one.</summary>
    private static List<SqlToken[]> ReadArguments(ReadOnlySpan<SqlToken> tokens)
    {
        List<SqlToken[]> arguments = [];
        for (int i = 0, start = 0, depth = 1; i < tokens.Length && depth > 0; i++)
        {
            depth += tokens[i].Is('(') ? 1 : tokens[i].Is(')') ? -1 : 0;
            if (depth > 1 || (depth == 1 && !tokens[i].Is(','))) continue;
            if (i > start) arguments.Add(tokens[start..i].ToArray());
            start = i + 1;
        }

        return arguments;
    }
}
