using Microsoft.Data.Sqlite;

namespace DEngine.Sqlite;

/// <summary>
/// Finds the indexes that can differ from their rows without any corruption. The functions that build JSON embed an argument that comes straight from another
/// JSON function, but quote the same text once it has been stored, so SQLite itself can compute two values for one row.
/// </summary>
internal static class JsonIndexes
{
    public const string Reason = "It depends on a function that builds JSON, for which SQLite can compute two different values for one row. "
        + "Index the result of json_extract instead, or store the value in an ordinary column.";

    /// <summary>The scalar functions that read the subtype of an argument.</summary>
    private static readonly string[] Functions =
    [
        "subtype", "json_quote",
        .. ((string[])["array", "array_insert", "object", "insert", "replace", "set"]).SelectMany(static name => (string[])[$"json_{name}", $"jsonb_{name}"]),
    ];

    /// <summary>Returns the names of such indexes, including those of UNIQUE constraints.</summary>
    public static List<string> Find(SqliteConnection connection) =>
        [.. SchemaObject.ReadAll(connection)
            .Where(static item => item.Type is "table" or "index" && !item.IsVirtual && CallsFunction([.. SqlTokenizer.Read(item.Sql)]))
            .Select(static item => item.Table).Distinct(StringComparer.OrdinalIgnoreCase).SelectMany(table => Find(connection, table))];

    /// <inheritdoc cref="Find(SqliteConnection)"/>
    public static List<string> Find(SqliteConnection connection, string table)
    {
        List<SchemaObject> objects = SchemaObject.ReadAll(connection, table);
        string[] columns = objects.Find(static item => item.Type == "table") is { } definition ? FindColumns(definition) : [];
        return connection.Pragma("index_list", table, static row => row.GetString(1)).FindAll(index =>
            objects.Find(item => item.Type == "index" && item.Name == index) is { } declared
                ? DependsOnJson([.. SqlTokenizer.Read(declared.Sql).SkipWhile(static token => !token.Is('('))], columns)
                : connection.Pragma("index_info", index, static row => row.GetString(2)).Intersect(columns, StringComparer.OrdinalIgnoreCase).Any());
    }

    /// <summary>Returns the generated columns that depend on such a function, directly or through each other.</summary>
    private static string[] FindColumns(SchemaObject table)
    {
        List<(string Name, SqlToken[] Expression)> generated = table.ReadGeneratedColumns();
        string[] found = [];
        while (generated.FindAll(column => DependsOnJson(column.Expression, found)) is var next && next.Count > found.Length)
            found = [.. next.Select(static column => column.Name)];
        return found;
    }

    private static bool DependsOnJson(SqlToken[] tokens, string[] columns) =>
        CallsFunction(tokens) || Array.Exists(tokens, token => token.Kind != TokenKind.Text && token.IsName(columns));

    private static bool CallsFunction(SqlToken[] tokens) => tokens.Zip(tokens.Skip(1)).Any(static pair => pair.Second.Is('(') && pair.First.IsName(Functions));
}
