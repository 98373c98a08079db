using DEngine.RemoteSql;

namespace DEngine.Sqlite;

/// <summary>A data reader of a local connection, which can return its current result as SQLite stores it.</summary>
internal interface IStoredRows
{
    /// <summary>Gets the columns of the current result. It is empty if there is no such result.</summary>
    ResultColumn[] Columns { get; }

    /// <summary>Returns the current row. Each value is null, a long, a double, a string or a byte array.</summary>
    /// <param name="memory">Counts the values that this call allocates, or is null for a caller that has no limit.</param>
    object?[] ReadRow(SqlMemory? memory);
}
