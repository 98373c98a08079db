using Microsoft.Data.Sqlite;

namespace DEngine.Sqlite;

/// <summary>Keeps 'now' out of indexes, generated columns and checks, which must give the same result at any later time.</summary>
/// <remarks>
/// A date function cannot tell who calls it, and 'now' can also arrive as data. So the function returns the command's time, and the rows that the statement
/// has written are checked afterward. That is needed only if 'now' went to a function that an expression of a written table uses too.
/// </remarks>
internal sealed class CurrentTimeGuard(SqliteConnection connection, OwnStatements own)
{
    private readonly Dictionary<string, TimeExpressions?> _tables = new(StringComparer.Ordinal);
    private readonly HashSet<string> _calledFunctions = new(StringComparer.Ordinal);
    private TimeExpressions[] _expressions = [];
    private List<long>? _rowids;

    /// <summary>Gets whether the running statement may use 'now'. The package's own statements may not, and neither may any under the old rules.</summary>
    public bool AllowsNow { get; private set; }

    public TimeExpressions[] FindExpressions(string[] writtenTables) => [.. writtenTables.Select(Find).OfType<TimeExpressions>()];

    public void ForgetSchema() => _tables.Clear();

    /// <summary>Called before a statement of the application runs.</summary>
    public void Enter(TimeExpressions[] expressions, bool allowsNow) =>
        (_expressions, _rowids, AllowsNow) = (expressions, expressions.Length > 0 ? [] : null, allowsNow);

    public void OnNowUsed(string function)
    {
        if (_rowids is not null) _calledFunctions.Add(function);
    }

    /// <summary>Records an inserted or updated row. SQLite does not report the rows of a WITHOUT ROWID table.</summary>
    public void OnRowWritten(long rowid) => _rowids?.Add(rowid);

    /// <exception cref="SqliteException">The command must be rolled back.</exception>
    public void VerifyWrittenRows()
    {
        AllowsNow = false;
        foreach (TimeExpressions table in _expressions)
        {
            if (!_calledFunctions.Overlaps(table.Functions)) continue;
            foreach (string select in table.Selects) table.Verify(connection, own.Get(select), _rowids!);
        }
    }

    public void Exit()
    {
        Enter([], allowsNow: false);
        _calledFunctions.Clear();
    }

    private TimeExpressions? Find(string table) =>
        _tables.TryGetValue(table, out TimeExpressions? expressions) ? expressions : _tables[table] = TimeExpressions.Read(connection, table);
}
