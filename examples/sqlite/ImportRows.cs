using DEngine;

namespace ReplicatedSqlite;

internal sealed record ProductRow(string Sku, long Stock);

internal sealed record OrderRow(long Id, string Sku, long Count, string PlacedAt, string Note);

/// <summary>
/// A retired command, which release 0.7.0 of this example sent to import a file. Its handler stays, because a node must be able to replay every command in its
/// log. A new application does not need it.
/// </summary>
internal sealed record ImportRows(ProductRow[] Products, OrderRow[] Orders, long LastOrderId = 0) : ICommand<int>
{
    public static int Handle(DatabaseWriter db, ImportRows rows, DatabaseContext context)
    {
        foreach (ProductRow product in rows.Products) db.Execute("INSERT INTO products (sku, stock) VALUES (?1, ?2)", product.Sku, product.Stock);
        foreach (OrderRow order in rows.Orders)
            db.Execute(
                "INSERT INTO orders (id, sku, count, placed_at, note) VALUES (?1, ?2, ?3, ?4, ?5)",
                order.Id, order.Sku, order.Count, order.PlacedAt, order.Note);

        // If the newest order was canceled, insert and delete a placeholder. That advances the AUTOINCREMENT counter, so the ID is not used again.
        const string Placeholder = "INSERT OR IGNORE INTO orders (id, sku, count, placed_at, note) SELECT ?1, sku, 1, '', '' FROM products LIMIT 1";
        if (rows.LastOrderId > 0 && db.Execute(Placeholder, rows.LastOrderId) > 0) db.Execute("DELETE FROM orders WHERE id = ?1", rows.LastOrderId);
        return rows.Products.Length + rows.Orders.Length;
    }
}
