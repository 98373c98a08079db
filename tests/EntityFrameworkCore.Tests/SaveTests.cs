using System.Data.Common;
using Microsoft.AspNetCore.Identity;
using Microsoft.AspNetCore.Identity.EntityFrameworkCore;
using Microsoft.Data.Sqlite;
using Microsoft.EntityFrameworkCore;
using Microsoft.EntityFrameworkCore.Diagnostics;
using Microsoft.EntityFrameworkCore.Metadata;
using Microsoft.Extensions.DependencyInjection;

namespace DEngine.EntityFrameworkCore.Tests;

public sealed class SaveTests
{
    [Fact]
    public async Task Rows_that_change_the_same_column_are_each_checked_against_their_own_token_even_if_it_is_null()
    {
        await using Instances app = await Instances.StartAsync<TokenContext>();
        TokenContext db = app.Open<TokenContext>();
        Sample[] rows = [new() { Text = "a" }, new(), new() { Text = "c" }, new()];
        db.AddRange(rows);
        await db.SaveChangesAsync();
        Array.ForEach(rows, row => row.Real = row.Id);
        Assert.Equal(4, await db.SaveChangesAsync());
        Assert.Equal([1, 2, 3, 4], await db.Set<Sample>().OrderBy(row => row.Id).Select(row => row.Real).ToListAsync());

        await db.Set<Sample>().Where(row => row.Id == 4).ExecuteUpdateAsync(set => set.SetProperty(row => row.Text, "changed"));
        Array.ForEach(rows, row => row.Real = 0);
        Assert.Same(rows[3], (await Assert.ThrowsAsync<DbUpdateConcurrencyException>(() => db.SaveChangesAsync())).Entries.Single().Entity);
    }

    [Fact]
    public async Task Ten_thousand_rows_get_their_keys_in_one_save()
    {
        await using Instances app = await Instances.StartAsync<BlogContext>();
        BlogContext db = app.Open<BlogContext>();
        var random = new Random(1);
        List<Post> posts = [.. Enumerable.Range(0, 10_000).Select(i => new Post { Title = $"post {i}" })];
        db.Add(new Blog { Name = "large" }).Entity.Posts.AddRange(posts);

        // These inserts have two shapes, because some leave a column to its default.
        db.AddRange(Enumerable.Range(0, 10_000).Select(_ => new Tag { Uses = random.Next(2) }));
        Assert.Equal(20_001, await db.SaveChangesAsync());
        Assert.Equal(
            posts.Select(p => $"{p.Id} {p.BlogId} {p.Title}"), app.Open<BlogContext>().Posts.OrderBy(p => p.Id).Select(p => $"{p.Id} {p.BlogId} {p.Title}"));
    }

    [Theory]
    [InlineData(1, 2_000_000)]
    [InlineData(5_000, 0)]
    public async Task A_save_that_is_too_large_changes_nothing_and_its_error_explains_how_to_split_it(int blogs, int bytes)
    {
        await using Instances app = await Instances.StartAsync<BlogContext>();
        BlogContext db = app.Open<BlogContext>();
        db.AddRange(Enumerable.Range(0, blogs).Select(i => new Blog { Name = $"computed {i}" }));
        db.Add(new Sample { Bytes = new byte[bytes] });
        Assert.Contains("Save fewer rows", (await Assert.ThrowsAsync<DbUpdateException>(() => db.SaveChangesAsync())).Message, StringComparison.Ordinal);
        Assert.Equal(0, await db.Blogs.CountAsync() + await db.Samples.CountAsync());
    }

    [Fact]
    public async Task Random_keys_and_the_current_time_are_the_same_in_the_entity_and_on_every_node()
    {
        await using Instances app = await Instances.StartAsync<TicketContext>(count: 3);
        TicketContext db = app.Open<TicketContext>(1);
        var ticket = new Ticket { Parent = new Ticket() };
        db.Add(ticket);
        await db.SaveChangesAsync();
        Assert.Equal(32, ticket.Parent.Id!.Length);
        await db.Set<Ticket>().Where(t => t.Parent == null).ExecuteUpdateAsync(s => s.SetProperty(t => t.Issued, _ => DateTime.UtcNow.AddDays(1)));
        for (int node = 0; node < 3; node++)
        {
            Ticket stored = await app.Open<TicketContext>(node).Set<Ticket>().Include(t => t.Parent).SingleAsync(t => t.Id == ticket.Id);
            Assert.Equal((ticket.Issued, ticket.Parent.Id), (stored.Issued, stored.Parent!.Id));
            Assert.True(stored.Parent.Issued > stored.Issued.AddHours(23));
        }
    }

    [Fact]
    public async Task A_row_references_the_key_that_the_database_has_generated_and_not_the_one_that_it_ignored()
    {
        await using Instances app = await Instances.StartAsync<RouteContext>();
        RouteContext db = app.Open<RouteContext>();
        db.Database.ExecuteSql($"INSERT INTO Stop (Id) VALUES (1)");
        db.Add(new Route { Start = new Stop { Id = 1 } });
        await db.SaveChangesAsync();
        Assert.Equal(2, await db.Set<Route>().Select(route => route.Start!.Id).SingleAsync());
    }

    [Fact]
    public async Task A_new_owned_entity_in_an_existing_row_references_a_generated_key_instead_of_its_default()
    {
        await using Instances app = await Instances.StartAsync<RouteContext>();
        RouteContext db = app.Open<RouteContext>();
        Route route = db.Add(new Route { Start = new Stop() }).Entity;
        await db.SaveChangesAsync();
        route.Detour = new Detour { Via = new Stop() };
        await db.SaveChangesAsync();
        Assert.Equal(2, await db.Set<Route>().Select(stored => stored.Detour!.ViaId).SingleAsync());
        Assert.Equal(2, route.Detour.ViaId);
    }

    [Fact]
    public async Task A_script_can_have_thousands_of_statements_as_HasData_generates_them()
    {
        await using Instances app = await Instances.StartAsync<RouteContext>();
        string script = string.Concat(Enumerable.Repeat("INSERT INTO Stop DEFAULT VALUES; SELECT changes();", 10_000));
        Assert.Equal(10_000, await app.Open<RouteContext>().Database.ExecuteSqlRawAsync(script));
    }

    [Fact]
    public async Task Interceptors_see_and_change_each_statement_and_can_ignore_a_conflict()
    {
        var interceptor = new Interceptor();
        await using Instances app = await Instances.StartAsync<BlogContext>(configure: options => options.AddInterceptors(interceptor));
        BlogContext db = app.Open<BlogContext>();
        db.Add(new Blog { Name = "draft" });
        db.Remove(new Post { Id = 99 });
        db.SaveChanges();
        Assert.All(interceptor.Executed, text => Assert.Matches("(?s)^-- seen.*(?=.*DELETE)(?=.*INSERT)", text));
        Assert.Equal(2, interceptor.Executed.Count);
        Assert.Equal((1, "final!"), db.Blogs.Local.Select(b => (b.Id, b.Slug)).Single());
        Assert.Equal("final", await db.Blogs.Select(b => b.Name).SingleAsync());
    }

    [Fact]
    public async Task An_open_connection_knows_the_last_rowid_of_a_save()
    {
        await using Instances app = await Instances.StartAsync<BlogContext>();
        BlogContext db = app.Open<BlogContext>();
        await db.Database.OpenConnectionAsync();
        db.AddRange(new Sample { Id = 41 }, new Sample { Id = 42 });
        await db.SaveChangesAsync();
        await db.Remove(db.Samples.Find(41)!).Context.SaveChangesAsync();
        Assert.Equal("42 1", await db.Database.SqlQuery<string>($"SELECT last_insert_rowid() || ' ' || changes() AS Value").SingleAsync());
    }

    [Fact]
    public async Task A_script_is_atomic_and_can_change_the_schema()
    {
        await using Instances app = await Instances.StartAsync<BlogContext>();
        BlogContext db = app.Open<BlogContext>();
        await db.Database.ExecuteSqlRawAsync("PRAGMA journal_mode = WAL; CREATE TABLE IF NOT EXISTS log (line UNIQUE); INSERT INTO log VALUES ({0})", 1);
        Assert.Throws<SqliteException>(() => db.Database.ExecuteSqlRaw("INSERT INTO log VALUES (2); INSERT INTO log VALUES (1)"));
        Assert.Equal(1, db.Database.ExecuteSqlRaw("PRAGMA busy_timeout(5000); PRAGMA cache_size = -2000; INSERT INTO log VALUES (3)"));
        Assert.Equal(2, db.Database.ExecuteSqlRaw("BEGIN TRANSACTION; INSERT INTO log VALUES (4); DELETE FROM log WHERE line = 3; COMMIT;"));
        Assert.Equal([1, 4], await db.Database.SqlQuery<int>($"SELECT line AS Value FROM log").ToListAsync());
    }

    [Fact]
    public async Task Text_in_a_decimal_column_and_a_pattern_that_backtracks_harm_only_their_caller()
    {
        await using Instances app = await Instances.StartAsync<BlogContext>();
        BlogContext db = app.Open<BlogContext>();
        db.AddRange(new Blog { Name = "a" }, new Blog { Name = "b" });
        await db.SaveChangesAsync();
        await db.Database.ExecuteSqlAsync($"UPDATE Blogs SET Price = 'free' WHERE Name = 'b'");
        await Assert.ThrowsAsync<SqliteException>(() => db.Blogs.ExecuteUpdateAsync(s => s.SetProperty(b => b.Price, b => b.Price * 2)));
        await Assert.ThrowsAsync<SqliteException>(() => db.Database.ExecuteSqlAsync($"DELETE FROM Blogs WHERE Name REGEXP '(a*)*\\1$'"));
        Assert.Equal(1, await db.Blogs.OrderBy(b => b.Price).Take(1).ExecuteDeleteAsync());
    }

    [Fact]
    public async Task A_save_without_a_majority_throws_an_error_of_the_cluster_and_not_a_DbUpdateException()
    {
        await using Instances app = await Instances.StartAsync<BlogContext>(count: 3);
        int leader = Array.FindIndex(app.Hosts, host => host.Services.GetRequiredService<EmbeddedEngine>().IsLeader);
        BlogContext db = app.Open<BlogContext>(leader);
        db.Add(new Tag());
        await db.SaveChangesAsync();
        await Task.WhenAll(app.Hosts.Where((_, i) => i != leader).Select(host => host.StopAsync()));

        using var timeout = new CancellationTokenSource(TimeSpan.FromSeconds(1));
        db.Add(new Tag());
        Exception failure = await Assert.ThrowsAnyAsync<Exception>(() => db.SaveChangesAsync(timeout.Token));
        Assert.True(failure is UnknownOutcomeException or OperationCanceledException, failure.ToString());

        db.Database.SetReadConsistency(Consistency.Eventual);
        Assert.Equal(1, await db.Tags.CountAsync());
    }

    [Fact]
    public async Task Identity_works_on_every_node_and_accepts_one_of_many_racing_registrations()
    {
        await using var app = new Instances(3, services => services
            .AddDEngineDbContext<IdentityDbContext>("users")
            .AddIdentityCore<IdentityUser>().AddRoles<IdentityRole>().AddEntityFrameworkStores<IdentityDbContext>());
        await app.StartAsync();
        await app.Open<IdentityDbContext>().Database.EnsureCreatedAsync();
        bool[] registered = await Task.WhenAll(Enumerable.Range(0, 12).Select(async node =>
        {
            try
            {
                return (await app.Open<UserManager<IdentityUser>>(node).CreateAsync(new IdentityUser("ada"))).Succeeded;
            }
            catch (DbUpdateException failure) when (failure.InnerException is SqliteException { SqliteExtendedErrorCode: 2067 })
            {
                return false;
            }
        }));
        Assert.Single(registered, true);

        UserManager<IdentityUser> first = app.Open<UserManager<IdentityUser>>(1), second = app.Open<UserManager<IdentityUser>>(2);
        IdentityUser user = (await first.FindByNameAsync("ada"))!, stale = (await second.FindByNameAsync("ada"))!;
        await app.Open<RoleManager<IdentityRole>>().CreateAsync(new IdentityRole("admin"));
        await first.AddPasswordAsync(user, "Secret-1");
        await first.AddToRoleAsync(user, "admin");
        Assert.Equal("ConcurrencyFailure", (await second.SetPhoneNumberAsync(stale, "1")).Errors.Single().Code);
        UserManager<IdentityUser> third = app.Open<UserManager<IdentityUser>>();
        Assert.True(await third.CheckPasswordAsync((await third.GetUsersInRoleAsync("admin")).Single(), "Secret-1"));
    }

    internal sealed class Ticket
    {
        public string? Id { get; set; }

        public DateTime Issued { get; set; }

        public Ticket? Parent { get; set; }
    }

    internal sealed class TicketContext(DbContextOptions<TicketContext> options) : DbContext(options)
    {
        protected override void OnModelCreating(ModelBuilder modelBuilder) => modelBuilder.Entity<Ticket>(ticket =>
        {
            ticket.Property(t => t.Id).HasDefaultValueSql("hex(randomblob(16))");
            ticket.Property(t => t.Issued).HasDefaultValueSql("datetime('now')");
        });
    }

    internal sealed class Stop
    {
        public int Id { get; set; }
    }

    internal sealed class Route
    {
        public int Id { get; set; }

        public Stop? Start { get; set; }

        public Detour? Detour { get; set; }
    }

    internal sealed class Detour
    {
        public int ViaId { get; set; }

        public Stop? Via { get; set; }
    }

    internal sealed class RouteContext(DbContextOptions<RouteContext> options) : DbContext(options)
    {
        protected override void OnModelCreating(ModelBuilder modelBuilder)
        {
            modelBuilder.Entity<Stop>().Property(stop => stop.Id).Metadata.SetBeforeSaveBehavior(PropertySaveBehavior.Ignore);
            modelBuilder.Entity<Route>().OwnsOne(route => route.Detour).Property(detour => detour.ViaId).HasDefaultValue(1);
        }
    }

    private sealed class Interceptor : DbCommandInterceptor, ISaveChangesInterceptor
    {
        public List<string> Executed { get; } = [];

        public override InterceptionResult<DbDataReader> ReaderExecuting(DbCommand command, CommandEventData eventData, InterceptionResult<DbDataReader> result)
        {
            foreach (DbParameter parameter in command.Parameters) parameter.Value = parameter.Value is "draft" ? "final" : parameter.Value;
            if (eventData.CommandSource == CommandSource.SaveChanges) command.CommandText = $"-- seen\n\n{command.CommandText}";
            return result;
        }

        public override DbDataReader ReaderExecuted(DbCommand command, CommandExecutedEventData eventData, DbDataReader result)
        {
            Executed.Add(command.CommandText);
            return result;
        }

        public InterceptionResult ThrowingConcurrencyException(ConcurrencyExceptionEventData eventData, InterceptionResult result) =>
            eventData is RelationalConcurrencyExceptionEventData ? InterceptionResult.Suppress() : result;
    }

    private sealed class TokenContext(DbContextOptions<TokenContext> options) : DbContext(options)
    {
        protected override void OnModelCreating(ModelBuilder modelBuilder) => modelBuilder.Entity<Sample>().Property(row => row.Text).IsConcurrencyToken();
    }
}
