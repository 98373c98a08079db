using Microsoft.EntityFrameworkCore;

namespace DEngine.EntityFrameworkCore.Tests;

/// <summary>A model with the features that affect the SQL of a save.</summary>
public sealed class BlogContext(DbContextOptions<BlogContext> options) : DbContext(options)
{
    public DbSet<Blog> Blogs => Set<Blog>();

    public DbSet<Post> Posts => Set<Post>();

    public DbSet<Tag> Tags => Set<Tag>();

    public DbSet<Sample> Samples => Set<Sample>();

    protected override void OnModelCreating(ModelBuilder modelBuilder)
    {
        modelBuilder.Entity<Blog>(blog =>
        {
            blog.ToTable(table => table.HasCheckConstraint("short_name", "length(Name) < 20"));
            blog.HasIndex(b => b.Name).IsUnique();
            blog.Property(b => b.Slug).HasComputedColumnSql("lower(Name) || '!'", stored: true);
            blog.Property(b => b.Rank).HasDefaultValueSql("3 + 4");
            blog.Property(b => b.Version).IsConcurrencyToken();
            blog.OwnsOne(b => b.Address);
            blog.OwnsOne(b => b.Theme, theme => theme.ToJson());
            blog.OwnsMany(b => b.Offices, office => office.HasKey("BlogId", nameof(Address.City)));
        });
        modelBuilder.Entity<Post>().HasOne(p => p.Parent).WithMany().OnDelete(DeleteBehavior.SetNull);
        modelBuilder.Entity<Post>().Property(p => p.BlogId).HasDefaultValue(1);
        modelBuilder.Entity<Video>().ToTable("Videos");
        modelBuilder.Entity<Tag>().ToTable(table => table.UseSqlReturningClause(false)).Property(t => t.Uses).HasDefaultValue(1);
        modelBuilder.Entity<Sample>().Property(s => s.Day).HasConversion<string>();
    }
}

public class Blog
{
    public int Id { get; set; }

    public required string Name { get; set; }

    public string? Slug { get; set; }

    public int Rank { get; set; }

    public decimal Price { get; set; }

    public int Version { get; set; }

    public List<int> Years { get; set; } = [];

    public Address? Address { get; set; }

    public Theme? Theme { get; set; }

    public List<Address> Offices { get; } = [];

    public virtual List<Post> Posts { get; } = [];
}

public class Address
{
    public required string City { get; set; }
}

public class Theme
{
    public bool IsDark { get; set; }

    public List<string> Fonts { get; set; } = [];
}

public class Post
{
    public long Id { get; set; }

    public string Title { get; set; } = "";

    public int BlogId { get; set; }

    public virtual Post? Parent { get; set; }

    public virtual List<Tag> Tags { get; } = [];
}

public class Video : Post
{
    public TimeSpan Length { get; set; }
}

public class Tag
{
    public int Id { get; set; }

    public int Uses { get; set; }

    public virtual List<Post> Posts { get; } = [];
}

public class Sample
{
    public int Id { get; set; }

    public string? Text { get; set; }

    public byte[]? Bytes { get; set; }

    public double Real { get; set; }

    public float Small { get; set; }

    public ulong Large { get; set; }

    public char Letter { get; set; }

    public Guid Token { get; set; }

    public DateTime Time { get; set; }

    public DateTimeOffset? Moment { get; set; }

    public DateOnly Date { get; set; }

    public DayOfWeek Day { get; set; }
}
