using Microsoft.Data.Sqlite;
using SQLitePCL;

namespace DEngine.Sqlite;

/// <summary>The execution of one <see cref="StatementList"/> on a replica.</summary>
internal sealed class StatementRun(DatabaseWriter database, StatementList list)
{
    /// <summary>The row of each step that has returned one.</summary>
    private readonly object?[]?[] _rows = new object?[]?[list.Steps.Count];

    public List<object?>[] Series { get; } = [.. Enumerable.Range(0, list.SeriesCount).Select(static _ => new List<object?>())];

    /// <returns>False if the remaining steps must be skipped.</returns>
    /// <exception cref="RowCountException">The statement has not affected its row.</exception>
    public bool RunStep(int position)
    {
        StatementStep step = list.Steps[position];
        (StatementAction action, string sql, int[] series) = list.Statements[step.Statement];
        object?[] values = Array.ConvertAll(step.Values, value => value is ReturnedValue returned ? _rows[returned.Step]![returned.Column] : value);
        switch (action)
        {
            case StatementAction.Run:
                database.Execute(sql, values);
                break;
            case StatementAction.Count:
                Series[series[0]] = [(Series[series[0]] is [long total] ? total : 0) + database.Execute(sql, values)];
                break;
            case StatementAction.Check:
                if (ReadFirstRow(sql, values, columns: 1) is not [1L]) throw new RowCountException(position);
                break;
            case StatementAction.Return:
                object?[] row = _rows[position] = ReadFirstRow(sql, values, series.Length) ?? throw new RowCountException(position);
                for (int column = 0; column < row.Length; column++) Series[series[column]].Add(row[column]);
                break;
            case StatementAction.Stop:
                if (ReadFirstRow(sql, values, columns: 0) is null) break;
                Series[series[0]].Add(1L);
                return false;
            default:
                database.EnforceForeignKeys(action == StatementAction.ForeignKeysOn);
                break;
        }

        return true;
    }

    private object?[]? ReadFirstRow(string sql, object?[] values, int columns)
    {
        var first = new FirstRow(columns);
        database.Run(sql, values, first);
        return first.Values;
    }

    private sealed class FirstRow(int columns) : RowHandler
    {
        public object?[]? Values { get; private set; }

        public override bool NeedsReader => false;

        public override void Read(SqliteDataReader row) => Read(row.Handle!);

        public override void Read(sqlite3_stmt row)
        {
            if (Values is not null) return;
            Values = new object?[columns];
            for (int i = 0; i < columns; i++) Values[i] = RowBuffer.ReadValue(row, i);
        }
    }
}
