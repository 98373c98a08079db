using DEngine;

namespace ReplicatedSqlite;

/// <summary>Adds stock for a product. The reply is the new stock level.</summary>
internal sealed record Restock(string Sku, int Count) : ICommand<long>;

/// <summary>Places an order. The reply is the order ID.</summary>
internal sealed record PlaceOrder(string Sku, int Count, string Note = "") : ICommand<long>;

/// <summary>Cancels an order. The reply is 1, or 0 if the order does not exist.</summary>
internal sealed record CancelOrder(long Id) : ICommand<int>;

/// <summary>The application's schema, and the SQL for each command.</summary>
internal class Shop : ReplicatedDatabase
{
    public Shop()
    {
        AddMigration(1, """
            CREATE TABLE products (sku TEXT PRIMARY KEY, stock INTEGER NOT NULL CHECK (stock >= 0)) STRICT;
            CREATE TABLE orders (
                id INTEGER PRIMARY KEY AUTOINCREMENT,
                sku TEXT NOT NULL REFERENCES products,
                count INTEGER NOT NULL CHECK (count > 0),
                placed_at TEXT NOT NULL,
                note TEXT NOT NULL) STRICT;
            CREATE INDEX orders_by_sku ON orders (sku);
            """);
        AddCommand<Restock, long>(Handle);
        AddCommand<PlaceOrder, long>(Handle);
        AddCommand<CancelOrder, int>(Handle).Shrinks();
        AddCommand<ImportRows, int>(ImportRows.Handle);
    }

    private static long Handle(DatabaseWriter db, Restock restock, DatabaseContext context)
    {
        db.Execute("INSERT INTO products VALUES (?1, 0) ON CONFLICT DO NOTHING", restock.Sku);
        return db.ExecuteScalar<long>("UPDATE products SET stock = stock + ?2 WHERE sku = ?1 RETURNING stock", restock.Sku, restock.Count);
    }

    private static long Handle(DatabaseWriter db, PlaceOrder order, DatabaseContext context)
    {
        db.Execute("UPDATE products SET stock = stock - ?2 WHERE sku = ?1", order.Sku, order.Count);
        return db.ExecuteScalar<long>(
            "INSERT INTO orders (sku, count, placed_at, note) VALUES (?1, ?2, ?3, ?4) RETURNING id",
            order.Sku, order.Count, context.UtcNow.ToString("O"), order.Note);
    }

    private static int Handle(DatabaseWriter db, CancelOrder cancel, DatabaseContext context)
    {
        db.Execute("UPDATE products SET stock = stock + orders.count FROM orders WHERE orders.id = ?1 AND orders.sku = products.sku", cancel.Id);
        return db.Execute("DELETE FROM orders WHERE id = ?1", cancel.Id);
    }
}
