using Microsoft.Data.Sqlite;

namespace DEngine.Sqlite;

/// <summary>
/// Collects the steps of a <see cref="StatementList"/>. It replaces parameter names with numbers, so that steps whose SQL differs only in those names
/// share one statement.
/// </summary>
internal sealed class StatementListBuilder
{
    private readonly List<SqlStatement> _statements = [];
    private readonly List<StatementStep> _steps = [];
    private readonly Dictionary<(StatementAction, string), int> _positions = [];
    private readonly Dictionary<object, int> _series = [];
    private bool _onlyDeletes = true;

    /// <summary>Returns the number of the series that a key stands for, or null if no step has used it.</summary>
    public int? FindSeries(object key) => _series.TryGetValue(key, out int number) ? number : null;

    /// <summary>Adds a step.</summary>
    /// <param name="action">What to do with the result.</param>
    /// <param name="sql">The SQL, with parameters as Microsoft.Data.Sqlite takes them.</param>
    /// <param name="findValue">Returns the value of a parameter, given its name with the prefix.</param>
    /// <param name="seriesKeys">Identifies the series of each value of the result.</param>
    public void Add(StatementAction action, string sql, Func<string, object?> findValue, params IEnumerable<object> seriesKeys)
    {
        var numbered = NumberedSql.From(sql);
        (string text, object?[] values) = (numbered.Sql, numbered.FindValues(findValue));
        if (_positions.TryAdd((action, text), _statements.Count))
        {
            _statements.Add(new SqlStatement(action, text, [.. seriesKeys.Select(key => FindSeries(key) ?? (_series[key] = _series.Count))]));
            _onlyDeletes &= OnlyDeletes(text);
        }

        _steps.Add(new StatementStep(_positions[(action, text)], values));
    }

    /// <summary>Returns whether a statement can be part of a <see cref="ListKind.Delete"/> list.</summary>
    public static bool OnlyDeletes(string sql) => SqlTokenizer.Read(sql).FirstOrDefault().IsName("DELETE", "SELECT");

    /// <summary>Returns a function that finds a parameter's value as Microsoft.Data.Sqlite does, which also accepts a name without its prefix.</summary>
    public static Func<string, object?> ValuesOf(SqliteParameterCollection? parameters)
    {
        Dictionary<string, SqliteParameter> byName = new(StringComparer.Ordinal);
        for (int i = 0; i < parameters?.Count; i++) byName[parameters[i].ParameterName] = parameters[i];
        return name => ValueConversion.ToStored(byName.GetValueOrDefault(name) ?? byName.GetValueOrDefault(name[1..])
            ?? throw new InvalidOperationException($"The parameter {name} has no value."));
    }

    public StatementList Build(bool changesSchema = false) =>
        new(changesSchema ? ListKind.Schema : _onlyDeletes ? ListKind.Delete : ListKind.Write, _statements, _steps);
}
