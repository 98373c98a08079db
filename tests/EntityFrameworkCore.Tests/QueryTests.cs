using System.Transactions;
using Microsoft.Data.Sqlite;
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
    public async Task An_unsupported_operation_throws_and_names_the_alternative()
    {
        await using Instances app = await Instances.StartAsync<BlogContext>();
        BlogContext db = app.Open<BlogContext>();
        db.Add(new Tag());
        Rejects("SaveChanges", () => db.Database.BeginTransaction());
        Rejects("SaveChanges", () => db.Database.BeginTransactionAsync().GetAwaiter().GetResult());
        using (new TransactionScope())
        {
            Rejects("SaveChanges", () => db.SaveChanges());
            Rejects("SaveChanges", () => db.Tags.ExecuteDelete());
            Rejects("SaveChanges", () => db.Tags.ToList());
        }

        Rejects("QueryAsync", () => db.Database.GetDbConnection());
        db.Database.OpenConnection();
        Rejects("QueryAsync", () => db.Database.GetDbConnection().CreateCommand());
        db.Database.CloseConnection();
        Rejects("ExecuteSql", () => db.Tags.FromSql($"INSERT INTO Tags (Uses) VALUES (1) RETURNING *").ToList());
        Rejects("same call", () => db.Database.ExecuteSql($"PRAGMA foreign_keys = OFF"));
        Rejects("PRAGMA foreign_keys", () => db.Database.ExecuteSql($"PRAGMA defer_foreign_keys = ON; DELETE FROM Tags"));
        Rejects("data directories", () => db.Database.EnsureDeleted());
        Assert.Contains("atomic", Assert.Throws<SqliteException>(() => db.Database.ExecuteSql($"BEGIN")).Message, StringComparison.Ordinal);

        Assert.Contains("FROM \"Tags\"", db.Tags.ToQueryString(), StringComparison.Ordinal);
        Assert.Equal(0, await db.Tags.CountAsync());

        static void Rejects(string advice, Func<object> action) =>
            Assert.Contains(advice, Assert.Throws<InvalidOperationException>(action).Message, StringComparison.Ordinal);
    }

    [Fact]
    public void A_context_without_a_node_throws_an_error_that_names_AddDEngine()
    {
        using ServiceProvider services = new ServiceCollection().AddDEngineDbContext<BlogContext>("app").BuildServiceProvider();
        BlogContext db = services.GetRequiredService<BlogContext>();
        Assert.Contains("AddDEngine", Assert.Throws<InvalidOperationException>(() => db.Tags.Count()).Message, StringComparison.Ordinal);
    }
}
