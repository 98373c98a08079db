using Microsoft.EntityFrameworkCore;

namespace DEngine.Bench.Postgres;

/// <summary>Ordinary LINQ queries that find few rows. They show where SQLite's plan reads a whole table and PostgreSQL's does not.</summary>
internal static class StoreQueries
{
    /// <summary>Each takes a number that is the ID of an article, a customer and a purchase.</summary>
    public static IReadOnlyDictionary<string, Func<StoreContext, int, IQueryable<object>>> All { get; } =
        new OrderedDictionary<string, Func<StoreContext, int, IQueryable<object>>>
        {
            ["by-email"] = static (db, id) => db.Customers.Where(c => c.Email == "customer" + (id - 1) + "@example.com"),
            ["by-prefix"] = static (db, id) => db.Customers.Where(c => c.Email.StartsWith("customer" + (id - 1) + "@")),
            ["by-list"] = static (db, id) => db.Articles.Where(a => new List<int> { 1, 2, id }.Contains(a.Id)).OrderBy(a => a.Id),
            ["by-subquery"] = static (db, id) =>
                db.Articles.Where(a => db.Lines.Where(l => l.PurchaseId == id).Select(l => l.ArticleId).Contains(a.Id)).OrderBy(a => a.Id),
            ["or"] = static (db, id) => db.Lines.Where(l => l.PurchaseId == id || l.ArticleId == id).OrderBy(l => l.Id),
            ["union"] = static (db, id) => db.Lines.Where(l => l.PurchaseId == id).Union(db.Lines.Where(l => l.ArticleId == id)).OrderBy(l => l.Id),
            ["next-page"] = static (db, id) => db.Purchases.Where(p => p.Id > id).OrderBy(p => p.Id).Take(20).Select(p => new { p.Id, p.CustomerId }),
            ["newest"] = static (db, _) => db.Lines.OrderByDescending(l => l.Id).Take(10),
            ["page-include"] = static (db, id) =>
                db.Purchases.OrderBy(p => p.Id).Skip(id % 100).Take(20).Select(p => new { p.Id, Lines = p.Lines.OrderBy(l => l.Id).ToList() }),
            ["page-counts"] = static (db, id) =>
                db.Customers.Where(c => c.Id >= id).OrderBy(c => c.Id).Take(20).Select(c => new { c.Name, c.Purchases.Count }),
            ["latest-child"] = static (db, id) => db.Customers.Where(c => c.Id == id)
                .Select(c => new { c.Name, Latest = c.Purchases.OrderByDescending(p => p.PlacedAt).Select(p => new { p.Id }).FirstOrDefault() }),
            ["top-children"] = static (db, id) => db.Purchases.Where(p => p.CustomerId == id).OrderBy(p => p.Id)
                .Select(p => new { p.Id, Lines = p.Lines.OrderByDescending(l => l.Cents).Take(2).ToList() }),
            ["any"] = static (db, id) => db.Purchases.Where(p => p.Lines.Any(l => l.ArticleId == id)).OrderBy(p => p.Id).Select(p => new { p.Id }),
            ["nested-any"] = static (db, id) => db.Customers.Where(c => c.Purchases.Any(p => p.Lines.Any(l => l.ArticleId == id))).OrderBy(c => c.Id),
            ["all"] = static (db, id) =>
                db.Purchases.Where(p => p.CustomerId == id && p.Lines.All(l => l.Quantity > 0)).OrderBy(p => p.Id).Select(p => new { p.Id }),
            ["join"] = static (db, id) =>
                db.Lines.Where(l => l.PurchaseId == id).Join(db.Articles, l => l.ArticleId, a => a.Id, (l, a) => new { l.Id, a.Name }).OrderBy(row => row.Id),
            ["left-join"] = static (db, id) => db.Customers.Where(c => c.Id == id)
                .LeftJoin(db.Purchases, c => c.Id, p => p.CustomerId, (c, p) => new { c.Name, Id = (int?)p!.Id }).OrderBy(row => row.Id),
            ["group"] = static (db, id) => db.Customers.Where(c => c.Id == id).SelectMany(c => c.Purchases).SelectMany(p => p.Lines)
                .GroupBy(l => l.PurchaseId, (key, lines) => new { Id = key, Cents = lines.Sum(l => l.Cents) }).OrderBy(row => row.Id),
            ["join-group"] = static (db, id) => db.Articles.Where(a => a.Id == id).Join(
                db.Lines.GroupBy(l => l.ArticleId, (key, lines) => new { Id = key, Sold = lines.Sum(l => l.Quantity) }), a => a.Id, sales => sales.Id,
                (a, sales) => new { a.Name, sales.Sold }),
            ["distinct"] = static (db, id) => db.Purchases.Where(p => p.CustomerId == id).SelectMany(p => p.Lines)
                .Join(db.Articles, l => l.ArticleId, a => a.Id, (_, a) => new { a.CategoryId }).Distinct().OrderBy(row => row.CategoryId),
        };

    public static async Task<List<object>> RunAsync(StoreContext db, string name, int id) => await All[name](db, id).AsNoTracking().ToListAsync();
}
