using Microsoft.Data.Sqlite;
using SQLitePCL;

namespace DEngine.Sqlite;

/// <summary>
/// Tells a corrupted file from an FTS5 index that the application has not kept in step with its content. SQLite reports both as corruption, but the second
/// is the same on every node, and passes SQLite's check of the file, which does not compare an index with external content.
/// </summary>
internal static class CorruptionCheck
{
    /// <summary>Returns whether the file is corrupted, after a statement has reported that. It can read the whole database.</summary>
    /// <exception cref="SqliteException">The file could not be read, for a reason other than corruption.</exception>
    public static bool Confirms(SqliteConnection connection)
    {
        try
        {
            // A CHECK constraint that uses the date may no longer hold for an old row.
            connection.Run("PRAGMA ignore_check_constraints = ON");
            bool isIntact = connection.Select("PRAGMA main.quick_check(1)", static row => row.GetString(0)) is ["ok"];
            connection.Run("PRAGMA ignore_check_constraints = OFF");
            return !isIntact;
        }
        catch (SqliteException failure) when (SqliteErrors.IsCorruption(failure) || failure.SqliteErrorCode == raw.SQLITE_ERROR)
        {
            return true;
        }
    }
}
