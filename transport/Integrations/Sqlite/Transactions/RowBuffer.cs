using System.Text;
using Microsoft.Data.Sqlite;
using SQLitePCL;

namespace DEngine.Sqlite;

/// <summary>Collects the rows of a statement in a transaction. They cannot be streamed, because the replica may need the file at any moment.</summary>
internal sealed class RowBuffer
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

    /// <summary>Reads the columns. Call it after the statement has run, because SQLite may prepare it again.</summary>
    public void Describe(sqlite3_stmt statement)
    {
        _columns = new ResultColumn[raw.sqlite3_column_count(statement)];
        for (int i = 0; i < _columns.Length; i++)
            _columns[i] = new(raw.sqlite3_column_name(statement, i).utf8_to_string(), raw.sqlite3_column_decltype(statement, i).utf8_to_string());
    }

    /// <exception cref="SqliteException">The result is too large.</exception>
    public void Add(sqlite3_stmt row)
    {
        object?[] values = new object?[raw.sqlite3_column_count(row)];
        for (int i = 0; i < values.Length; i++)
        {
            values[i] = ReadValue(row, i);
            _bytes += BytesPerValue + values[i] switch { string text => 2L * text.Length, byte[] blob => blob.Length, _ => 0 };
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
