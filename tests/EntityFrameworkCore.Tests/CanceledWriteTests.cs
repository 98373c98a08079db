using Microsoft.Data.Sqlite;
using Microsoft.EntityFrameworkCore;
using Microsoft.EntityFrameworkCore.Infrastructure;
using Microsoft.EntityFrameworkCore.Migrations;
using Microsoft.EntityFrameworkCore.Storage;
using Microsoft.Extensions.DependencyInjection;
using SQLitePCL;

namespace DEngine.EntityFrameworkCore.Tests;

/// <summary>An operator cancels SQL that never ends.</summary>
public sealed class CanceledWriteTests
{
    [Fact]
    public async Task A_migration_that_all_instances_have_sent_is_canceled_once_and_is_not_sent_again()
    {
        await using Instances app = await StartAsync(count: 3);
        Task[] migrations = [.. Enumerable.Range(0, 3).Select(node => Task.Run(() => app.Open<CounterContext>(node).Database.MigrateAsync()))];
        await CancelAsync(app);
        foreach (Task migration in migrations) await Assert.ThrowsAsync<SqliteException>(() => migration);

        CounterContext db = app.Open<CounterContext>(1);
        SqliteException barred = await Assert.ThrowsAsync<SqliteException>(() => db.Database.MigrateAsync());
        Assert.Contains("dengine machine raise", barred.Message, StringComparison.Ordinal);
        Assert.Equal(["20260101000002_Endless"], await db.Database.GetPendingMigrationsAsync());
        Assert.Equal(1, await db.Database.ExecuteSqlAsync($"UPDATE Counter SET Value = 2 WHERE Value = 1"));
    }

    [Fact]
    public async Task A_transaction_whose_commit_is_canceled_learns_that_nothing_was_written()
    {
        await using Instances app = await StartAsync(count: 1, database =>
            database.Files.Settings.AddFunctions += (connection, _) =>
                connection.CreateFunction("is_commit", () => database.Files.Settings.IsInterrupted is not null));
        CounterContext db = app.Open<CounterContext>();
        await using (IDbContextTransaction transaction = await db.Database.BeginTransactionAsync())
        {
            await db.Database.ExecuteSqlAsync(
                $"WITH RECURSIVE n(i) AS (SELECT 5 UNION ALL SELECT i + 1 FROM n WHERE is_commit()) UPDATE Counter SET Value = (SELECT max(i) FROM n)");
            Task commit = transaction.CommitAsync();
            await CancelAsync(app);
            Assert.Equal(raw.SQLITE_INTERRUPT, (await Assert.ThrowsAsync<SqliteException>(() => commit)).SqliteErrorCode);
        }

        await using IDbContextTransaction next = await db.Database.BeginTransactionAsync();
        Assert.Equal(1, await db.Database.ExecuteSqlAsync($"UPDATE Counter SET Value = 2 WHERE Value = 1"));
        await next.CommitAsync();
    }

    private static async Task<Instances> StartAsync(int count, Action<ReplicatedDatabase>? configure = null)
    {
        var app = new Instances(count, services => services.AddDEngineDbContext<CounterContext>("app"));
        await app.StartAsync();
        configure?.Invoke(app.Open<EmbeddedEngine>().StateMachine<EntityFrameworkDatabase>().Local);
        await app.Open<CounterContext>().Database.MigrateAsync("Create");

        // A node may vote to cancel only a write that comes after the entry for its startup.
        await Waiting.UntilAsync(async () => (await app.Open<EmbeddedEngine>().GetStateMachinesAsync())[0].Members.All(member => member.Version == 1));
        return app;
    }

    /// <summary>Cancels the entry that keeps running. A short one can be seen first, and is then reported as finished, or as not running.</summary>
    private static Task CancelAsync(Instances app) => Waiting.UntilAsync(async () =>
    {
        EmbeddedEngine engine = app.Open<EmbeddedEngine>();
        if ((await engine.GetStateMachinesAsync())[0].RunningIndex is not { } index) return false;
        try
        {
            return await engine.CancelCommandAsync("app", index);
        }
        catch (InvalidRequestException rejected) when (rejected.Message == $"Entry {index} is not running.")
        {
            return false;
        }
    });

    internal sealed class CounterContext(DbContextOptions<CounterContext> options) : DbContext(options);

    [DbContext(typeof(CounterContext))]
    [Migration("20260101000001_Create")]
    internal sealed class Create : Migration
    {
        protected override void Up(MigrationBuilder migrationBuilder) => migrationBuilder.Sql("CREATE TABLE Counter (Value); INSERT INTO Counter VALUES (1);");
    }

    [DbContext(typeof(CounterContext))]
    [Migration("20260101000002_Endless")]
    internal sealed class Endless : Migration
    {
        protected override void Up(MigrationBuilder migrationBuilder) =>
            migrationBuilder.Sql("WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n) UPDATE Counter SET Value = (SELECT max(i) FROM n);");
    }
}
