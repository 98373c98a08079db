using Dapper;
using Microsoft.EntityFrameworkCore;
using Microsoft.EntityFrameworkCore.Storage;
using static DEngine.Bench.Postgres.StoreContext;

namespace DEngine.Bench.Postgres;

/// <summary>One operation of an application, which is the same code for both databases. It throws if its result is wrong.</summary>
/// <param name="Name">The name in the options and the report.</param>
/// <param name="RunAsync">Runs it. Its second argument is an article that no other caller is using.</param>
/// <param name="Writes">What one operation must leave in the database.</param>
internal sealed record StoreWorkload(string Name, Func<StoreContext, int, Task> RunAsync, WrittenRows Writes = default)
{
    private const int BulkRows = 5_000;

    private static readonly WrittenRows Sale = new(Sales: 1, Purchases: 1);

    public static IReadOnlyList<StoreWorkload> Usual { get; } =
    [
        new("lookup", static async (db, id) => Expect((await db.Articles.FindAsync(id))?.Id == id)),
        new("dapper-lookup", static async (db, id) =>
            Expect((await db.Database.GetDbConnection().QuerySingleAsync<Article>("""SELECT * FROM "Articles" WHERE "Id" = @id""", new { id })).Id == id)),
        new("page", ShowPageAsync),
        new("include", static (db, _) => IncludeAsync(db, Any(StoreRows.Purchases))),
        new("then-include", static (db, _) => ThenIncludeAsync(db.Customers, Any(StoreRows.Customers))),
        new("then-include-split", static (db, _) => ThenIncludeAsync(db.Customers.AsSplitQuery(), Any(StoreRows.Customers))),
        new("scan", static (db, _) => ScanAsync(db)),
        new("insert", static (db, _) => InsertAsync(db, 1), new(Views: 1)),
        new("update", SellAsync, new(Sales: 1)),
        new("graph", static (db, _) => SaveGraphAsync(db), new(Purchases: 1, Lines: 5)),
        new("bulk", static (db, _) => InsertAsync(db, BulkRows), new(Views: BulkRows)),
        new("tx", static (db, id) => TransactAsync(db, id, locksRow: false), Sale),
        new("tx-hot-lock", static (db, _) => TransactAsync(db, id: 1, locksRow: db.Database.IsNpgsql()), Sale),
    ];

    public static IReadOnlyList<StoreWorkload> Queries { get; } =
    [
        .. StoreQueries.All.Keys
            .Select(static name => new StoreWorkload(name, async (db, id) => Expect((await StoreQueries.RunAsync(db, name, id)).Count > 0))),
    ];

    public static IEnumerable<StoreWorkload> All => Usual.Concat(Queries);

    private static async Task ShowPageAsync(StoreContext db, int id)
    {
        Article article = await db.Articles.AsNoTracking().SingleAsync(a => a.Id == id);
        (int category, int customer) = (article.CategoryId, Any(StoreRows.Customers));
        string title = await db.Categories.Where(c => c.Id == category).Select(c => c.Name).SingleAsync();
        var related = await db.Articles.Where(a => a.CategoryId == category).OrderBy(a => a.Cents).Select(a => new { a.Id, a.Name }).Take(10).ToListAsync();
        int sold = await db.Lines.CountAsync(line => line.ArticleId == id);
        List<Purchase> recent = await db.Purchases.AsNoTracking().Where(p => p.CustomerId == customer).OrderByDescending(p => p.PlacedAt).Take(3).ToListAsync();
        Expect(title.Length > 0 && related.Count == 10 && sold - (StoreRows.Lines / StoreRows.Articles) is 0 or 1 && recent.Count == 3);
    }

    private static async Task IncludeAsync(StoreContext db, int id) =>
        Expect((await db.Purchases.AsNoTracking().Include(p => p.Lines).SingleAsync(p => p.Id == id)).Lines.Count == 5);

    private static async Task ThenIncludeAsync(IQueryable<Customer> customers, int id)
    {
        Customer customer = await customers.AsNoTracking().Include(c => c.Purchases).ThenInclude(p => p.Lines).SingleAsync(c => c.Id == id);
        Expect(customer.Purchases.Count == 3 && customer.Purchases.TrueForAll(static purchase => purchase.Lines.Count == 5));
    }

    private static async Task ScanAsync(StoreContext db)
    {
        var best = await db.Lines.GroupBy(line => line.ArticleId).Select(lines => new { lines.Key, Revenue = lines.Sum(line => line.Quantity * line.Cents) })
            .OrderByDescending(article => article.Revenue).Take(10).ToListAsync();
        Expect(best.Count == 10 && best[0].Revenue == StoreRows.BestRevenue);
    }

    private static async Task InsertAsync(StoreContext db, int rows)
    {
        PageView[] views =
            [.. Enumerable.Range(0, rows).Select(static _ => new PageView { Path = $"/products/{Any(StoreRows.Articles)}?from=mail", At = DateTime.UtcNow })];
        db.AddRange(views);
        Expect(await db.SaveChangesAsync() == rows && views[^1].Id > 0);
    }

    private static async Task SellAsync(StoreContext db, int id)
    {
        (await db.Articles.SingleAsync(a => a.Id == id)).Sell();
        Expect(await db.SaveChangesAsync() == 1);
    }

    private static async Task SaveGraphAsync(StoreContext db)
    {
        Purchase purchase = NewPurchase();
        purchase.Lines.AddRange(Enumerable.Range(0, 5).Select(static _ => new Line { ArticleId = Any(StoreRows.Articles), Quantity = 1, Cents = 999 }));
        db.Add(purchase);
        Expect(await db.SaveChangesAsync() == 6 && purchase.Lines[4].PurchaseId > StoreRows.Purchases);
    }

    private static async Task TransactAsync(StoreContext db, int id, bool locksRow)
    {
        await using IDbContextTransaction transaction = await db.Database.BeginTransactionAsync();
        IQueryable<Article> articles = locksRow ? db.Articles.FromSqlRaw("""SELECT * FROM "Articles" FOR UPDATE""") : db.Articles;
        (await articles.SingleAsync(a => a.Id == id)).Sell();
        int rows = await db.SaveChangesAsync();
        db.Add(NewPurchase());
        Expect(rows + await db.SaveChangesAsync() == 2);
        await transaction.CommitAsync();
    }

    private static Purchase NewPurchase() => new() { CustomerId = Any(StoreRows.Customers), PlacedAt = DateTime.UtcNow };

    private static int Any(int count) => 1 + Random.Shared.Next(count);

    private static void Expect(bool isRight)
    {
        if (!isRight) throw new InvalidDataException("A result is wrong.");
    }
}
