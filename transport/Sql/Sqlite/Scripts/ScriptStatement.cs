using System.Globalization;
using System.Text;

namespace DEngine.Sqlite;

/// <summary>
/// One statement of a <see cref="SqlScript"/>. SQLite gets it with the parameters ?1, ?2 and so on without gaps, because Microsoft.Data.Sqlite, which
/// provides the reader for its rows, cannot bind a bare question mark or skip a number.
/// </summary>
internal sealed class ScriptStatement
{
    private readonly ParameterUse[] _uses;

    public ScriptStatement(StatementKind kind, string sql, ParameterUse[] uses)
    {
        (Kind, Sql, _uses) = (kind, sql, uses);
        Parameters = uses.Length == 0 ? [] : [.. uses.Select(static use => use.Parameter).Distinct().OrderBy(static parameter => parameter.Position)];
    }

    public StatementKind Kind { get; }

    public string Sql { get; }

    /// <summary>Gets the distinct parameters, in the order in which their values are bound.</summary>
    public Parameter[] Parameters { get; }

    /// <summary>Gets or sets the prepared form for the lengths that the lists had at the last execution.</summary>
    public PreparedStatement? Prepared { get; set; }

    /// <summary>Returns the SQL to prepare.</summary>
    /// <param name="listLengths">The number of values of each parameter that is a list.</param>
    public string Render(ReadOnlySpan<int> listLengths)
    {
        if (_uses.Length == 0) return Kind is StatementKind.Schema or StatementKind.Recompute ? FrozenSqlPatterns.QuoteAmbiguousName(Sql) : Sql;
        Dictionary<Parameter, string> replacements = [];
        int next = 1, list = 0;
        foreach (Parameter parameter in Parameters)
        {
            int count = parameter.IsList ? listLengths[list++] : 1;
            string numbers = string.Join(", ", Enumerable.Range(next, count).Select(static number => "?" + number.ToString(CultureInfo.InvariantCulture)));
            replacements[parameter] = parameter.IsList ? $"({numbers})" : numbers;
            next += count;
        }

        var sql = new StringBuilder();
        int position = 0;
        foreach ((Parameter parameter, int start, int end) in _uses)
        {
            sql.Append(Sql, position, start - position).Append(replacements[parameter]);
            position = end;
        }

        return sql.Append(Sql, position, Sql.Length - position).ToString();
    }

    /// <summary>Frees the prepared form. The next execution prepares the statement again.</summary>
    public void Release()
    {
        Prepared?.Dispose();
        Prepared = null;
    }
}
