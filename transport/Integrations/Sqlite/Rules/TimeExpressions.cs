using Microsoft.Data.Sqlite;
using SQLitePCL;

namespace DEngine.Sqlite;

/// <summary>The time values that the indexes, generated columns and checks of one table pass to date functions.</summary>
/// <param name="Functions">The names of those functions.</param>
/// <param name="SelectSql">Selects the time values, either of the row with the rowid ?1, or of all rows if the table has no rowids.</param>
/// <param name="HasRowids">False for a WITHOUT ROWID table.</param>
internal sealed record TimeExpressions(string[] Functions, string SelectSql, bool HasRowids)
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
            $"SELECT {string.Join(", ", times.Distinct())} FROM main.{Connections.Quote(table)}{(rowid is null ? "" : $" WHERE {rowid} = ?1")}",
            rowid is not null);
    }

    /// <summary>Rejects the statement that has written the rows if one of their time values is 'now'.</summary>
    /// <param name="connection">The write connection.</param>
    /// <param name="select">The prepared form of <see cref="SelectSql"/>.</param>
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

    private static void VerifyRows(SqliteConnection connection, sqlite3_stmt select)
    {
        bool isFound = false;
        while (!isFound && raw.sqlite3_step(select) == raw.SQLITE_ROW)
        {
            for (int i = raw.sqlite3_column_count(select) - 1; i >= 0; i--) isFound |= DateFunctions.IsCurrentTime(raw.sqlite3_column_blob(select, i));
        }

        connection.Check(raw.sqlite3_reset(select));
        if (isFound) throw WriteRules.Reject(DateFunctions.RepeatableMessage);
    }
}
