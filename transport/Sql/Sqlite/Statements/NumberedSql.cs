using System.Globalization;
using System.Text;
using DEngine.RemoteSql;

namespace DEngine.Sqlite;

/// <summary>SQL whose parameters have been replaced with ?1, ?2 and so on, as the log stores it.</summary>
/// <param name="Sql">The SQL with numbers.</param>
/// <param name="Names">The original name of each parameter, with its prefix.</param>
internal readonly record struct NumberedSql(string Sql, List<string> Names)
{
    public static NumberedSql From(string sql)
    {
        List<string> names = [];
        Dictionary<string, int> numbers = new(StringComparer.Ordinal);
        string numbered = ReplaceParameters(sql, name =>
        {
            if (numbers.TryAdd(name, names.Count + 1)) names.Add(name);
            return string.Create(CultureInfo.InvariantCulture, $"?{numbers[name]}");
        });
        return new(numbered, names);
    }

    public object?[] FindValues(Func<string, object?> findValue)
    {
        object?[] values = new object?[Names.Count];
        for (int i = 0; i < values.Length; i++) values[i] = findValue(Names[i]);
        return values;
    }

    /// <summary>Restores the parameters in a column's name. SQLite names a column without an alias after its expression.</summary>
    public ResultColumn RestoreName(ResultColumn column)
    {
        if (!column.Name.Contains('?', StringComparison.Ordinal)) return column;
        List<string> names = Names;
        return column with { Name = ReplaceParameters(column.Name, Restore) };

        string Restore(string number) =>
            (int.TryParse(number.AsSpan(1), CultureInfo.InvariantCulture, out int position) ? names.ElementAtOrDefault(position - 1) : null) ?? number;
    }

    private static string ReplaceParameters(string sql, Func<string, string> replace)
    {
        var result = new StringBuilder(sql.Length);
        int copied = 0;
        foreach (SqlToken token in SqlTokenizer.Read(sql).Where(static token => token.Kind == TokenKind.Parameter))
        {
            result.Append(sql, copied, token.Start - copied).Append(replace(token.Value));
            copied = token.End;
        }

        return result.Append(sql, copied, sql.Length - copied).ToString();
    }
}
