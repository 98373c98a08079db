using System.Data.Common;
using System.Text.Json;
using System.Text.Json.Serialization;
using System.Text.RegularExpressions;
using Dapper;
using Microsoft.Data.Sqlite;
using Microsoft.EntityFrameworkCore;

namespace DEngine.EntityFrameworkCore.Tests;

/// <summary>Compares the queries that DEngine rewrites with plain SQLite, on rows that are missing, optional or hidden by a filter at every level.</summary>
public sealed partial class QueryRewriteTests
{
    private static readonly JsonSerializerOptions Json = new() { ReferenceHandler = ReferenceHandler.IgnoreCycles, MaxDepth = 200 };

    private static readonly Func<IQueryable<Buyer>, IQueryable<object>>[] Indexed =
    [
        buyers => buyers.Include(b => b.Carts).ThenInclude(c => c.Items),
        buyers => buyers.Include(b => b.Carts).ThenInclude(c => c.Items).ThenInclude(i => i.Article),
        buyers => buyers.Include(b => b.Carts).ThenInclude(c => c.Items).ThenInclude(i => i.Article).ThenInclude(a => a.Maker),
        buyers => buyers.Include(b => b.Carts).ThenInclude(c => c.Gift).ThenInclude(a => a!.Maker),
        buyers => buyers.Include(b => b.Carts.Where(c => c.Id % 3 > 0)).ThenInclude(c => c.Items.Where(i => i.Count > 1).OrderByDescending(i => i.Count)),
        buyers => buyers.Include(b => b.Wishes),
        buyers => buyers.Include(b => b.Wishes).ThenInclude(a => a.Maker).Include(b => b.Carts).ThenInclude(c => c.Items),
        buyers => buyers.Select(b => new { b.Id, Makers = b.Wishes.Where(a => a.Maker.Id > 1).Select(a => new { a.Id, MakerId = a.Maker.Id }).ToList() }),
    ];

    /// <summary>They select the first children of each parent, or parents by their children.</summary>
    private static readonly Func<IQueryable<Buyer>, IQueryable<object>>[] Selective =
    [
        buyers => buyers.Where(b => b.Id == 2).Select(b => b.Carts.OrderByDescending(c => c.Id).Select(c => new { c.Id }).FirstOrDefault()!),
        buyers => buyers.Where(b => b.Id > 2).Skip(1).Take(4).Include(b => b.Carts.OrderByDescending(c => c.Id).Take(1)),
        buyers => buyers.Where(b => b.Id == 3).Include(b => b.Carts.OrderBy(c => c.Id).Skip(1).Take(2)),
        buyers => buyers.Where(b => b.Carts.Any(c => c.Items.Any(i => i.ArticleId == 3))),
        buyers => buyers.Where(b => b.Wishes.Any(a => a.Id == 2)).Include(b => b.Carts),
        buyers => buyers.Where(b => b.Carts.Any(c => new[] { 2, 3, 5 }.Contains(c.Id) && c.Gift == null)),
        buyers => buyers.Where(b => b.Carts.Any(c => c.Id == 7)).Take(1),
    ];

    private static readonly Func<IQueryable<Buyer>, IQueryable<object>>[] Others =
    [
        buyers => buyers.Include(b => b.Carts).ThenInclude(c => c.Items.OrderBy(i => i.Id).Take(1)),
        buyers => buyers.Include(b => b.Carts.Where(c => c.Gift == null || c.Gift.Id > 3)).ThenInclude(c => c.Items),
        buyers => buyers.Select(b => b.Carts.Select(c => new { c.Id, Fixed = 7, HasGift = c.Gift != null, Items = c.Items.Select(i => i.Count + 1) })),
        buyers => buyers.SelectMany(b => b.Carts.SelectMany(c => c.Items).DefaultIfEmpty(), (b, i) => new { b.Id, Item = (int?)i!.Id })
            .OrderBy(pair => pair.Id).ThenBy(pair => pair.Item),
        buyers => buyers.Select(b => b.Carts.SelectMany(c => c.Items).OrderBy(i => i.Id).Select(i => i.ArticleId).ToList()),
        buyers => buyers.Where(b => !b.Carts.Any(c => c.Id == 3)),
        buyers => buyers.Where(b => b.Carts.Any(c => c.Id == 3) || b.Id == 5),
        buyers => buyers.Where(b => b.Carts.Any(c => c.Items.Any(i => i.ArticleId == 3 && i.Count > b.Id))),
        buyers => buyers.OrderBy(b => b.Id % 3).Take(5).Include(b => b.Carts.OrderBy(c => c.Id).Take(1)),
        buyers => buyers.Where(b => b.Carts.Count > 1).Take(3).Select(b => b.Wishes.OrderByDescending(a => a.Id).Take(2).ToList()),
    ];

    [Theory]
    [InlineData(1)]
    [InlineData(2)]
    [InlineData(3)]
    public async Task They_give_the_same_objects_in_the_same_order_and_read_no_whole_table(int seed)
    {
        await using Instances app = await Instances.StartAsync<Market>();
        await using var file = new SqliteConnection("Data Source=:memory:");
        await file.OpenAsync();
        await using var plain = new Market(new DbContextOptionsBuilder<Market>().UseSqlite(file).Options);
        await plain.Database.EnsureCreatedAsync();
        Market replicated = app.Open<Market>();
        foreach (Market db in (Market[])[plain, replicated]) Fill(db, new Random(seed));

        foreach (Func<IQueryable<Buyer>, IQueryable<object>> query in Indexed.Concat(Selective).Concat(Others))
            Assert.Equal(Describe(plain, query), Describe(replicated, query));
        foreach (IQueryable<object> query in Indexed.Select(query => query(replicated.Set<Buyer>().Where(b => b.Id == 1)))
            .Concat(Selective.Select(query => query(replicated.Set<Buyer>().OrderBy(b => b.Id)))))
        {
            await using DbCommand command = query.CreateDbCommand();
            var values = command.Parameters.Cast<DbParameter>().ToDictionary(parameter => parameter.ParameterName, parameter => parameter.Value);
            string[] plan = [.. file.Query($"EXPLAIN QUERY PLAN {command.CommandText}", values).Select(step => (string)step.detail)];

            // The rows of a subquery are always scanned, and it can have the alias of its table.
            string[] subqueries = [.. plan.Select(step => step.Split(' ') is ["CO-ROUTINE" or "MATERIALIZE", var alias] ? alias : "")];
            string[] tables = [.. TableAlias().Matches(command.CommandText).Select(match => match.Groups[1].Value).Except(subqueries)];
            Assert.False(
                plan.Any(step => step.Split(' ') is ["SCAN", var alias, ..] && tables.Contains(alias)), $"{command.CommandText}\n{string.Join('\n', plan)}");
        }

        static string Describe(Market db, Func<IQueryable<Buyer>, IQueryable<object>> query) =>
            JsonSerializer.Serialize(query(db.Set<Buyer>().AsNoTracking().OrderBy(b => b.Id)).ToList(), Json);
    }

    [Fact]
    public async Task A_page_that_can_stop_early_is_not_rewritten_and_first_children_follow_the_collation_of_their_key()
    {
        await using Instances app = await Instances.StartAsync<Market>();
        Market db = app.Open<Market>();
        await using var plain = new Market(new DbContextOptionsBuilder<Market>().UseSqlite().Options);
        Func<IQueryable<Buyer>, IQueryable<object>>[] pages =
        [
            buyers => buyers.Where(b => b.Wishes.Any(a => a.Id == 2)).OrderByDescending(b => b.Id).Take(10),
            buyers => buyers.Where(b => b.Carts.Any(c => c.Items.Any(i => i.Id == 2))).Take(10),
            buyers => buyers.Where(b => b.Wishes.Any()).OrderBy(b => b.Id % 3).Take(10).Include(b => b.Carts.OrderBy(c => c.Id).Take(1)),
        ];
        Assert.All(pages, page => Assert.Equal(page(plain.Set<Buyer>()).ToQueryString(), page(db.Set<Buyer>()).ToQueryString()));

        await db.Database.ExecuteSqlRawAsync("INSERT INTO Shelf VALUES ('a'); INSERT INTO Box VALUES (1, 'A'), (2, 'A')");
        Shelf shelf = await db.Set<Shelf>().AsNoTracking().Include(s => s.Boxes.OrderBy(box => box.Id).Take(1)).SingleAsync(s => s.Id == "a");
        Assert.Equal(1, Assert.Single(shelf.Boxes).Id);
    }

    [GeneratedRegex("""(?:FROM|JOIN) "\w+" AS "(\w+)(?=")""")]
    private static partial Regex TableAlias();

    private static void Fill(Market db, Random random)
    {
        Maker[] makers = [.. Enumerable.Range(1, 4).Select(id => new Maker { Id = id, IsHidden = random.Next(3) == 0 })];
        Article[] articles = [.. Enumerable.Range(1, 9).Select(id => new Article { Id = id, Maker = Any(makers), IsHidden = random.Next(4) == 0 })];
        Buyer[] buyers = [.. Enumerable.Range(1, 12).Select(id => new Buyer { Id = id, Wishes = [.. articles.Where(_ => random.Next(5) == 0)] })];
        Cart[] carts = [.. Enumerable.Range(1, 20).Select(id => new Cart { Id = id, Gift = random.Next(2) == 0 ? null : Any(articles) })];
        foreach (Cart cart in carts) Any(buyers).Carts.Add(cart);
        for (int id = 1; id <= 35; id++) Any(carts).Items.Add(new Item { Id = id, Article = Any(articles), Count = id % 2 == 0 ? id : -id });
        db.AddRange([.. articles, .. buyers]);
        db.SaveChanges();

        T Any<T>(T[] all) => all[random.Next(all.Length)];
    }

    private sealed class Market(DbContextOptions<Market> options) : DbContext(options)
    {
        protected override void OnModelCreating(ModelBuilder modelBuilder)
        {
            modelBuilder.Entity<Buyer>().HasMany(b => b.Wishes).WithMany();
            modelBuilder.Entity<Shelf>().Property(s => s.Id).UseCollation("NOCASE");
            modelBuilder.Entity<Article>().HasQueryFilter(a => !a.IsHidden);
            modelBuilder.Entity<Maker>().HasQueryFilter(m => !m.IsHidden);
        }
    }

    private sealed class Shelf
    {
        public required string Id { get; set; }
        public List<Box> Boxes { get; } = [];
    }

    private sealed class Box
    {
        public int Id { get; set; }
    }

    private sealed class Buyer
    {
        public int Id { get; set; }
        public List<Cart> Carts { get; } = [];
        public List<Article> Wishes { get; init; } = [];
    }

    private sealed class Cart
    {
        public int Id { get; set; }
        public Article? Gift { get; set; }
        public List<Item> Items { get; } = [];
    }

    private sealed class Item
    {
        public int Id { get; set; }
        public int Count { get; set; }
        public int ArticleId { get; set; }
        public required Article Article { get; set; }
    }

    private sealed class Article
    {
        public int Id { get; set; }
        public bool IsHidden { get; set; }
        public required Maker Maker { get; set; }
    }

    private sealed class Maker
    {
        public int Id { get; set; }
        public bool IsHidden { get; set; }
    }
}
