using System.Globalization;
using Microsoft.EntityFrameworkCore;

namespace DEngine.Golden;

/// <summary>Writes to a <see cref="Ledger"/> in every way that EF Core offers, and describes the results and the rows as lines of text.</summary>
internal static class LedgerWorkload
{
    /// <summary>Adds, changes and deletes customers whose names start with <paramref name="round"/>. The results do not depend on other rows.</summary>
    public static async Task<List<string>> WriteAsync(Ledger db, string round)
    {
        Customer kept = NewCustomer($"{round} kept"), removed = NewCustomer($"{round} removed");
        int negative = -1 - await db.Invoices.CountAsync(invoice => invoice.Id < 0);
        return
        [
            await SaveAsync(db, "generated keys", () => db.AddRange(kept, removed)),
            await SaveAsync(db, "update", () => db.Attach(kept).Entity.Balance += 0.01m),
            await SaveAsync(db, "stale concurrency token", () => db.Attach(new Customer { Id = kept.Id, Name = "stale", Balance = 1 }).Entity.Balance = 2),
            await SaveAsync(db, "unique index", () => db.AddRange(NewCustomer($"{round} rolled back"), NewCustomer(kept.Name))),
            await SaveAsync(db, "foreign key", () => db.Add(new Invoice { CustomerId = int.MaxValue, Text = "orphan" })),
            await SaveAsync(db, "negative key", () => db.Add(new Invoice { Id = negative, CustomerId = kept.Id, Text = "credit" })),
            await SaveAsync(db, "cascade", () => db.Remove(new Customer { Id = removed.Id, Name = removed.Name, Balance = removed.Balance })),
            $"ExecuteUpdate with a decimal: {await db.Customers.Where(customer => customer.Id == kept.Id)
                .ExecuteUpdateAsync(set => set.SetProperty(customer => customer.Balance, customer => customer.Balance * 1.1m))}",
            $"ExecuteUpdate with the time: {await db.Invoices.Where(invoice => invoice.CustomerId == kept.Id)
                .ExecuteUpdateAsync(set => set.SetProperty(invoice => invoice.PaidAt, _ => DateTime.UtcNow))}",
            $"ExecuteDelete: {await db.Invoices.Where(invoice => invoice.Id == kept.Invoices[0].Id).ExecuteDeleteAsync()}",
            $"ExecuteSql: {await db.Database.ExecuteSqlAsync(
                $"INSERT INTO Invoices (CustomerId, Text, Receipt) VALUES ({kept.Id}, 'raw', {Guid.NewGuid()})")}",
        ];
    }

    public static Customer NewCustomer(string name) => new()
    {
        Name = name,
        Balance = 1234567890123456.78m,
        Invoices =
        {
            new() { Text = "first", Receipt = Guid.NewGuid() },
            new() { Text = "caf\u00e9 'au lait'", Receipt = Guid.NewGuid(), Scan = [0, 1, 254, 255] },
        },
    };

    public static async Task<List<string>> DescribeAsync(Ledger db) =>
    [
        .. (await db.Database.GetAppliedMigrationsAsync()).Select(migration => $"migration {migration}"),
        .. await db.Database.SqlQuery<string>($"SELECT 'column ' || name AS Value FROM pragma_table_info('Customers')").ToListAsync(),
        .. await db.Database.SqlQuery<string>($"SELECT 'last key of ' || name || ' ' || seq AS Value FROM sqlite_sequence ORDER BY name").ToListAsync(),
        .. (await db.Customers.AsNoTracking().OrderBy(customer => customer.Id).ToListAsync()).Select(Describe),
        .. (await db.Invoices.AsNoTracking().OrderBy(invoice => invoice.Id).ToListAsync()).Select(Describe),
    ];

    public static string Describe(Customer customer) =>
        string.Create(CultureInfo.InvariantCulture, $"customer {customer.Id} {customer.Name}: {customer.Balance}");

    public static string Describe(Invoice invoice) =>
        $"invoice {invoice.Id} of {invoice.CustomerId}: {invoice.Text} {invoice.Receipt} [{Convert.ToHexString(invoice.Scan ?? [])}] {invoice.PaidAt:O}";

    private static async Task<string> SaveAsync(Ledger db, string name, Action change)
    {
        try
        {
            change();
            return $"{name}: {await db.SaveChangesAsync()}";
        }
        catch (DbUpdateException failure)
        {
            return $"{name}: {failure.GetType().Name}";
        }
        finally
        {
            db.ChangeTracker.Clear();
        }
    }
}
