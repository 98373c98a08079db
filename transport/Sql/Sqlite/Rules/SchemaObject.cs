using Microsoft.Data.Sqlite;

namespace DEngine.Sqlite;

/// <summary>A table, index, view or trigger of the application, as sqlite_schema describes it.</summary>
/// <param name="Type">"table", "index", "view" or "trigger".</param>
/// <param name="Name">The name of the object.</param>
/// <param name="Table">The table or view that the object belongs to.</param>
/// <param name="Sql">The statement that creates the object.</param>
/// <param name="IsVirtual">Whether the object is a virtual table.</param>
internal sealed record SchemaObject(string Type, string Name, string Table, string Sql, bool IsVirtual)
{
    private const string SelectSql = $"""
        SELECT type, name, tbl_name, sql, type = 'table' AND coalesce(rootpage, 0) = 0 FROM main.sqlite_schema
        WHERE sql IS NOT NULL AND name NOT LIKE 'sqlite\_%' ESCAPE '\' AND name <> '{WriteConnection.ReceiptTable}'
        """;

    public static List<SchemaObject> ReadAll(SqliteConnection connection) => connection.Select($"{SelectSql} ORDER BY rowid", Read);

    /// <summary>Reads a table with its indexes and triggers.</summary>
    public static List<SchemaObject> ReadAll(SqliteConnection connection, string table) =>
        connection.Select($"{SelectSql} AND tbl_name = ?1 COLLATE NOCASE ORDER BY rowid", Read, table);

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

    private static SchemaObject Read(SqliteDataReader row) => new(row.GetString(0), row.GetString(1), row.GetString(2), row.GetString(3), row.GetBoolean(4));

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
