using Microsoft.Data.Sqlite;

namespace DEngine.Sqlite;

/// <summary>Builds the indexes of a table whose rows were loaded without them.</summary>
/// <remarks>
/// Rows that a unique index has accepted can have equal keys when those are computed again (see <see cref="JsonIndexes"/>), and REINDEX would then fail. So
/// an index that is not unique is built instead, and the two exchange their B-trees. Every row is kept, and the index still rejects new duplicates.
/// </remarks>
internal static class IndexBuilder
{
    /// <summary>Applications cannot use the prefix.</summary>
    private const string Twin = "sqlite_dengine_twin";

    /// <summary>Returns the indexes of a table. The primary key of a WITHOUT ROWID table is not among them, because it is the table itself.</summary>
    public static List<(string Name, bool IsUnique, bool IsPrimaryKey)> ReadIndexes(SqliteConnection connection, TableLayout table) => connection
        .Pragma("index_list", table.Name, static row => (Name: row.GetString(1), IsUnique: row.GetBoolean(2), IsPrimaryKey: row.GetString(3) == "pk"))
        .FindAll(index => !index.IsPrimaryKey || table.Rowid is not null);

    /// <summary>Requires a connection on which the schema is writable.</summary>
    public static void Rebuild(SqliteConnection connection, TableLayout table)
    {
        foreach ((string index, bool isUnique, bool isPrimaryKey) in ReadIndexes(connection, table))
        {
            // A primary key has only stored values.
            if (!isUnique || isPrimaryKey)
            {
                connection.Run($"REINDEX main.{SqlText.Quote(index)}");
                continue;
            }

            connection.Run($"CREATE INDEX {Twin} ON {SqlText.Quote(table.Name)} {ReadKey(connection, table.Name, index)}");
            long own = RootPageOf(connection, index), twin = RootPageOf(connection, Twin);
            connection.ChangeSchema($"UPDATE sqlite_schema SET rootpage = {own + twin} - rootpage WHERE type = 'index' AND rootpage IN ({own}, {twin})");
            connection.Run($"DROP INDEX {Twin}");
        }
    }

    private static long RootPageOf(SqliteConnection connection, string index) =>
        connection.Select("SELECT rootpage FROM sqlite_schema WHERE type = 'index' AND name = ?1", static row => row.GetInt64(0), index)[0];

    /// <summary>Returns what follows the table's name in CREATE INDEX.</summary>
    private static string ReadKey(SqliteConnection connection, string table, string index)
    {
        if (SchemaObject.ReadAll(connection, table).Find(item => item.Type == "index" && item.Name == index) is { } declared)
            return declared.Sql[SqlTokenizer.Read(declared.Sql).First(static token => token.Is('(')).Start..];

        // The index of a constraint has no SQL. Its columns include the primary key of a WITHOUT ROWID table, and only the rowid has no name.
        List<string?> terms = connection.Pragma("index_xinfo", index, static row => row.IsDBNull(2) ? null : TableLayout.TermOf(row));
        return $"({string.Join(", ", terms.OfType<string>())})";
    }
}
