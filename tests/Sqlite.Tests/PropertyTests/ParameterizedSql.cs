using System.Globalization;
using System.Text.RegularExpressions;

namespace DEngine.Sqlite.Tests.PropertyTests;

/// <summary>
/// A command that runs SQL whose values are in braces, as in {1}, {'tea'} and the list {(1,2)}. Replicas get those values as parameters, and
/// plain SQLite, which is the reference, gets them as literals.
/// </summary>
/// <param name="Text">The SQL, with its values in braces.</param>
/// <param name="Prefix">"?" for bare parameters, "?N" for numbered ones, or the prefix of named ones.</param>
internal sealed partial record ParameterizedSql(string Text, string Prefix) : ICommand<string>
{
    public string WithLiterals() => Mark().Replace(Text, "$1");

    public string Run(DatabaseWriter database)
    {
        List<object?> values = [];
        string sql = Mark().Replace(Text, mark => Prefix[0] == '?' && mark.Groups[1].Value is ['(', .. var list, ')']
            ? $"({string.Join(", ", Split(list).Select(Add))})"
            : Add(mark.Groups[1].Value));
        object?[] arguments = Prefix[0] == '?' ? [.. values] : [values.Index().ToDictionary(value => $"P{value.Index}", value => value.Item)];
        if (sql.Contains("SELECT") || sql.Contains("RETURNING")) return string.Join(';', database.Query(sql, AnySql.Format, arguments));
        database.Execute(sql, arguments);
        return "";

        // Equal values share a number or a name, so later statements skip numbers.
        string Add(string literal)
        {
            object? value = Parse(literal);
            if (Prefix == "?" || !values.Contains(value)) values.Add(value);
            return Prefix == "?" ? "?" : Prefix == "?N" ? $"?{values.IndexOf(value) + 1}" : $"{Prefix}p{values.IndexOf(value)}";
        }
    }

    private static string[] Split(string list) => list.Split(',', StringSplitOptions.RemoveEmptyEntries);

    private static object? Parse(string literal) => literal switch
    {
        "NULL" => null,
        ['\'', .. var text, '\''] => text,
        ['x', '\'', .. var hex, '\''] => Convert.FromHexString(hex),
        ['(', .. var list, ')'] => Array.ConvertAll(Split(list), Parse),
        _ => long.TryParse(literal, CultureInfo.InvariantCulture, out long number) ? (object)number : double.Parse(literal, CultureInfo.InvariantCulture),
    };

    [GeneratedRegex(@"\{([^{}]*)\}")]
    private static partial Regex Mark();
}
