using System.Transactions;
using Microsoft.EntityFrameworkCore;
using Microsoft.Extensions.DependencyInjection;

namespace DEngine.EntityFrameworkCore.Tests;

public sealed class QueryTests
{
    [Fact]
    public async Task A_query_on_any_node_sees_the_save_that_has_just_completed_on_another()
    {
        await using Instances app = await Instances.StartAsync<BlogContext>(count: 3);
        for (int i = 1; i <= 60; i++)
        {
            BlogContext writer = app.Open<BlogContext>(i), reader = app.Open<BlogContext>(i + 1 + (i / 3 % 2));
            writer.Add(new Tag());
            await writer.SaveChangesAsync();
            Assert.Equal(i, i % 2 == 0 ? reader.Tags.Count() : await reader.Tags.CountAsync());
        }
    }

    [Fact]
    public async Task Queries_during_an_enumeration_see_its_state_until_the_context_saves()
    {
        await using Instances app = await Instances.StartAsync<BlogContext>(configure: options => options.UseLazyLoadingProxies());
        BlogContext writer = app.Open<BlogContext>(), db = app.Open<BlogContext>();
        writer.AddRange(new Blog { Name = "a", Posts = { new() } }, new Blog { Name = "b", Posts = { new(), new() } });
        await writer.SaveChangesAsync();

        List<int> counts = [];
        foreach (Blog blog in db.Blogs.OrderBy(b => b.Name))
        {
            writer.Database.ExecuteSql($"DELETE FROM Posts");
            counts.Add(blog.Posts.Count);
            blog.Rank = 99;
            if (blog.Name == "a") continue;
            db.SaveChanges();
            counts.Add(db.Blogs.Count(b => b.Rank == 99));
        }

        Assert.Equal([1, 2, 2], counts);
        Assert.Equal(0, await db.Posts.CountAsync());
    }

    /// <summary>EF Core starts the query for tags only at the first post, which is after the save. A retrying strategy makes it buffer each part.</summary>
    [Theory]
    [InlineData(false, false)]
    [InlineData(true, false)]
    [InlineData(false, true)]
    public async Task All_parts_of_a_split_query_see_its_first_state_even_if_the_loop_saves(bool buffers, bool beginsTransaction)
    {
        await using Instances app = await Instances.StartAsync<BlogContext>(configure: options =>
            _ = buffers ? options.UseSqlite(sqlite => sqlite.ExecutionStrategy(dependencies => new RetryEverything(dependencies))) : options);
        BlogContext writer = app.Open<BlogContext>(), db = app.Open<BlogContext>();
        writer.AddRange(Enumerable.Range(0, 10).Select(i => WithTags($"c{i}")).Append(new Blog { Name = "b" }));
        await writer.SaveChangesAsync();

        int tags = 0;
        await foreach (Blog blog in db.Blogs.AsNoTracking().Include(b => b.Posts).ThenInclude(p => p.Tags).OrderBy(b => b.Name).AsSplitQuery()
            .AsAsyncEnumerable())
        {
            tags += blog.Posts.Sum(post => post.Tags.Count);
            if (blog.Name != "b") continue;
            await db.Add(new Blog { Name = "z" }).Context.SaveChangesAsync();
            await writer.Add(WithTags("a")).Context.SaveChangesAsync();
            Assert.Equal(13, await db.Blogs.CountAsync());
            if (beginsTransaction) await db.Database.BeginTransactionAsync();
        }

        Assert.Equal(20, tags);

        static Blog WithTags(string name) => new() { Name = name, Posts = { new() { Tags = { new(), new() } } } };
    }

    [Fact]
    public async Task A_pooled_context_forgets_its_abandoned_query()
    {
        await using var app = new Instances(1, services => services.AddDEnginePooledDbContextFactory<BlogContext>("app"));
        IDbContextFactory<BlogContext> factory = app.Open<IDbContextFactory<BlogContext>>();
        BlogContext writer = factory.CreateDbContext(), first = factory.CreateDbContext();
        await writer.Database.EnsureCreatedAsync();
        await writer.Database.ExecuteSqlAsync($"INSERT INTO Tags (Uses) VALUES (1), (2)");
        Assert.True(first.Tags.AsEnumerable().GetEnumerator().MoveNext());
        await first.DisposeAsync();

        await writer.Tags.ExecuteDeleteAsync();
        Assert.Same(first, factory.CreateDbContext());
        Assert.Equal(0, await first.Tags.CountAsync());
    }

    [Fact]
    public async Task Contexts_that_are_registered_in_different_ways_can_share_a_database_or_have_their_own()
    {
        await using var app = new Instances(1, services => services
            .AddDEngineDbContextPool<BlogContext>(
                "shared", options => options.UseSqlite(sqlite => sqlite.UseQuerySplittingBehavior(QuerySplittingBehavior.SplitQuery)))
            .AddDEngineDbContextFactory<MigrationTests.NoteContext>("shared", options => options.UseReadConsistency(Consistency.Eventual))
            .AddDEngineDbContext<SaveTests.TicketContext>("own"));
        Assert.True(await app.Open<BlogContext>().Database.EnsureCreatedAsync());
        await using MigrationTests.NoteContext notes = app.Open<IDbContextFactory<MigrationTests.NoteContext>>().CreateDbContext();
        Assert.False(notes.Database.EnsureCreated());
        Assert.True(app.Open<SaveTests.TicketContext>().Database.EnsureCreated());
        Assert.True(await notes.Database.CanConnectAsync());
    }

    [Fact]
    public async Task A_query_that_holds_up_the_write_ahead_log_is_aborted_with_an_explanation()
    {
        await using var app = new Instances(1, services => services
            .AddDEngineDbContext<BlogContext>("app").Configure<EntityFrameworkDatabaseOptions>(options => options.MaxWalBytes = 1 << 20));
        BlogContext writer = app.Open<BlogContext>();
        await writer.Database.EnsureCreatedAsync();
        using IEnumerator<int> endless = app.Open<BlogContext>().Database
            .SqlQuery<int>($"WITH RECURSIVE n (Value) AS (SELECT 1 UNION ALL SELECT Value + 1 FROM n) SELECT Value FROM n").AsEnumerable().GetEnumerator();
        await Assert.ThrowsAsync<OverloadedException>(() => Waiting.UntilAsync(async () =>
        {
            writer.Add(new Sample { Bytes = new byte[100_000] });
            await writer.SaveChangesAsync();
            return !endless.MoveNext();
        }));
    }

    [Fact]
    public async Task A_loop_that_saves_while_it_reads_is_not_aborted_by_its_own_writes()
    {
        await using var app = new Instances(1, services => services
            .AddDEngineDbContext<BlogContext>("app").Configure<EntityFrameworkDatabaseOptions>(options => options.MaxWalBytes = 1 << 20));
        BlogContext db = app.Open<BlogContext>();
        await db.Database.EnsureCreatedAsync();
        int warnings = 0, saved = 0;
        app.Open<IReplicated<EntityFrameworkDatabase>>().Local.Files.Warnings.Subscribe(_ => Interlocked.Increment(ref warnings));
        using IEnumerator<int> endless = db.Database
            .SqlQuery<int>($"WITH RECURSIVE n (Value) AS (SELECT 1 UNION ALL SELECT Value + 1 FROM n) SELECT Value FROM n").AsEnumerable().GetEnumerator();

        // The warning follows the attempt to truncate that would have aborted the query.
        await Waiting.UntilAsync(async () =>
        {
            Assert.True(endless.MoveNext());
            saved += await db.Add(new Sample { Bytes = new byte[100_000] }).Context.SaveChangesAsync();
            return Volatile.Read(ref warnings) > 0;
        });
        Assert.True(endless.MoveNext());
        Assert.Equal(saved, await db.Samples.CountAsync());
    }

    [Fact]
    public async Task An_unsupported_operation_throws_and_names_the_alternative()
    {
        await using Instances app = await Instances.StartAsync<BlogContext>();
        BlogContext db = app.Open<BlogContext>();
        db.Add(new Tag());
        using (new TransactionScope())
        {
            Rejects("transaction", () => db.SaveChanges());
            Rejects("transaction", () => db.Tags.ExecuteDelete());
            Rejects("transaction", () => db.Tags.ToList());
        }

        Rejects("same call", () => db.Database.ExecuteSql($"PRAGMA foreign_keys = OFF"));
        Rejects("data directories", () => db.Database.EnsureDeleted());
        Assert.Contains("FROM \"Tags\"", db.Tags.ToQueryString(), StringComparison.Ordinal);
        Assert.Equal(0, await db.Tags.CountAsync());

        static void Rejects(string advice, Func<object> action) =>
            Assert.Contains(advice, Assert.Throws<InvalidOperationException>(action).Message, StringComparison.OrdinalIgnoreCase);
    }

    [Fact]
    public void UseDEngine_with_an_unknown_name_throws_an_error_that_names_AddDEngineDatabase()
    {
        using ServiceProvider services = new ServiceCollection().AddDbContext<BlogContext>(options => options.UseDEngine("app")).BuildServiceProvider();
        Assert.All<Func<object>>(
            [services.GetRequiredService<BlogContext>, () => new DbContextOptionsBuilder<BlogContext>().UseDEngine("app")],
            use => Assert.Contains("AddDEngineDatabase", Assert.Throws<InvalidOperationException>(use).Message, StringComparison.Ordinal));
    }

    [Fact]
    public void A_context_without_a_node_throws_an_error_that_names_AddDEngine()
    {
        using ServiceProvider services = new ServiceCollection().AddDEngineDbContext<BlogContext>("app").BuildServiceProvider();
        BlogContext db = services.GetRequiredService<BlogContext>();
        Assert.Contains("AddDEngine", Assert.Throws<InvalidOperationException>(() => db.Tags.Count()).Message, StringComparison.Ordinal);
    }
}
