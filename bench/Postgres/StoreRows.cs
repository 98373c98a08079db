using Microsoft.EntityFrameworkCore;
using static DEngine.Bench.Postgres.StoreContext;

namespace DEngine.Bench.Postgres;

/// <summary>What a workload writes.</summary>
internal readonly record struct WrittenRows(long Sales = 0, long Views = 0, long Purchases = 0, long Lines = 0)
{
    public WrittenRows Times(long count) => new(Sales * count, Views * count, Purchases * count, Lines * count);
}

/// <summary>The rows with which every turn begins.</summary>
internal static class StoreRows
{
    public const int Categories = 50;

    private static readonly DateTime Opening = new(2025, 1, 1, 0, 0, 0, DateTimeKind.Utc);

    /// <summary>Gets or sets the number of rows, in multiples of 50,000. A process sets it once, before it uses any other member.</summary>
    public static int Scale { get; set; } = 1;

    public static int Articles => 2_450 * Scale;

    public static int Customers => 2_500 * Scale;

    public static int Purchases => 3 * Customers;

    public static int Lines => 5 * Purchases;

    public static long BestRevenue => field > 0 ? field : field =
        Enumerable.Range(0, Lines).Select(LineAt).GroupBy(static line => line.ArticleId).Max(static lines => lines.Sum(static l => (long)l.Quantity * l.Cents));

    public static async Task FillAsync(StoreContext db)
    {
        await db.Database.EnsureCreatedAsync();
        await AddAsync(Categories, static i => new Category { Name = $"Category {i}" });
        await AddAsync(Articles, static i =>
            new Article { CategoryId = 1 + (i % Categories), Name = $"Product {i}", Description = new('x', 200), Cents = PriceAt(i) });
        await AddAsync(Customers, static i => new Customer { Name = $"Customer {i}", Email = $"customer{i}@example.com" });
        await AddAsync(Purchases, static i => new Purchase { CustomerId = 1 + (i % Customers), PlacedAt = Opening.AddHours(i) });
        await AddAsync(Lines, LineAt);
        await db.Database.ExecuteSqlRawAsync("ANALYZE");

        async Task AddAsync(int count, Func<int, object> create)
        {
            foreach (object[] rows in Enumerable.Range(0, count).Select(create).Chunk(2_500))
            {
                db.AddRange(rows);
                await db.SaveChangesAsync();
                db.ChangeTracker.Clear();
            }
        }
    }

    /// <summary>Undoes the writes since the last call, and returns them.</summary>
    public static async Task<WrittenRows> ResetAsync(StoreContext db)
    {
        long sales = await db.Articles.SumAsync(static article => (long)article.Version);
        await db.Articles.Where(static article => article.Version > 0).ExecuteUpdateAsync(static set => set.SetProperty(static article => article.Version, 0));
        long views = await db.Views.ExecuteDeleteAsync(), lines = await db.Lines.Where(static line => line.Id > Lines).ExecuteDeleteAsync();
        long purchases = await db.Purchases.Where(static purchase => purchase.Id > Purchases).ExecuteDeleteAsync();
        if (db.Database.IsNpgsql()) await db.Database.ExecuteSqlRawAsync("VACUUM \"Articles\", \"Purchases\", \"Lines\", \"Views\"");
        return new WrittenRows(sales, views, purchases, lines);
    }

    private static int PriceAt(int i) => 100 + (i * 37 % 9_000);

    private static Line LineAt(int i) => new() { PurchaseId = 1 + (i / 5), ArticleId = 1 + (i * 997 % Articles), Quantity = 1 + (i % 4), Cents = PriceAt(i) };
}
