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
    public void Add(StatementAction action, string sql, Func<string, object?> findValue, params IEnumerable<object> seriesKeys) =>
        Add(action, NumberedSql.From(sql), findValue, seriesKeys);

    /// <summary>Adds a step whose parameters have already been numbered.</summary>
    public void Add(StatementAction action, NumberedSql numbered, Func<string, object?> findValue, IEnumerable<object> seriesKeys)
    {
        (string text, object?[] values) = (numbered.Sql, numbered.FindValues(findValue));
        if (!_positions.TryGetValue((action, text), out int position))
        {
            _positions[(action, text)] = position = _statements.Count;
            _statements.Add(new SqlStatement(action, text, [.. seriesKeys.Select(key => FindSeries(key) ?? (_series[key] = _series.Count))]));
            _onlyDeletes &= SqlTokenizer.Read(text).FirstOrDefault().IsName("DELETE", "SELECT");
        }

        _steps.Add(new StatementStep(position, values));
    }

    /// <summary>Returns a function that finds a parameter's value as Microsoft.Data.Sqlite does, which also accepts a name without its prefix.</summary>
    public static Func<string, object?> ValuesOf(SqliteParameterCollection? parameters)
    {
        Dictionary<string, SqliteParameter> byName = new(parameters?.Count ?? 0, StringComparer.Ordinal);
        for (int i = 0; i < parameters?.Count; i++) byName[parameters[i].ParameterName] = parameters[i];
        return name => ValueConversion.ToStored(byName.GetValueOrDefault(name) ?? byName.GetValueOrDefault(name[1..])
            ?? throw new InvalidOperationException($"The parameter {name} has no value."));
    }

    public StatementList Build(bool changesSchema = false) =>
        new(changesSchema ? ListKind.Schema : _onlyDeletes ? ListKind.Delete : ListKind.Write, _statements, _steps);
}
