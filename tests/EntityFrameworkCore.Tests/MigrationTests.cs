using System.Reflection;
using DEngine.Configuration;
using Microsoft.Data.Sqlite;
using Microsoft.EntityFrameworkCore;
using Microsoft.EntityFrameworkCore.Infrastructure;
using Microsoft.EntityFrameworkCore.Migrations;
using Microsoft.EntityFrameworkCore.Storage;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;

namespace DEngine.EntityFrameworkCore.Tests;

public sealed class MigrationTests
{
    private static readonly string[] All = ["20260101000001_Create", "20260101000002_Rebuild", "20260101000003_Unique"];

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task All_instances_migrate_and_seed_concurrently_before_their_hosts_start(bool isSeeding)
    {
        await using Instances app = Build(count: 3, options => _ = isSeeding ? options.UseAsyncSeeding(SeedAsync) : options);
        await Task.WhenAll(Enumerable.Range(0, 6).Select(node => Task.Run(() => app.Open<NoteContext>(node).Database.MigrateAsync())));
        await app.StartAsync();
        NoteContext db = app.Open<NoteContext>(2);
        Assert.Equal(All, await db.Database.GetAppliedMigrationsAsync());
        Assert.Equal(isSeeding ? ["migrated", "seeded"] : ["migrated"], await db.Set<Note>().OrderBy(n => n.Text).Select(n => n.Text).ToListAsync());
    }

    [Fact]
    public async Task One_of_several_calls_of_EnsureCreated_creates_the_tables_and_the_seeder_adds_its_row_once()
    {
        await using Instances app = Build(count: 3, options => options.UseAsyncSeeding(SeedAsync));
        Assert.Single(
            await Task.WhenAll(Enumerable.Range(0, 6).Select(node => Task.Run(() => app.Open<NoteContext>(node).Database.EnsureCreatedAsync()))), true);
        Assert.Equal(1, await app.Open<NoteContext>().Set<Note>().CountAsync());
    }

    [Fact]
    public async Task A_failed_migration_changes_nothing_and_can_be_retried_and_reverted()
    {
        await using Instances app = Build(count: 1);
        NoteContext db = app.Open<NoteContext>();
        Assert.Equal(All, db.Database.GetPendingMigrations());
        db.Database.Migrate("Rebuild");
        db.Database.ExecuteSql($"INSERT INTO Note (Text) VALUES ('migrated')");
        Assert.Contains("UNIQUE", Assert.Throws<SqliteException>(db.Database.Migrate).Message, StringComparison.Ordinal);
        Assert.Equal(All[2..], db.Database.GetPendingMigrations());
        Assert.Equal(2, Count(db, "Link"));

        db.Set<Note>().Where(n => n.Id > 2).ExecuteDelete();
        await db.Database.MigrateAsync();
        Assert.Equal(1, Count(db, "Link"));
        await db.Database.MigrateAsync("Rebuild");
        Assert.Equal(All[..2], db.Database.GetAppliedMigrations());
        Assert.Equal(1, db.Database.ExecuteSql($"INSERT INTO Note (Text) VALUES ('migrated')"));
    }

    [Fact]
    public async Task An_imported_file_continues_from_its_history_table_and_an_export_opens_with_UseSqlite()
    {
        await using Instances app = Build(count: 1);
        await using (NoteContext plain = OpenFile(app.PathOf("old.db"))) await plain.Database.MigrateAsync("Create");
        await app.Hosts[0].ImportSqliteAsync(app.PathOf("old.db"));
        NoteContext db = app.Open<NoteContext>();
        Assert.Equal(All[..1], db.Database.GetAppliedMigrations());
        await db.Database.MigrateAsync();

        await app.Open<IReplicated<EntityFrameworkDatabase>>().ExportAsync(app.PathOf("new.db"));
        await using NoteContext exported = OpenFile(app.PathOf("new.db"));
        Assert.Equal(All, exported.Database.GetAppliedMigrations());
        Assert.Equal((1, 1), (Count(exported, "Note"), Count(exported, "Link")));
        Assert.Equal(exported.GetService<IMigrator>().GenerateScript(), db.GetService<IMigrator>().GenerateScript());
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task The_seeder_learns_that_its_instance_has_created_the_schema_even_if_that_reply_was_lost(bool migrates)
    {
        bool? hasCreated = null;
        await using var app = new Instances(1, services =>
        {
            services.AddDEngineDbContext<NoteContext>("notes", options => options.UseAsyncSeeding((_, created, _) => Task.FromResult(hasCreated = created)));
            ServiceDescriptor real = services.Single(s => s.IsKeyedService && s.ServiceType == typeof(IReplicated<EntityFrameworkDatabase>));
            services.AddKeyedSingleton("notes", (provider, key) => LostReply.Wrap(real.KeyedImplementationFactory!(provider, key)));
        });
        NoteContext db = app.Open<NoteContext>();
        if (migrates) await db.Database.MigrateAsync("Create");
        else Assert.True(await db.Database.EnsureCreatedAsync());
        Assert.Equal(2, ((LostReply)app.Hosts[0].Services.GetRequiredKeyedService<IReplicated<EntityFrameworkDatabase>>("notes")).Attempts);
        Assert.True(hasCreated);
    }

    [Fact]
    public async Task A_migration_with_nothing_to_do_does_not_wait_for_another_transaction()
    {
        await using Instances app = Build(count: 1);
        await app.Open<NoteContext>().Database.MigrateAsync();
        await using IDbContextTransaction other = await app.Open<NoteContext>().Database.BeginTransactionAsync();
        await app.Open<NoteContext>().Database.MigrateAsync();
        app.Open<NoteContext>().Database.Migrate();
        await other.CommitAsync();
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task The_schema_and_the_seeded_rows_belong_to_the_transaction_of_the_application(bool migrates)
    {
        await using Instances app = Build(count: 1, options => options.UseAsyncSeeding(SeedAsync));
        foreach (bool commits in (bool[])[false, true])
        {
            NoteContext db = app.Open<NoteContext>();
            await using (IDbContextTransaction transaction = await db.Database.BeginTransactionAsync())
            {
                await (migrates ? db.Database.MigrateAsync("Create") : db.Database.EnsureCreatedAsync());
                Assert.True(await db.Set<Note>().AnyAsync(n => n.Text == "seeded"));
                if (commits) await transaction.CommitAsync();
            }

            Assert.Equal(commits, await db.GetService<IRelationalDatabaseCreator>().HasTablesAsync());
        }
    }

    [Fact]
    public async Task On_a_temporary_node_EnsureDeleted_drops_everything_and_the_schema_can_be_created_again()
    {
        await using var app = new Instances(1, services => services
            .AddDEngineDbContext<NoteContext>("notes").Configure<DEngineOptions>(options => options.Temporary = true));
        NoteContext db = app.Open<NoteContext>();
        Assert.False(await db.Database.EnsureDeletedAsync());
        await db.Database.MigrateAsync();
        await db.Database.ExecuteSqlRawAsync("""
            CREATE VIEW "a ""view"" too" AS SELECT * FROM Note; CREATE VIRTUAL TABLE words USING fts5(text);
            CREATE TABLE child (id INTEGER PRIMARY KEY AUTOINCREMENT, note REFERENCES Note ON DELETE RESTRICT); INSERT INTO child (note) VALUES (1); ANALYZE
            """);
        Assert.True(await db.Database.EnsureDeletedAsync());
        Assert.True(db.Database.EnsureCreated());
        Assert.Equal(0, Count(db, "Note"));
        Assert.True(db.Database.EnsureDeleted());
        await db.Database.MigrateAsync();
        Assert.Equal(All, await db.Database.GetAppliedMigrationsAsync());
    }

    private static NoteContext OpenFile(string path) => new(new DbContextOptionsBuilder<NoteContext>().UseSqlite($"Data Source={path};Pooling=false").Options);

    /// <summary>Some of EF Core's debug messages read the ADO.NET connection.</summary>
    private static Instances Build(int count, Action<DbContextOptionsBuilder>? configure = null) =>
        new(count, services => services.AddDEngineDbContext<NoteContext>("notes", configure + (options => options.LogTo(_ => { }, LogLevel.Trace))));

    private static int Count(DbContext db, string table)
    {
        string sql = $"SELECT count(*) AS Value FROM {table}";
        return db.Database.SqlQueryRaw<int>(sql).Single();
    }

    private static async Task SeedAsync(DbContext db, bool hasMigrated, CancellationToken cancellationToken)
    {
        if (await db.Set<Note>().AnyAsync(n => n.Text == "seeded", cancellationToken)) return;
        await using IDbContextTransaction? own = db.Database.CurrentTransaction is null ? await db.Database.BeginTransactionAsync(cancellationToken) : null;
        db.Add(new Note { Text = "seeded" });
        await db.SaveChangesAsync(cancellationToken);
        if (own is not null) await own.CommitAsync(cancellationToken);
    }

    /// <summary>Loses the reply to the first migration that has been applied.</summary>
    public class LostReply : DispatchProxy
    {
        private IReplicated<EntityFrameworkDatabase> _real = null!;

        public int Attempts { get; private set; }

        public static IReplicated<EntityFrameworkDatabase> Wrap(object real)
        {
            IReplicated<EntityFrameworkDatabase> proxy = Create<IReplicated<EntityFrameworkDatabase>, LostReply>();
            ((LostReply)proxy)._real = (IReplicated<EntityFrameworkDatabase>)real;
            return proxy;
        }

        protected override object? Invoke(MethodInfo? targetMethod, object?[]? args) =>
            args is [ReadOnlyMemory<byte> command, _] && command.Span.IndexOf("CREATE TABLE"u8) >= 0 && ++Attempts == 1
                ? new ValueTask<ReadOnlyMemory<byte>>(LoseAsync(command))
                : targetMethod!.Invoke(_real, args);

        private async Task<ReadOnlyMemory<byte>> LoseAsync(ReadOnlyMemory<byte> command)
        {
            await _real.ProposeBytesAsync(command);
            throw new UnknownOutcomeException("The reply was lost.");
        }
    }

    internal sealed class Note
    {
        public int Id { get; set; }

        public required string Text { get; set; }
    }

    internal sealed class NoteContext(DbContextOptions<NoteContext> options) : DbContext(options)
    {
        protected override void OnModelCreating(ModelBuilder modelBuilder) => modelBuilder.Entity<Note>();
    }

    [DbContext(typeof(NoteContext))]
    [Migration("20260101000001_Create")]
    internal sealed class Create : Migration
    {
        protected override void Up(MigrationBuilder migrationBuilder) => migrationBuilder.Sql("""
            CREATE TABLE Note (Id INTEGER PRIMARY KEY, Text TEXT, Obsolete TEXT);
            CREATE TABLE Link (NoteId INTEGER REFERENCES Note (Id) ON DELETE CASCADE);
            INSERT INTO Note (Text) VALUES ('migrated'), ('deleted later');
            INSERT INTO Link VALUES (1), (2);
            """);
    }

    /// <summary>EF Core turns foreign keys off to rebuild the table, so the links must survive.</summary>
    [DbContext(typeof(NoteContext))]
    [Migration("20260101000002_Rebuild")]
    internal sealed class Rebuild : Migration
    {
        protected override void Up(MigrationBuilder migrationBuilder) => migrationBuilder.DropColumn("Obsolete", "Note");

        protected override void BuildTargetModel(ModelBuilder modelBuilder) => modelBuilder.Entity("Note", note =>
        {
            note.Property<int>("Id").HasColumnType("INTEGER");
            note.Property<string>("Text").HasColumnType("TEXT");
            note.HasKey("Id");
            note.ToTable("Note");
        });
    }

    /// <summary>Foreign keys are on here, so the deletion cascades.</summary>
    [DbContext(typeof(NoteContext))]
    [Migration("20260101000003_Unique")]
    internal sealed class Unique : Migration
    {
        protected override void Up(MigrationBuilder migrationBuilder)
        {
            migrationBuilder.Sql("DELETE FROM Note WHERE Id = 2");
            migrationBuilder.CreateIndex("Texts", "Note", "Text", unique: true);
        }

        protected override void Down(MigrationBuilder migrationBuilder) => migrationBuilder.DropIndex("Texts", "Note");
    }
}
