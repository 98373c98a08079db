using System.Runtime.CompilerServices;
using System.Runtime.InteropServices;
using Microsoft.Data.Sqlite;
using SQLitePCL;

namespace DEngine.Sqlite;

/// <summary>Resets last_insert_rowid() and changes(), so that each command finds them as on a new connection.</summary>
internal static partial class ChangeCounters
{
    public static void Reset(SqliteConnection connection, OwnStatements own)
    {
        const string Table = WriteConnection.ReceiptTable;
        if (SqliteLibrary.IsBundled)
        {
            SetLastInsertRowid(connection.Handle!.DangerousGetHandle(), 0);
        }
        else
        {
            // The application has chosen another build of SQLite. Inserting and deleting a row with the rowid 0 is slower, and has the same effect.
            // The engine's own table never has such a row otherwise.
            own.Run($"INSERT INTO {Table} VALUES (0, x'')");
            own.Run($"DELETE FROM {Table} WHERE number = 0");
        }

        if (raw.sqlite3_changes(connection.Handle) != 0) own.Run($"DELETE FROM {Table} WHERE 0");
    }

    /// <summary>SQLitePCLRaw does not expose this function.</summary>
    [LibraryImport(SqliteLibrary.BundledName, EntryPoint = "sqlite3_set_last_insert_rowid")]
    [UnmanagedCallConv(CallConvs = [typeof(CallConvCdecl)])]
    private static partial void SetLastInsertRowid(nint connection, long rowid);
}
