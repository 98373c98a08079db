using System.Diagnostics;
using Microsoft.Data.Sqlite;

namespace DEngine.Bench.Sqlite;

/// <summary>What the example is measured against: its order as one synced transaction of one SQLite in WAL mode, in this process.</summary>
internal sealed class LoneSqlite : IDisposable
{
    private readonly SqliteConnection _connection;
    private readonly SqliteCommand _order;

    public LoneSqlite(string path, string note)
    {
        _connection = new SqliteConnection(new SqliteConnectionStringBuilder { DataSource = path, Pooling = false }.ToString());
        _connection.Open();
        using var schema = new SqliteCommand(
            """
            PRAGMA journal_mode = WAL; PRAGMA synchronous = FULL;
            CREATE TABLE products (sku TEXT PRIMARY KEY, stock INTEGER NOT NULL CHECK (stock >= 0)) STRICT;
            CREATE TABLE orders (
                id INTEGER PRIMARY KEY AUTOINCREMENT, sku TEXT NOT NULL REFERENCES products, count INTEGER NOT NULL, placed_at TEXT NOT NULL, note TEXT NOT NULL) STRICT;
            CREATE INDEX orders_by_sku ON orders (sku);
            INSERT INTO products VALUES ('tea', 2000000000);
            """,
            _connection);
        schema.ExecuteNonQuery();
        _order = new SqliteCommand(
            "BEGIN; UPDATE products SET stock = stock - 1 WHERE sku = 'tea'; INSERT INTO orders VALUES (NULL, 'tea', 1, datetime(), ?1); COMMIT", _connection);
        _order.Parameters.AddWithValue("?1", note);
    }

    /// <returns>Orders in a second.</returns>
    public double Place(int orders)
    {
        long began = Stopwatch.GetTimestamp();
        for (int i = 0; i < orders; i++) _order.ExecuteNonQuery();
        return orders / Stopwatch.GetElapsedTime(began).TotalSeconds;
    }

    public void Dispose()
    {
        _order.Dispose();
        _connection.Dispose();
    }
}
