using Microsoft.Data.Sqlite;

namespace DEngine.Sqlite;

/// <summary>
/// Handles a command for which SQLite has reported corruption, in a database that has <see cref="JsonIndexes"/>. Such an index can cause that error on every
/// node, and a replica must then not wait for a peer's state. So an integrity check decides whether the file is corrupted.
/// </summary>
/// <remarks>The check blocks all writes, so it covers the other tables only if no index was repaired, and only once for an entry.</remarks>
internal sealed class JsonIndexRepair
{
    /// <summary>The last entry for which all tables were checked, and the database's path.</summary>
    private (string? Path, long Index) _checked;

    /// <summary>Call it after the command has been rolled back.</summary>
    /// <param name="path">The path of the database.</param>
    /// <param name="index">The entry that has failed.</param>
    /// <param name="cause">SQLite's error.</param>
    /// <param name="tryRebuild">Rebuilds an index, and returns whether that has succeeded.</param>
    /// <returns>The exception for the engine. Unless it reports corruption, the engine tries the command again, and lets an operator skip it.</returns>
    public IOException Run(string path, long index, SqliteException cause, Func<string, bool> tryRebuild)
    {
        try
        {
            using SqliteConnection connection = IntegrityCheck.Open(path);
            List<string> suspects = JsonIndexes.Find(connection);
            List<SchemaObject> objects = SchemaObject.ReadWhere(connection, "rootpage > 0");
            string[] indexed = [.. objects.Where(item => suspects.Contains(item.Name)).Select(static item => item.Table).Distinct()];
            List<string> mismatched = [.. indexed.SelectMany(table => IntegrityCheck.Verify(connection, table))];
            if (!suspects.FindAll(name => tryRebuild(name)).Exists(mismatched.Contains) && _checked != (path, index))
            {
                // The check of sqlite_schema includes the list of free pages.
                foreach (string table in objects.Select(static item => item.Table).Append("sqlite_schema").Except(indexed))
                    _ = IntegrityCheck.Verify(connection, table);
                _checked = (path, index);
            }

            return new IOException($"The index {string.Join(" or ", suspects)} does not match its rows. Add a migration that drops it.", cause);
        }
        catch (SqliteException failure)
        {
            return SqliteErrors.ToLocalFailure(failure, path);
        }
    }
}
