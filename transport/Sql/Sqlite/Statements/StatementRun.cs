namespace DEngine.Sqlite;

/// <summary>One execution of a <see cref="StatementList"/>. A derived class runs the SQL.</summary>
internal abstract class StatementRun(StatementList list)
{
    /// <summary>The row of each step that has returned one.</summary>
    private readonly object?[]?[] _rows = new object?[]?[list.Steps.Count];
    private readonly List<object?>[] _series = [.. Enumerable.Range(0, list.SeriesCount).Select(static _ => new List<object?>())];

    /// <summary>Runs the steps, and returns the series of the reply. An exception has the failed step in its data.</summary>
    /// <exception cref="RowCountException">A statement has not affected its row.</exception>
    public List<object?>[] Run()
    {
        int position = 0;
        try
        {
            while (position < list.Steps.Count && RunStep(position)) position++;
            return _series;
        }
        catch (Exception failure)
        {
            failure.Data[StatementCommandType.StepKey] = position;
            throw;
        }
    }

    /// <returns>The number of changed rows.</returns>
    protected abstract int Execute(string sql, object?[] values);

    /// <returns>Null if there is no row.</returns>
    protected abstract object?[]? ReadFirstRow(string sql, object?[] values, int columns);

    /// <summary>Only a list of the kind <see cref="ListKind.Schema"/> calls it.</summary>
    protected virtual void EnforceForeignKeys(bool isEnforced) => throw new NotSupportedException("Only a migration can turn foreign keys off.");

    /// <returns>False if the remaining steps must be skipped.</returns>
    private bool RunStep(int position)
    {
        StatementStep step = list.Steps[position];
        (StatementAction action, string sql, int[] series) = list.Statements[step.Statement];
        object?[] values = Array.Exists(step.Values, static value => value is ReturnedValue) ? Array.ConvertAll(step.Values, Resolve) : step.Values;
        switch (action)
        {
            case StatementAction.Run:
                Execute(sql, values);
                break;
            case StatementAction.Count:
                _series[series[0]] = [(_series[series[0]] is [long total] ? total : 0) + Execute(sql, values)];
                break;
            case StatementAction.Check:
                if (ReadFirstRow(sql, values, columns: 1) is not [1L]) throw new RowCountException(position);
                break;
            case StatementAction.Return:
                object?[] row = _rows[position] = ReadFirstRow(sql, values, series.Length) ?? throw new RowCountException(position);
                for (int column = 0; column < row.Length; column++) _series[series[column]].Add(row[column]);
                break;
            case StatementAction.Stop:
                if (ReadFirstRow(sql, values, columns: 0) is null) break;
                _series[series[0]].Add(1L);
                return false;
            default:
                EnforceForeignKeys(action == StatementAction.ForeignKeysOn);
                break;
        }

        return true;
    }

    private object? Resolve(object? value) => value is ReturnedValue returned ? _rows[returned.Step]![returned.Column] : value;
}
