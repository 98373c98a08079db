using DEngine.RemoteSql;

namespace DEngine.Sqlite;

/// <summary>Reads the results of statements that have already run.</summary>
internal sealed class BufferedDataReader(List<StatementResult> results, Action onClosed) : ValueDataReader(onClosed), IStoredRows
{
    private readonly List<StatementResult> _sets = results.FindAll(static result => result.Columns.Length > 0);
    private int _set, _row = -1;

    public override bool HasRows => !IsClosed && Current?.Rows.Count > 0;

    public override int RecordsAffected { get; } = CountChanges(results);

    ResultColumn[] IStoredRows.Columns => CurrentColumns;

    protected override ResultColumn[] CurrentColumns => Current?.Columns ?? [];

    protected override object?[]? CurrentRow => Current is { } set && (uint)_row < (uint)set.Rows.Count ? set.Rows[_row] : null;

    protected override object?[]? SampleRow => Current?.Rows.ElementAtOrDefault(Math.Max(_row, 0));

    private StatementResult? Current => _set < _sets.Count ? _sets[_set] : null;

    /// <summary>Returns the number of changed rows, or -1 if there were only queries.</summary>
    public static int CountChanges(List<StatementResult> results) =>
        results.Aggregate(-1, static (total, result) => result.Changes < 0 ? total : Math.Max(total, 0) + result.Changes);

    public override bool Read()
    {
        VerifyOpen();
        return Current is { } set && _row < set.Rows.Count && ++_row < set.Rows.Count;
    }

    public override bool NextResult()
    {
        VerifyOpen();
        if (Current is not null) (_set, _row) = (_set + 1, -1);
        return Current is not null;
    }

    public object?[] ReadRow(SqlMemory? memory) => CurrentRow!;
}
