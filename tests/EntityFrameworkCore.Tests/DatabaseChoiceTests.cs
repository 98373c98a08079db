using System.Data.Common;
using Dapper;
using DEngine.Configuration;
using Microsoft.Data.Sqlite;
using Microsoft.EntityFrameworkCore;
using Microsoft.EntityFrameworkCore.Diagnostics;
using Microsoft.EntityFrameworkCore.Infrastructure;
using Microsoft.EntityFrameworkCore.Storage;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.DependencyInjection.Extensions;

namespace DEngine.EntityFrameworkCore.Tests;

/// <summary>A context never uses another database than its options say.</summary>
public sealed class DatabaseChoiceTests
{
    private const string Memory = "Data Source=:memory:";

    [Fact]
    public async Task A_connection_string_is_rejected_on_every_attempt_even_after_other_contexts_have_worked()
    {
        await using Instances app = await Instances.StartAsync<Scaffolded>();
        Scaffolded tenant = app.Open<Scaffolded>();
        tenant.File = Memory;
        Rejects("OnConfiguring", () => tenant.Database.EnsureCreated());
        Assert.ThrowsAny<InvalidOperationException>(() => tenant.Set<Row>().ExecuteDelete());

        Scaffolded other = app.Open<Scaffolded>();
        Rejects("SetConnectionString", () => other.Database.SetConnectionString(Memory));
        Assert.Throws<ArgumentException>(() => new SqliteConnection(other.Database.GetConnectionString()));
        using var connection = new SqliteConnection(Memory);
        Rejects("SetDbConnection", () => other.Database.SetDbConnection(connection));
        Assert.Equal(0, await other.Set<Row>().CountAsync());
    }

    [Fact]
    public void Options_that_also_choose_another_database_are_rejected_in_any_order()
    {
        using var connection = new SqliteConnection(Memory);
        Conflicts("connection string", services => services.RemoveAll<DbContextOptions<Scaffolded>>()
            .AddDbContext<Scaffolded>(options => options.UseSqlite(Memory)));
        Conflicts("own connection", services => services.AddDbContext<Scaffolded>(options => options.UseSqlite(connection)));
        Conflicts("SqliteConnection", services => services.ConfigureDbContext<Scaffolded>(options => options.AddInterceptors(new OtherConnection(connection))));
        Conflicts("connection string", services => services.ConfigureDbContext<Scaffolded>(options => options.AddInterceptors(new OtherConnectionString())));
        Conflicts(nameof(IRelationalConnection), services => services.ConfigureDbContext<Scaffolded>(
            options => options.ReplaceService<IRelationalConnection, RelationalConnection>()));
        Conflicts("UseInternalServiceProvider", services => services.ConfigureDbContext<Scaffolded>(
            options => options.UseInternalServiceProvider(new ServiceCollection().AddEntityFrameworkSqlite().BuildServiceProvider())));
        Conflicts("\"second\"", services => services.AddDEngineDbContext<Scaffolded>("second"));

        static void Conflicts(string text, Func<IServiceCollection, IServiceCollection> add)
        {
            Rejects(text, () => Count(add(new ServiceCollection().AddDEngineDbContext<Scaffolded>("app"))));
            Rejects(text, () => Count(add(new ServiceCollection()).AddDEngineDbContext<Scaffolded>("app")));
        }
    }

    [Fact]
    public void A_test_that_removes_the_registered_options_gets_its_own_database()
    {
        using var connection = new SqliteConnection(Memory);
        connection.Open();
        Assert.Equal(0, Count(new ServiceCollection().AddDEngineDbContext<Scaffolded>("app")
            .RemoveAll<IDbContextOptionsConfiguration<Scaffolded>>().AddDbContext<Scaffolded>(options => options.UseSqlite(connection))));
    }

    [Fact]
    public async Task A_test_that_replaces_the_cluster_options_gets_its_own_empty_node()
    {
        await using Instances real = await Instances.StartAsync<Scaffolded>();
        await real.Open<Scaffolded>().Add(new Row()).Context.SaveChangesAsync();
        await using var test = new Instances(1, services => services.AddDEngineDbContext<Scaffolded>("app").PostConfigure<DEngineOptions>(options =>
        {
            options.Cluster = new() { NodeId = 1, ListenAddress = "127.0.0.1:0", DbRootDir = real.PathOf("test") };
            options.Cluster.InitialCluster = [new() { Id = 1, Address = "127.0.0.1:0" }];
            options.Backup = new();
        }));
        await test.StartAsync();
        Assert.True(await test.Open<Scaffolded>().Database.EnsureCreatedAsync());
        Assert.Equal(0, await test.Open<Scaffolded>().Set<Row>().ExecuteDeleteAsync());
        Assert.Equal(1, await real.Open<Scaffolded>().Set<Row>().CountAsync());
    }

    [Fact]
    public async Task On_a_temporary_node_a_later_UseSqlite_wins_and_an_earlier_one_is_still_rejected()
    {
        using var connection = new SqliteConnection(Memory);
        await connection.OpenAsync();
        await using var app = new Instances(1, services => services.Configure<DEngineOptions>(options => options.Temporary = true).AddDEngineDatabase("app")
            .AddDbContext<Scaffolded>(options => options.UseDEngine("app"))
            .AddDbContext<North>(options => options.UseDEngine("app")).AddDbContext<North>(options => options.UseSqlite(connection))
            .AddDbContext<South>(options => options.UseSqlite(Memory).UseDEngine("app")));
        Assert.True(await app.Open<Scaffolded>().Database.EnsureCreatedAsync());
        North plain = app.Open<North>();
        plain.Database.SetReadConsistency(Consistency.Eventual);
        Assert.True(await plain.Database.EnsureCreatedAsync());
        plain.AddRange(new Row(), new Row());
        await plain.SaveChangesAsync();
        Assert.Equal(2, await connection.ExecuteScalarAsync<int>("SELECT count(*) FROM Row"));
        Assert.Equal(0, await app.Open<Scaffolded>().Set<Row>().CountAsync());
        Rejects("connection string", () => app.Open<South>());
    }

    [Fact]
    public void A_registered_context_cannot_fall_back_to_the_file_in_OnConfiguring()
    {
        Rejects("DbContextOptions<WithoutOptions>", () => new ServiceCollection().AddDEngineDbContext<WithoutOptions>("app"));

        new ServiceCollection().AddDEngineDbContext<Scaffolded>("app");
        using var constructed = new Scaffolded();
        Rejects("IDbContextFactory", () => constructed.Database.EnsureCreated());
        Assert.Throws<ObjectDisposedException>(() => constructed.Database.EnsureCreated());

        using var deliberate = new Scaffolded(new DbContextOptionsBuilder<Scaffolded>().UseSqlite(Memory).Options);
        Assert.True(deliberate.Database.EnsureCreated());
    }

    [Fact]
    public async Task A_context_that_ignores_its_options_is_rejected_even_if_the_application_never_builds_them()
    {
        await using var app = new Instances(1, services => services.AddDEngineDatabase("app")
            .AddDbContext<Configured>(options => options.UseDEngine("app")).AddDbContext<NeverInjected>(options => options.UseDEngine("app"))
            .AddDbContext<Unrelated>(_ => throw new InvalidOperationException("There is no request.")));
        await app.StartAsync();
        Rejects("DbContextOptions<Configured>", () => app.Open<Configured>().Database.EnsureCreated());
        Rejects("DbContextOptions<NeverInjected>", () => new NeverInjected().Database.EnsureCreated());
    }

    [Fact]
    public async Task Tenants_with_their_own_context_types_have_separate_databases()
    {
        await using var app = new Instances(1, services => services.AddDEngineDbContext<North>("north").AddDEngineDbContext<South>("south"));
        foreach (Scaffolded tenant in (Scaffolded[])[app.Open<North>(), app.Open<South>()])
        {
            await tenant.Database.EnsureCreatedAsync();
            await tenant.Add(new Row()).Context.SaveChangesAsync();
            Assert.Equal(1, await tenant.Set<Row>().CountAsync());
        }

        Rejects("SetDbConnection", () => app.Open<North>().Database.SetDbConnection(app.Open<South>().Database.GetDbConnection()));
    }

    private static int Count(IServiceCollection services)
    {
        using ServiceProvider provider = services.BuildServiceProvider();
        Scaffolded db = provider.GetRequiredService<Scaffolded>();
        db.Database.EnsureCreated();
        return db.Set<Row>().Count();
    }

    private static void Rejects(string advice, Action action) =>
        Assert.Contains(advice, Assert.Throws<InvalidOperationException>(action).Message, StringComparison.Ordinal);

    public sealed class Row
    {
        public int Id { get; set; }
    }

    public class Scaffolded : DbContext
    {
        public Scaffolded()
        {
        }

        public Scaffolded(DbContextOptions<Scaffolded> options)
            : base(options)
        {
        }

        protected Scaffolded(DbContextOptions options)
            : base(options)
        {
        }

        public string? File { get; set; }

        protected override void OnConfiguring(DbContextOptionsBuilder optionsBuilder)
        {
            if (File is not null || !optionsBuilder.IsConfigured) optionsBuilder.UseSqlite(File ?? Memory);
        }

        protected override void OnModelCreating(ModelBuilder modelBuilder) => modelBuilder.Entity<Row>();
    }

    public sealed class North(DbContextOptions<North> options) : Scaffolded(options);

    public sealed class South(DbContextOptions<South> options) : Scaffolded(options);

    public sealed class Configured(IConfiguration settings) : DbContext
    {
        protected override void OnConfiguring(DbContextOptionsBuilder optionsBuilder) => optionsBuilder.UseSqlite(settings["File"] ?? Memory);
    }

    public sealed class NeverInjected : Scaffolded
    {
        public NeverInjected()
        {
        }

        public NeverInjected(DbContextOptions<NeverInjected> options)
            : base(options)
        {
        }
    }

    public sealed class Unrelated(IConfiguration settings) : DbContext
    {
        public IConfiguration Settings => settings;
    }

    public sealed class WithoutOptions(string file) : DbContext(new DbContextOptionsBuilder<WithoutOptions>().UseSqlite(file).Options);

    private sealed class OtherConnection(DbConnection other) : DbConnectionInterceptor
    {
        public override DbConnection ConnectionCreated(ConnectionCreatedEventData eventData, DbConnection result) => other;
    }

    private sealed class OtherConnectionString : DbConnectionInterceptor
    {
        public override InterceptionResult ConnectionOpening(DbConnection connection, ConnectionEventData eventData, InterceptionResult result)
        {
            connection.ConnectionString = Memory;
            return result;
        }
    }
}
