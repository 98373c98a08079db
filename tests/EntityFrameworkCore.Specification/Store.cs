using Microsoft.EntityFrameworkCore.Diagnostics;

namespace DEngine.EntityFrameworkCore.Specification;

/// <summary>The database of one test class. Its contexts share one open connection, as the tests that share a transaction require.</summary>
internal sealed class Store(string name, IDatabaseUnderTest database) : RelationalTestStore(name, shared: false, database.CreateConnection())
{
    public override DbContextOptionsBuilder AddProviderOptions(DbContextOptionsBuilder builder) => WithDefaults(database.Configure(builder, Connection));

    public DbContextOptionsBuilder WithSeparateConnection(DbContextOptionsBuilder builder) => WithDefaults(database.Configure(builder, null));

    public override async Task CleanAsync(DbContext context, bool createTables = true)
    {
        // An open connection would keep using a deleted file.
        CloseConnection();
        await context.Database.EnsureDeletedAsync();
        if (createTables) await context.Database.EnsureCreatedAsync();
        await OpenConnectionAsync();
    }

    public override async ValueTask DisposeAsync()
    {
        await base.DisposeAsync();
        database.Dispose();
    }

    /// <summary>The fixtures turn every warning into an exception, and their models have features that SQLite only warns about.</summary>
    private static DbContextOptionsBuilder WithDefaults(DbContextOptionsBuilder builder) => builder
        .UseSqlite(sqlite => sqlite.UseQuerySplittingBehavior(QuerySplittingBehavior.SingleQuery))
        .ConfigureWarnings(warnings => warnings.Ignore(
            SqliteEventId.SchemaConfiguredWarning, SqliteEventId.CompositeKeyWithValueGeneration, RelationalEventId.BoolWithDefaultWarning));
}
