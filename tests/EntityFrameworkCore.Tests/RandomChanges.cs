using System.Text.Json;
using System.Text.RegularExpressions;
using Microsoft.Data.Sqlite;
using Microsoft.EntityFrameworkCore;

namespace DEngine.EntityFrameworkCore.Tests;

/// <summary>Makes seeded changes to a <see cref="BlogContext"/>, and describes everything that the application can observe of each.</summary>
internal sealed class RandomChanges(int seed, Func<BlogContext> open)
{
    private static readonly string?[] Texts = [null, "", "it's", "a\0b", "\"@p0\" -- ?1", "Grüße 😀", "\ud800", "007", " \r\n"];
    private static readonly double[] Reals = [0, -0.0, 0.1, 1e308, double.Epsilon, double.NegativeInfinity, 3];

    private readonly Random _random = new(seed);

    public async Task<string> NextAsync()
    {
        await using BlogContext db = open();
        try
        {
            object? result = _random.Next(3) == 0 ? await RunSqlAsync(db) : await SaveAsync(db);
            return $"ok {result}\n{db.ChangeTracker.DebugView.LongView}";
        }
        catch (Exception failure) when (failure is DbUpdateException or SqliteException)
        {
            var sql = (failure.InnerException ?? failure) as SqliteException;
            IEnumerable<string>? entries = (failure as DbUpdateException)?.Entries.Select(entry => entry.DebugView.ShortView);

            // Plain SQLite leaves traces of the keys that it has rolled back, so only the entities' states are compared.
            string states = db.ChangeTracker.DebugView.ShortView.Replace(" (Shared)", "", StringComparison.Ordinal);
            return $"{failure.GetType().Name} {failure.Message} {sql?.Message} {sql?.SqliteErrorCode} {sql?.SqliteExtendedErrorCode} "
                + $"{string.Join(' ', entries ?? [])}\n{states}";
        }
    }

    private async Task<int> SaveAsync(BlogContext db)
    {
        // The sender finds NaN before any statement runs, so a save that also has another error would report them in a different order.
        if (_random.Next(50) == 0) return db.Add(new Sample { Real = double.NaN }).Context.SaveChanges();
        List<Blog> blogs = await db.Blogs.OrderBy(b => b.Id).Include(b => b.Posts.OrderBy(p => p.Id).Take(2)).AsSplitQuery().Take(8).ToListAsync();
        for (int i = _random.Next(1, 5); i > 0; i--)
        {
            if (blogs.Count == 0 || _random.Next(3) == 0) Add(db);
            else Change(db, Pick(blogs));
        }

        return _random.Next(2) == 0 ? db.SaveChanges() : await db.SaveChangesAsync();
    }

    private void Add(BlogContext db)
    {
        switch (_random.Next(6))
        {
            case 0:
                db.Add(NewSample());
                break;
            case 1:
                db.Add(new Post { BlogId = _random.Next(30) });
                break;
            case 2:
                // The application chooses the temporary key, and assigns it to the foreign key itself.
                var blog = new Blog { Id = -1 - _random.Next(1_000_000), Name = NewName() };
                db.Add(blog).Property(b => b.Id).IsTemporary = true;
                db.Add(new Post { BlogId = blog.Id });
                break;
            default:
                db.Add(NewBlog());
                break;
        }
    }

    private void Change(BlogContext db, Blog blog)
    {
        switch (_random.Next(9))
        {
            case 0:
                db.Remove(blog);
                break;
            case 1:
                (blog.Name, blog.Version) = (NewName(), blog.Version + 1);
                break;
            case 2:
                db.Entry(blog).Property(b => b.Version).OriginalValue = _random.Next(2);
                blog.Price += 0.1m;
                break;
            case 3 when blog.Theme is { } theme:
                theme.IsDark = !theme.IsDark;
                break;
            case 4:
                (blog.Theme, blog.Address) = (new Theme { Fonts = [Pick(Texts[1..3])!] }, _random.Next(2) == 0 ? null : new Address { City = "Oslo" });
                break;
            case 5 when blog.Posts is [var moved, ..]:
                db.Add(NewBlog()).Entity.Posts.Add(moved);
                break;
            case 6:
                db.Remove(new Tag { Id = 1000 + db.ChangeTracker.Entries().Count() });
                break;
            default:
                blog.Posts.Add(NewPost(blog.Posts.FirstOrDefault(), new Tag()));
                break;
        }
    }

    private async Task<object?> RunSqlAsync(BlogContext db)
    {
        (decimal amount, int id, string name) = (_random.Next(4) / 3m, _random.Next(30), NewName());
        int[] ids = [id, id + 1, id + 2];
        return _random.Next(11) switch
        {
            0 => await db.Blogs.Where(b => b.Price > amount).ExecuteUpdateAsync(s => s.SetProperty(b => b.Price, b => ((b.Price * 1.5m) - amount) % 100)),
            1 => db.Blogs.Where(b => b.Id == id).ExecuteUpdate(s => s.SetProperty(b => b.Price, b => b.Price / amount)),
            2 => db.Blogs.Where(b => ids.Contains(b.Id)).ExecuteDelete(),
            3 => await db.Blogs.Where(b => Regex.IsMatch(b.Name, "^B[0-3]$")).ExecuteUpdateAsync(s => s.SetProperty(b => b.Version, b => b.Version + 1)),
            4 => await db.Database.ExecuteSqlAsync($"UPDATE Blogs SET Name = {name} WHERE Id >= {id} -- @p9"),
            5 => db.Database.ExecuteSqlRaw("DELETE FROM Samples WHERE Id = $id; UPDATE Tags SET Uses = $id", new SqliteParameter("id", id)),
            6 => await db.Blogs.OrderByDescending(b => b.Price).ThenBy(b => b.Id).Take(1).ExecuteUpdateAsync(s => s.SetProperty(
                b => b.Price,
                b => db.Blogs.Average(o => o.Price) + db.Blogs.Min(o => o.Price) - db.Blogs.Max(o => o.Price) + (db.Blogs.Sum(o => o.Price) / 9))),
            7 => (await db.Blogs.SumAsync(b => b.Price), db.Blogs.Max(b => (decimal?)b.Price), db.Blogs.Average(b => (decimal?)-b.Price)),
            8 => JsonSerializer.Serialize(db.Blogs.OrderBy(b => b.Price).ThenBy(b => b.Id).Select(b => new { b.Id, b.Years, b.Theme!.Fonts }).ToList()),
            9 => (await db.Samples.OrderBy(s => s.Id).ToListAsync()).Count,
            _ => await db.Posts.OrderBy(p => p.Id).Include(p => p.Tags).Take(5).ToListAsync() is var posts ? posts.Count : 0,
        };
    }

    private Blog NewBlog()
    {
        var blog = new Blog { Name = NewName(), Price = _random.Next(2000) / 100m, Rank = _random.Next(2), Years = [_random.Next(9)] };
        if (_random.Next(2) == 0) (blog.Address, blog.Theme) = (new Address { City = "Rome" }, new Theme());
        if (_random.Next(2) == 0) blog.Offices.Add(new Address { City = "Lima" });
        var tag = new Tag { Uses = _random.Next(2) };
        for (int i = _random.Next(4); i > 0; i--) blog.Posts.Add(NewPost(blog.Posts.LastOrDefault(), tag));
        return blog;
    }

    private Post NewPost(Post? parent, Tag tag)
    {
        Post post = _random.Next(3) == 0 ? new Video { Length = TimeSpan.FromTicks(_random.Next()) } : new Post();
        (post.Title, post.Parent) = (Pick(Texts)!, _random.Next(2) == 0 ? parent : null);
        if (_random.Next(2) == 0) post.Tags.Add(tag);
        return post;
    }

    private Sample NewSample() => new()
    {
        Text = Pick(Texts),
        Bytes = Pick<byte[]?>([null, [], [0, 255]]),
        Real = Pick(Reals),
        Small = _random.NextSingle(),
        Large = ulong.MaxValue - (ulong)_random.NextInt64(),
        Letter = (char)_random.Next(32, 300),
        Token = new Guid(_random.Next(), 0xAB, 0xCD, new byte[8]),
        Time = new DateTime(_random.NextInt64(DateTime.MaxValue.Ticks)),
        Moment = _random.Next(2) == 0 ? null : DateTimeOffset.UnixEpoch.AddTicks(_random.Next()).ToOffset(TimeSpan.FromHours(-3.5)),
        Date = DateOnly.FromDayNumber(_random.Next(800_000)),
        Day = (DayOfWeek)_random.Next(7),
    };

    private string NewName() => _random.Next(25) == 0 ? new string('x', 30) : $"B{_random.Next(60)}";

    private T Pick<T>(IReadOnlyList<T> items) => items[_random.Next(items.Count)];
}
