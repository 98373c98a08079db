using Microsoft.Data.Sqlite;

namespace DEngine.Sqlite;

/// <summary>
/// Rebuilds the indexes on computed values when another SQLite library opens a database. That library may compute other keys, so a query would miss rows that
/// a node with a restored copy finds. A file next to the database names the library that has opened it last.
/// </summary>
internal static class LibraryChange
{
    /// <summary>Call it while no connection writes to the database. After a failure, the next call tries again.</summary>
    /// <exception cref="IOException">The indexes could not be rebuilt, so the database must not be used.</exception>
    public static void Handle(DatabaseDirectory directory, string library, DatabaseWarnings warnings)
    {
        if (directory.IsScratch || !File.Exists(directory.DatabasePath)) return;
        string path = Path.Combine(directory.Path, "library");
        string? previous = File.Exists(path) ? File.ReadAllText(path) : null;
        if (previous == library) return;
        try
        {
            if (previous is not null) RebuildIndexes(directory);
        }
        catch (SqliteException failure)
        {
            throw SqliteErrors.ToLocalFailure(failure, directory.DatabasePath);
        }

        try
        {
            File.WriteAllText(path, library);
        }
        catch (Exception failure) when (failure is IOException or UnauthorizedAccessException)
        {
            // The indexes are correct, so a full disk must not keep the database from opening.
            warnings.Report($"{path} could not be written, so the next startup tries again: {failure.Message}");
        }
    }

    private static void RebuildIndexes(DatabaseDirectory directory)
    {
        string path = directory.DatabasePath;
        using SqliteConnection connection = Connections.Open(path, SqliteOpenMode.ReadWrite, TemporaryFiles.WithoutReserve(path));
        connection.Run($"{Connections.DurabilityPragmas}; PRAGMA synchronous = FULL; PRAGMA writable_schema = ON; BEGIN IMMEDIATE");
        foreach (TableLayout table in TableLayout.ReadAll(connection).Where(table => HasComputedIndex(connection, table)))
            IndexBuilder.Rebuild(connection, table);
        connection.Run("COMMIT");
    }

    /// <summary>The fifth column of index_list marks a partial index, and an expression has no name in index_info.</summary>
    private static bool HasComputedIndex(SqliteConnection connection, TableLayout table) =>
        connection.Pragma("index_list", table.Name, static row => (Name: row.GetString(1), IsPartial: row.GetBoolean(4))).Exists(index => index.IsPartial
            || connection.Pragma("index_info", index.Name, row => row.IsDBNull(2) || table.VirtualColumns.Contains(SqlText.Quote(row.GetString(2))))
                .Contains(true));
}
