#pragma warning disable EF1001 // Applications derive from these services, as EF Core's documentation does for the history table.
using System.Data.Common;
using Microsoft.Data.Sqlite;
using Microsoft.EntityFrameworkCore;
using Microsoft.EntityFrameworkCore.Diagnostics;
using Microsoft.EntityFrameworkCore.Infrastructure;
using Microsoft.EntityFrameworkCore.Metadata.Builders;
using Microsoft.EntityFrameworkCore.Migrations;
using Microsoft.EntityFrameworkCore.Migrations.Internal;
using Microsoft.EntityFrameworkCore.Sqlite.Migrations.Internal;
using Microsoft.EntityFrameworkCore.Storage;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;
using static DEngine.EntityFrameworkCore.Tests.MigrationTests;

namespace DEngine.EntityFrameworkCore.Tests;

/// <summary>EF Core's logs, interceptors and services behave as on plain SQLite.</summary>
public sealed class ExtensionPointTests
{
    [Fact]
    public async Task The_log_shows_every_statement_of_a_save_and_of_the_schema()
    {
        List<string> log = [];
        await using Instances app = await Instances.StartAsync<BlogContext>(configure: options => options.LogTo(log.Add, LogLevel.Information));
        await app.Open<BlogContext>().Add(new Blog { Name = "a", Posts = { new(), new(), new(), new() } }).Context.SaveChangesAsync();
        Assert.Equal(5, log.Sum(message => message.Split("INSERT INTO").Length - 1));
        Assert.Single(log, message => message.Contains("CREATE TABLE \"Posts\"", StringComparison.Ordinal));
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task A_save_is_one_command_that_ends_once_on_every_path(bool blocks)
    {
        var events = new Events();
        await using Instances app = await Instances.StartAsync<BlogContext>(configure: options => options.AddInterceptors(events));
        await SaveAsync("executed", null, new Blog { Name = "a", Posts = { new() } });
        await SaveAsync("failed", typeof(DbUpdateException), new Blog { Name = "b" }, new Blog { Name = "a" });
        await SaveAsync("failed", typeof(DbUpdateException), new Sample { Real = double.NaN });
        await SaveAsync("executed", typeof(DbUpdateConcurrencyException), new Sample(), new Sample { Id = 99 });
        events.OnExecuting = () => throw new OperationCanceledException();
        await SaveAsync("canceled", typeof(OperationCanceledException), new Sample());
        events.OnExecuting = () => throw new NoLeaderException("There is no leader.");
        await SaveAsync("failed", typeof(NoLeaderException), new Sample());
        Assert.Equal(0, await app.Open<BlogContext>().Samples.CountAsync());

        async Task SaveAsync(string end, Type? failure, params object[] entities)
        {
            BlogContext db = app.Open<BlogContext>();
            db.UpdateRange(entities);
            events.Seen.Clear();
            Assert.Equal(failure, (await Record.ExceptionAsync(() => blocks ? Task.FromResult(db.SaveChanges()) : db.SaveChangesAsync()))?.GetType());
            Assert.Equal(["creating", "created", "initialized", "executing", end], events.Seen);
        }
    }

    [Fact]
    public async Task A_connection_interceptor_can_run_pragmas_and_sees_each_connection_close()
    {
        var tuner = new Tuner();
        await using Instances app = await Instances.StartAsync<BlogContext>(configure: options => options.AddInterceptors(tuner));
        BlogContext db = app.Open<BlogContext>();
        (tuner.Opened, tuner.Closed) = (0, 0);
        db.Add(new Sample()).Context.SaveChanges();
        Assert.Equal(1, db.Samples.Count());
        Assert.Equal((2, 2), (tuner.Opened, tuner.Closed));
    }

    [Theory]
    [InlineData(nameof(OwnHistory))]
    [InlineData(nameof(SqliteHistoryRepository))]
    [InlineData(nameof(Migrator))]
    [InlineData(nameof(OwnBuilder))]
    public async Task Instances_with_a_replaced_service_migrate_concurrently_and_query_and_save(string replacement)
    {
        await using var app = new Instances(1, services => services.AddDEngineDbContext<NoteContext>("notes", options => _ = replacement switch
        {
            nameof(OwnHistory) => options.ReplaceService<IHistoryRepository, OwnHistory>(),
            nameof(SqliteHistoryRepository) => options.ReplaceService<IHistoryRepository, SqliteHistoryRepository, OwnHistory>(),
            nameof(Migrator) => options.ReplaceService<IMigrator, Migrator>(),
            _ => options.ReplaceService<IRelationalCommandBuilderFactory, OwnBuilder>(),
        }));
        await Task.WhenAll(Enumerable.Range(0, 2).Select(_ => Task.Run(() => app.Open<NoteContext>().Database.MigrateAsync())));
        NoteContext db = app.Open<NoteContext>();
        await db.Add(new Note { Text = "saved" }).Context.SaveChangesAsync();
        Assert.Equal((3, 2), (db.Database.GetAppliedMigrations().Count(), await db.Set<Note>().CountAsync()));
        Assert.Equal(1, await db.Database.SqlQuery<int>($"SELECT count(*) AS Value FROM Link").SingleAsync());
        Assert.Equal(
            replacement.Contains("History", StringComparison.Ordinal) ? "migration_id" : "MigrationId",
            await db.Database.SqlQuery<string>($"SELECT name AS Value FROM pragma_table_info('__EFMigrationsHistory') WHERE pk").SingleAsync());
    }

    /// <summary>Applications record a baseline in this way when they move from <c>EnsureCreated</c> to migrations.</summary>
    [Fact]
    public async Task The_public_services_create_the_tables_and_the_history_and_run_commands()
    {
        await using var app = new Instances(1, services => services.AddDEngineDbContext<NoteContext>("notes"));
        NoteContext db = app.Open<NoteContext>();
        await db.GetService<IRelationalDatabaseCreator>().CreateTablesAsync();
        var history = db.GetService<IHistoryRepository>();
        await history.CreateIfNotExistsAsync();
        await using (await history.AcquireDatabaseLockAsync())
            await db.Database.ExecuteSqlRawAsync(history.GetInsertScript(new HistoryRow("20260101000001_Create", "1")));
        Assert.Equal(2, (await db.Database.GetPendingMigrationsAsync()).Count());

        await using DbCommand command = db.Set<Note>().CreateDbCommand();
        await db.Database.OpenConnectionAsync();
        Assert.Null(await command.ExecuteScalarAsync());
        Assert.Throws<SqliteException>(db.GetService<IRelationalDatabaseCreator>().CreateTables);
    }

    private sealed class OwnHistory(HistoryRepositoryDependencies dependencies) : SqliteHistoryRepository(dependencies)
    {
        protected override void ConfigureTable(EntityTypeBuilder<HistoryRow> history)
        {
            base.ConfigureTable(history);
            history.Property(row => row.MigrationId).HasColumnName("migration_id");
        }
    }

    private sealed class OwnBuilder(RelationalCommandBuilderDependencies dependencies) : RelationalCommandBuilderFactory(dependencies);

    private sealed class Tuner : DbConnectionInterceptor
    {
        public int Opened { get; set; }

        public int Closed { get; set; }

        public override void ConnectionOpened(DbConnection connection, ConnectionEndEventData eventData)
        {
            using DbCommand command = connection.CreateCommand();
            command.CommandText = "PRAGMA busy_timeout = 5000; PRAGMA main.journal_mode = WAL; PRAGMA foreign_keys = ON";
            command.ExecuteNonQuery();
            Opened++;
        }

        public override void ConnectionClosed(DbConnection connection, ConnectionEndEventData eventData) => Closed++;
    }

    private sealed class Events : DbCommandInterceptor
    {
        public List<string> Seen { get; } = [];

        public Action? OnExecuting { get; set; }

        public override InterceptionResult<DbCommand> CommandCreating(CommandCorrelatedEventData eventData, InterceptionResult<DbCommand> result) =>
            Note("creating", result);

        public override DbCommand CommandCreated(CommandEndEventData eventData, DbCommand result) => Note("created", result);

        public override DbCommand CommandInitialized(CommandEndEventData eventData, DbCommand result) => Note("initialized", result);

        public override InterceptionResult<DbDataReader> ReaderExecuting(DbCommand command, CommandEventData eventData, InterceptionResult<DbDataReader> result)
        {
            Seen.Add("executing");
            if (eventData.CommandSource == CommandSource.SaveChanges) OnExecuting?.Invoke();
            return result;
        }

        public override ValueTask<InterceptionResult<DbDataReader>> ReaderExecutingAsync(
            DbCommand command, CommandEventData eventData, InterceptionResult<DbDataReader> result, CancellationToken cancellationToken = default) =>
            new(ReaderExecuting(command, eventData, result));

        public override DbDataReader ReaderExecuted(DbCommand command, CommandExecutedEventData eventData, DbDataReader result) => Note("executed", result);

        public override ValueTask<DbDataReader> ReaderExecutedAsync(
            DbCommand command, CommandExecutedEventData eventData, DbDataReader result, CancellationToken cancellationToken = default) =>
            new(Note("executed", result));

        public override void CommandFailed(DbCommand command, CommandErrorEventData eventData) => Seen.Add("failed");

        public override Task CommandFailedAsync(DbCommand command, CommandErrorEventData eventData, CancellationToken cancellationToken = default) =>
            Note("failed", Task.CompletedTask);

        public override void CommandCanceled(DbCommand command, CommandEndEventData eventData) => Seen.Add("canceled");

        public override Task CommandCanceledAsync(DbCommand command, CommandEndEventData eventData, CancellationToken cancellationToken = default) =>
            Note("canceled", Task.CompletedTask);

        private T Note<T>(string name, T result)
        {
            Seen.Add(name);
            return result;
        }
    }
}
