using Microsoft.Data.Sqlite;
using SQLitePCL;

namespace DEngine.Sqlite;

/// <summary>The time values that the indexes, generated columns and checks of one table pass to date functions.</summary>
/// <param name="Functions">The names of those functions.</param>
/// <param name="Selects">For each time value, a statement that selects it, either from the row with the rowid ?1, or from all rows.</param>
/// <param name="HasRowids">False for a WITHOUT ROWID table.</param>
internal sealed record TimeExpressions(string[] Functions, string[] Selects, bool HasRowids)
{
    /// <returns>Null if the table has no such expression.</returns>
    public static TimeExpressions? Read(SqliteConnection connection, string table)
    {
        List<FunctionCall> calls = [.. SchemaObject.ReadAll(connection, table).SelectMany(static item => item.FindCalls())
            .Where(static call => call.IsRepeatable && call.Times.Any())];
        if (calls.Count == 0) return null;
        IEnumerable<string> times = calls.SelectMany(static call => call.Times).Select(static time => time[0].Sql[time[0].Start..time[^1].End]);
        string? rowid = TableLayout.Read(connection, table).Rowid;
        return new(
            [.. calls.Select(static call => call.Name).Distinct()],
            [.. times.Distinct().Select(time => $"SELECT {time} FROM main.{SqlText.Quote(table)}{(rowid is null ? "" : $" WHERE {rowid} = ?1")}")],
            rowid is not null);
    }

    /// <summary>Rejects the statement that has written the rows if one of their time values is 'now'.</summary>
    /// <param name="connection">The write connection.</param>
    /// <param name="select">The prepared form of one of the <see cref="Selects"/>.</param>
    /// <param name="rowids">Includes the rowids of all rows that the statement has inserted or updated.</param>
    public void Verify(SqliteConnection connection, sqlite3_stmt select, List<long> rowids)
    {
        if (!HasRowids)
        {
            VerifyRows(connection, select);
            return;
        }

        foreach (long rowid in rowids)
        {
            connection.Check(raw.sqlite3_bind_int64(select, 1, rowid));
            VerifyRows(connection, select);
        }
    }

    private void VerifyRows(SqliteConnection connection, sqlite3_stmt select)
    {
        bool isFound = false;
        while (!isFound && raw.sqlite3_step(select) == raw.SQLITE_ROW) isFound = DateFunctions.IsCurrentTime(raw.sqlite3_column_blob(select, 0));

        // If a row's time value cannot be computed, it has not reached a date function, because a partial index or a CASE has excluded the row.
        // That error is ignored when one row is checked, but not in a scan of the table, where it would leave later rows unchecked.
        if (raw.sqlite3_reset(select) is var result && !(HasRowids && result == raw.SQLITE_ERROR)) connection.Check(result);
        if (isFound) throw WriteRules.Reject(DateFunctions.RepeatableMessage);
    }
}
