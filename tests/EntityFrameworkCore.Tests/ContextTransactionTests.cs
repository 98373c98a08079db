using System.Data.Common;
using System.Reflection;
using Dapper;
using DEngine.Protocol.Identity;
using Microsoft.Data.Sqlite;
using Microsoft.EntityFrameworkCore;
using Microsoft.EntityFrameworkCore.Diagnostics;
using Microsoft.EntityFrameworkCore.Storage;
using Microsoft.Extensions.DependencyInjection;

namespace DEngine.EntityFrameworkCore.Tests;

public sealed class ContextTransactionTests
{
    [Fact]
    public async Task A_check_and_an_insert_that_race_on_three_nodes_store_one_row()
    {
        await using Instances app = await Instances.StartAsync<BlogContext>(count: 3);
        for (int race = 0; race < 10; race++)
        {
            string text = $"race {race}";
            Assert.Single(await Task.WhenAll(Enumerable.Range(0, 6).Select(node => Task.Run(() => RegisterAsync(app.Open<BlogContext>(node), text)))), true);
            Assert.Equal(race + 1, await app.Open<BlogContext>(race).Samples.CountAsync());
        }

        static async Task<bool> RegisterAsync(BlogContext db, string text)
        {
            await using IDbContextTransaction transaction = await db.Database.BeginTransactionAsync();
            if (await db.Samples.AnyAsync(sample => sample.Text == text)) return false;
            await db.Add(new Sample { Text = text }).Context.SaveChangesAsync();
            await transaction.CommitAsync();
            return true;
        }
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task Dapper_and_other_contexts_take_part_in_the_transaction_of_a_context(bool commits)
    {
        await using Instances app = await Instances.StartAsync<BlogContext>(count: 3);
        BlogContext db = app.Open<BlogContext>(1), injected = app.Open<BlogContext>(1);
        DbConnection connection = db.Database.GetDbConnection();
        using var constructed = new BlogContext(new DbContextOptionsBuilder<BlogContext>().UseDEngine(connection).Options);
        injected.Database.SetDbConnection(connection);
        using (IDbContextTransaction transaction = db.Database.BeginTransaction())
        {
            Blog blog = db.Add(new Blog { Name = "Shared", Price = 0.1m, Posts = { new() } }).Entity;
            db.SaveChanges();
            Assert.Equal("shared!", blog.Slug);
            Assert.Equal(2, connection.ExecuteScalar<int>(
                "INSERT INTO Posts (Title, BlogId) VALUES ('', @Id) RETURNING Id", new { blog.Id }, transaction.GetDbTransaction()));
            foreach (BlogContext other in (BlogContext[])[constructed, injected])
            {
                other.Database.UseTransaction(transaction.GetDbTransaction());
                other.Add(new Post { BlogId = blog.Id }).Context.SaveChanges();
            }

            Assert.Equal((4, 0.3m), (db.Posts.Count(), db.Blogs.Sum(b => b.Price * 3)));
            Assert.Equal(0, app.Open<BlogContext>(1).Posts.Count());
            if (commits) transaction.Commit();
        }

        Assert.Equal(commits ? 4 : 0, await app.Open<BlogContext>(2).Posts.CountAsync());
    }

    [Fact]
    public async Task A_failed_save_and_a_savepoint_undo_only_their_own_changes()
    {
        await using Instances app = await Instances.StartAsync<BlogContext>();
        DbDataSource source = app.Hosts[0].Services.GetRequiredKeyedService<DbDataSource>("app");
        await using var db = new BlogContext(new DbContextOptionsBuilder<BlogContext>().UseDEngine(source).Options);
        await using IDbContextTransaction transaction = await db.Database.BeginTransactionAsync();
        await db.Add(new Blog { Name = "kept" }).Context.SaveChangesAsync();
        db.AddRange(new Blog { Name = "failed" }, new Blog { Name = "kept" });
        Assert.IsType<SqliteException>((await Assert.ThrowsAsync<DbUpdateException>(() => db.SaveChangesAsync())).InnerException);
        await transaction.CreateSavepointAsync("before");
        Assert.Equal(1, await db.Blogs.ExecuteDeleteAsync());
        await transaction.RollbackToSavepointAsync("before");
        await transaction.CommitAsync();
        Assert.Equal("kept", await app.Open<BlogContext>().Blogs.Select(b => b.Name).SingleAsync());
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task A_context_that_always_wants_a_transaction_gets_one_for_each_save_and_can_also_save_before_the_upgrade(bool isUpgraded)
    {
        var engine = new EngineServices { RequestTimeout = Waiting.Limit };
        if (!isUpgraded) typeof(EngineServices).GetProperty("KnownLevel", BindingFlags.Instance | BindingFlags.NonPublic)!.SetValue(engine, FeatureLevel.Sixth);
        List<string> commits = [];
        await using var app = new Instances(1, services => services.AddSingleton(engine)
            .AddDEngineDbContext<BlogContext>("app", options => options.LogTo(commits.Add, [RelationalEventId.TransactionCommitted])));
        BlogContext db = app.Open<BlogContext>();
        await db.Database.EnsureCreatedAsync();
        await db.Add(new Blog { Name = "a", Posts = { new() } }).Context.SaveChangesAsync();
        db.Database.AutoTransactionBehavior = AutoTransactionBehavior.Always;
        await db.Add(new Post { BlogId = 1 }).Context.SaveChangesAsync();
        db.Add(new Post { BlogId = 1 }).Context.SaveChanges();
        Assert.Equal((isUpgraded ? 2 : 0, 3), (commits.Count, await db.Posts.CountAsync()));
    }

    [Fact]
    public async Task A_pooled_context_rolls_back_the_transaction_that_it_was_left_with()
    {
        await using var app = new Instances(1, services => services
            .AddDEngineDatabase("app").AddPooledDbContextFactory<BlogContext>(options => options.UseDEngine("app")));
        IDbContextFactory<BlogContext> factory = app.Open<IDbContextFactory<BlogContext>>();
        BlogContext db = factory.CreateDbContext();
        await db.Database.EnsureCreatedAsync();
        Action[] ways = [() => db.Database.BeginTransaction(), () => db.Database.GetDbConnection().BeginTransaction(), () => db.Database.ExecuteSql($"BEGIN")];
        foreach ((int round, Action begin) in ways.Concat(ways).Index())
        {
            db.Database.OpenConnection();
            begin();
            db.Add(new Sample()).Context.SaveChanges();
            if (round % 2 == 0) db.Dispose();
            else await db.DisposeAsync();

            Assert.Same(db, factory.CreateDbContext());
            Assert.Equal(0, await db.Samples.ExecuteDeleteAsync());
        }
    }

    [Fact]
    public async Task An_execution_strategy_retries_a_transaction_but_never_an_unknown_outcome()
    {
        await using Instances app = await Instances.StartAsync<BlogContext>(
            configure: options => options.UseSqlite(sqlite => sqlite.ExecutionStrategy(dependencies => new RetryEverything(dependencies))));
        BlogContext db = app.Open<BlogContext>();
        int attempts = 0;
        await Assert.ThrowsAsync<UnknownOutcomeException>(() => db.Database.CreateExecutionStrategy().ExecuteAsync(async () =>
        {
            await using IDbContextTransaction transaction = await db.Database.BeginTransactionAsync();
            await db.Add(new Sample()).Context.SaveChangesAsync();
            db.ChangeTracker.Clear();
            if (++attempts == 1) throw new SqliteException("database is locked", 5);
            await transaction.CommitAsync();
            throw new UnknownOutcomeException("The reply was lost.");
        }));
        Assert.Throws<UnknownOutcomeException>(() => db.Database.CreateExecutionStrategy().Execute(() => throw new UnknownOutcomeException($"{++attempts}")));
        Assert.Equal((3, 1), (attempts, await db.Samples.CountAsync()));
    }
}
