using Microsoft.EntityFrameworkCore;

namespace DEngine.Bench.Postgres;

/// <summary>A small shop, with EF Core's default indexes, and one on the email address.</summary>
internal sealed class StoreContext(DbContextOptions<StoreContext> options) : DbContext(options)
{
    public DbSet<Category> Categories => Set<Category>();

    public DbSet<Article> Articles => Set<Article>();

    public DbSet<Customer> Customers => Set<Customer>();

    public DbSet<Purchase> Purchases => Set<Purchase>();

    public DbSet<Line> Lines => Set<Line>();

    public DbSet<PageView> Views => Set<PageView>();

    protected override void OnModelCreating(ModelBuilder modelBuilder)
    {
        modelBuilder.Entity<Article>().Property(static article => article.Version).IsConcurrencyToken();
        modelBuilder.Entity<Article>().HasOne<Category>().WithMany().HasForeignKey(static article => article.CategoryId);
        modelBuilder.Entity<Customer>().HasIndex(static customer => customer.Email);
        modelBuilder.Entity<Line>().HasOne<Article>().WithMany().HasForeignKey(static line => line.ArticleId);
    }

    internal sealed class Category
    {
        public int Id { get; set; }

        public required string Name { get; set; }
    }

    internal sealed class Article
    {
        public int Id { get; set; }

        public int CategoryId { get; set; }

        public required string Name { get; set; }

        public required string Description { get; set; }

        public int Cents { get; set; }

        public int Stock { get; set; } = 1_000_000;

        public int Version { get; set; }

        public void Sell() => (Stock, Version) = (Stock - 1, Version + 1);
    }

    internal sealed class Customer
    {
        public int Id { get; set; }

        public required string Name { get; set; }

        public required string Email { get; set; }

        public List<Purchase> Purchases { get; } = [];
    }

    internal sealed class Purchase
    {
        public int Id { get; set; }

        public int CustomerId { get; set; }

        public DateTime PlacedAt { get; set; }

        public List<Line> Lines { get; } = [];
    }

    internal sealed class Line
    {
        public int Id { get; set; }

        public int PurchaseId { get; set; }

        public int ArticleId { get; set; }

        public int Quantity { get; set; }

        public int Cents { get; set; }
    }

    internal sealed class PageView
    {
        public int Id { get; set; }

        public required string Path { get; set; }

        public DateTime At { get; set; }
    }
}
