using System.Runtime.CompilerServices;
using Microsoft.Data.Sqlite;
using SQLitePCL;

namespace DEngine.Sqlite;

/// <summary>Measures the bytes that SQLite holds for a statement: its text, its program with all triggers and views, and its last bound values.</summary>
internal static class StatementMemory
{
    /// <summary>SQLITE_STMTSTATUS_MEMUSED, which SQLitePCLRaw does not define.</summary>
    private const int MemoryUsedStatus = 99;

    /// <summary>With a version of Microsoft.Data.Sqlite that has other fields, every command counts as too large for a cache.</summary>
    private static readonly bool IsFieldKnown = CheckField();

    public static long Of(sqlite3_stmt statement) => statement.IsInvalid ? 0 : raw.sqlite3_stmt_status(statement, MemoryUsedStatus, 0);

    public static long Of(SqliteCommand command)
    {
        if (!IsFieldKnown) return int.MaxValue;
        long bytes = 0;
        foreach ((sqlite3_stmt statement, _) in Statements(command)) bytes += Of(statement);
        return bytes;
    }

    /// <summary>Removes the bound values, which Microsoft.Data.Sqlite keeps until it binds others.</summary>
    public static void ClearValues(SqliteCommand command)
    {
        if (!IsFieldKnown) return;
        foreach ((sqlite3_stmt statement, _) in Statements(command)) _ = statement.IsInvalid ? 0 : raw.sqlite3_clear_bindings(statement);
    }

    private static bool CheckField()
    {
        try
        {
            using var command = new SqliteCommand();
            return Statements(command) is not null;
        }
        catch (MissingFieldException)
        {
            return false;
        }
    }

    [UnsafeAccessor(UnsafeAccessorKind.Field, Name = "_preparedStatements")]
    private static extern ref List<(sqlite3_stmt, int)> Statements(SqliteCommand command);
}
