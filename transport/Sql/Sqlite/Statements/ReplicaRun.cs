using Microsoft.Data.Sqlite;
using SQLitePCL;

namespace DEngine.Sqlite;

/// <summary>Runs a <see cref="StatementList"/> from the log on a replica.</summary>
internal sealed class ReplicaRun(StatementList list, DatabaseWriter database) : StatementRun(list)
{
    protected override int Execute(string sql, object?[] values) => database.Execute(sql, values);

    protected override object?[]? ReadFirstRow(string sql, object?[] values, int columns)
    {
        var first = new FirstRow(columns);
        database.Run(sql, values, first);
        return first.Values;
    }

    protected override void EnforceForeignKeys(bool isEnforced) => database.EnforceForeignKeys(isEnforced);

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
