using System.Text;
using DEngine.RemoteSql;
using Microsoft.Data.Sqlite;
using SQLitePCL;

namespace DEngine.Sqlite;

/// <summary>Collects the rows of a statement in a transaction. They cannot be streamed, because the replica may need the file at any moment.</summary>
/// <param name="limits">The limits of a remote caller, or null for a local one.</param>
internal sealed class RowBuffer(CallerLimits? limits = null)
{
    private const int MaxBytes = 64 << 20, BytesPerValue = 32;

    private readonly List<object?[]> _rows = [];
    private ResultColumn[] _columns = [];
    private long _bytes;

    public static object? ReadValue(sqlite3_stmt row, int column) => raw.sqlite3_column_type(row, column) switch
    {
        raw.SQLITE_INTEGER => raw.sqlite3_column_int64(row, column),
        raw.SQLITE_FLOAT => raw.sqlite3_column_double(row, column),
        raw.SQLITE_TEXT => Encoding.UTF8.GetString(raw.sqlite3_column_blob(row, column)),
        raw.SQLITE_BLOB => raw.sqlite3_column_blob(row, column).ToArray(),
        _ => null,
    };

    /// <summary>Estimates the memory that a value takes in a row.</summary>
    public static long BytesOf(object? value) => BytesPerValue + value switch { string text => 2L * text.Length, byte[] blob => blob.Length, _ => 0 };

    public static ResultColumn[] ColumnsOf(sqlite3_stmt statement)
    {
        var columns = new ResultColumn[raw.sqlite3_column_count(statement)];
        for (int i = 0; i < columns.Length; i++)
            columns[i] = new(raw.sqlite3_column_name(statement, i).utf8_to_string(), raw.sqlite3_column_decltype(statement, i).utf8_to_string());
        return columns;
    }

    /// <summary>Reads the columns. Call it after the statement has run, because SQLite may prepare it again.</summary>
    public void Describe(sqlite3_stmt statement) => _columns = ColumnsOf(statement);

    /// <exception cref="SqliteException">The result is too large.</exception>
    public void Add(sqlite3_stmt row)
    {
        object?[] values = new object?[raw.sqlite3_column_count(row)];
        for (int i = 0; i < values.Length; i++)
        {
            values[i] = ReadValue(row, i);
            _bytes += BytesOf(values[i]);
            limits?.Memory.Add(BytesOf(values[i]));
        }

        _rows.Add(values);
        if (_bytes > MaxBytes)
        {
            throw new SqliteException(
                $"The statement failed, because its rows need more than {MaxBytes >> 20} MiB of memory, which is the limit inside a transaction. "
                + "Read them in pages, outside the transaction, or in a transaction with IsolationLevel.Snapshot.", raw.SQLITE_TOOBIG);
        }
    }

    public StatementResult ToResult(int changes) => new(_columns, _rows, changes);
}
