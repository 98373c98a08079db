using System.Text.Json.Serialization;
using DEngine.Core.StateMachine;

namespace ReplicatedSqlite;

[JsonDerivedType(typeof(Restock), "restock")]
[JsonDerivedType(typeof(PlaceOrder), "order")]
[JsonDerivedType(typeof(CancelOrder), "cancel")]
internal abstract record ShopCommand;

/// <summary>Its result is the new stock.</summary>
internal sealed record Restock(string Sku, int Count) : ShopCommand;

/// <summary>Its result is the order's id.</summary>
internal sealed record PlaceOrder(string Sku, int Count, string Note = "") : ShopCommand;

/// <summary>Its result is 1, or 0 if there is no such order.</summary>
internal sealed record CancelOrder(long Id) : ShopCommand;

/// <summary>The application: a schema, and the SQL of each command. Put your own in its place.</summary>
internal sealed class Shop(ScratchFolder folder) : SqliteStateMachine<ShopCommand>(folder, Schema)
{
    private const string Schema = """
        CREATE TABLE products (sku TEXT PRIMARY KEY, stock INTEGER NOT NULL CHECK (stock >= 0)) STRICT;
        CREATE TABLE orders (
            id INTEGER PRIMARY KEY AUTOINCREMENT,
            sku TEXT NOT NULL REFERENCES products,
            count INTEGER NOT NULL CHECK (count > 0),
            placed_at TEXT NOT NULL,
            note TEXT NOT NULL) STRICT;
        CREATE INDEX orders_by_sku ON orders (sku);
        """;

    public override int Version => 1;

    protected override long Apply(ShopCommand command, Database database, in ApplyContext context)
    {
        switch (command)
        {
            case Restock restock:
                database.Run("INSERT INTO products VALUES (?1, 0) ON CONFLICT DO NOTHING", restock.Sku);
                return database.Run("UPDATE products SET stock = stock + ?2 WHERE sku = ?1 RETURNING stock", restock.Sku, restock.Count);
            case PlaceOrder order:
                // The date comes from the context, because SQLite's own would differ on each node.
                database.Run("UPDATE products SET stock = stock - ?2 WHERE sku = ?1", order.Sku, order.Count);
                return database.Run("INSERT INTO orders VALUES (NULL, ?1, ?2, ?3, ?4) RETURNING id", order.Sku, order.Count, context.UtcNow.ToString("O"), order.Note);
            case CancelOrder cancel:
                database.Run("UPDATE products SET stock = stock + orders.count FROM orders WHERE orders.id = ?1 AND orders.sku = products.sku", cancel.Id);
                return database.Run("DELETE FROM orders WHERE id = ?1 RETURNING 1", cancel.Id);
            default:
                throw new NotSupportedException($"{command.GetType().Name} has no SQL.");
        }
    }

    protected override int VersionOf(ShopCommand command) => 1;

    protected override bool Shrinks(ShopCommand command) => command is CancelOrder;
}
