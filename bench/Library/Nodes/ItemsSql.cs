using Microsoft.Data.Sqlite;

namespace DEngine.Bench.Library.Nodes;

/// <summary>The operations of the SQLite cases.</summary>
internal enum SqlOperation { None, Insert, LinearizableLookup, EventualLookup }

/// <summary>The schema and the statements that all systems use in the SQLite cases. dqlite.go repeats the statements.</summary>
internal static class ItemsSql
{
    public const string Insert = "INSERT INTO items (note) VALUES (?1) RETURNING id";

    private const int InitialRows = 10_000, Tables = 20;

    public static string Note { get; } = new('x', 100);

    /// <summary>Only one table is used. The others make the schema as costly to parse as a small application's.</summary>
    public static string Schema { get; } = $"""
        CREATE TABLE items (id INTEGER PRIMARY KEY, note TEXT);
        WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n WHERE i < {InitialRows}) INSERT INTO items SELECT i, printf('%100d', i) FROM n;
        {string.Concat(Enumerable.Range(1, Tables - 1).Select(CreateUnusedTable))}
        """;

    public static string InsertCount { get; } = $"SELECT max(id) - {InitialRows} FROM items";

    public static int NextId() => Random.Shared.Next(InitialRows) + 1;

    /// <summary>Looks up a random row by its key.</summary>
    public static string Find(SqliteConnection connection)
    {
        using var find = new SqliteCommand("SELECT note FROM items WHERE id = $id", connection);
        find.Parameters.AddWithValue("$id", NextId());
        return (string?)find.ExecuteScalar() ?? throw new InvalidDataException("A row is missing.");
    }

    public static long CountInserts(SqliteConnection connection)
    {
        using var count = new SqliteCommand(InsertCount, connection);
        return (long)count.ExecuteScalar()!;
    }

    private static string CreateUnusedTable(int number) =>
        $"CREATE TABLE t{number} (id INTEGER PRIMARY KEY, a TEXT, b TEXT); CREATE INDEX i{number} ON t{number} (a);";
}
