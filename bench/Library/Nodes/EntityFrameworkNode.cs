using DEngine.Configuration;
using Microsoft.Data.Sqlite;
using Microsoft.EntityFrameworkCore;
using Microsoft.Extensions.DependencyInjection;

namespace DEngine.Bench.Library.Nodes;

/// <summary>
/// The same EF Core code on a replicated database, or on one unreplicated file. Each operation has a new scope and a new context. Saves to the file take turns,
/// because Microsoft.Data.Sqlite would sleep for 150 ms whenever it finds the file locked.
/// </summary>
internal sealed class EntityFrameworkNode(ServiceProvider services, EmbeddedEngine? engine) : ICounterNode
{
    private readonly SemaphoreSlim? _turn = engine is null ? new(1) : null;

    public bool IsLeader => engine?.IsLeader ?? true;

    public long Applied
    {
        get
        {
            using IServiceScope scope = services.CreateScope();
            ItemContext db = scope.ServiceProvider.GetRequiredService<ItemContext>();
            if (engine is not null) db.Database.SetReadConsistency(Consistency.Eventual);
            return db.Database.SqlQueryRaw<long>(ItemsSql.InsertCount).AsEnumerable().Single();
        }
    }

    public static async Task<ICounterNode> StartAsync(NodeSetup setup)
    {
        var collection = new ServiceCollection();
        string file = Path.Combine(Directory.CreateDirectory(setup.Directory).FullName, "plain.db");
        if (setup.Kind == NodeKind.PlainEntityFramework) collection.AddDbContext<ItemContext>(options => options.UseSqlite($"Data Source={file}"));
        else collection.AddDEngine((DEngineOptions options) => options.Cluster = EngineNode.ClusterOf(setup)).AddDEngineDbContext<ItemContext>("items");
        ServiceProvider services = collection.BuildServiceProvider();
        EmbeddedEngine? engine = services.GetService<EmbeddedEngine>();
        using IServiceScope scope = services.CreateScope();
        ItemContext db = scope.ServiceProvider.GetRequiredService<ItemContext>();

        // Every node waits for the cluster here, and one of them creates the tables.
        string replaceTable = $"DROP TABLE items; {ItemsSql.Schema}";
        if (await db.Database.EnsureCreatedAsync()) await db.Database.ExecuteSqlRawAsync(replaceTable);
        while (!await db.Set<Item>().AnyAsync()) await Task.Delay(50);
        if (engine is null && db.Database.SqlQueryRaw<int>("SELECT synchronous AS Value FROM pragma_synchronous").Single() != 2)
            throw new InvalidOperationException("This build of SQLite does not use synchronous = FULL by default.");
        return new EntityFrameworkNode(services, engine);
    }

    public async Task ProposeAsync(TimedCaller caller)
    {
        while (caller.Next())
        {
            // Like the requests of a server, the callers take turns on the thread pool.
            await Task.Yield();
            await using AsyncServiceScope scope = services.CreateAsyncScope();
            ItemContext db = scope.ServiceProvider.GetRequiredService<ItemContext>();
            if (caller.Sql == SqlOperation.Insert) await InsertAsync(db);
            else _ = await db.FindAsync<Item>(ItemsSql.NextId()) ?? throw new InvalidDataException("A row is missing.");
        }
    }

    public Task HandOverAsync() => EngineNode.HandOverAsync(engine!);

    public async ValueTask DisposeAsync()
    {
        await services.DisposeAsync();
        _turn?.Dispose();
        SqliteConnection.ClearAllPools();
    }

    private async Task InsertAsync(ItemContext db)
    {
        db.Add(new Item { Note = ItemsSql.Note });
        if (_turn is not null) await _turn.WaitAsync();
        try
        {
            await db.SaveChangesAsync();
        }
        finally
        {
            _turn?.Release();
        }
    }

    internal sealed class Item
    {
        public int Id { get; set; }

        public required string Note { get; set; }
    }

    internal sealed class ItemContext(DbContextOptions<ItemContext> options) : DbContext(options)
    {
        protected override void OnModelCreating(ModelBuilder modelBuilder) => modelBuilder.Entity<Item>().ToTable("items");
    }
}
