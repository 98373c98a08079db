using DEngine.Sqlite;
using DEngine;
using DEngine.EntityFrameworkCore;
using Microsoft.EntityFrameworkCore;
using Microsoft.EntityFrameworkCore.Diagnostics;

namespace Microsoft.Extensions.DependencyInjection;

/// <summary>
/// Provides extension methods that register an EF Core context on a replicated SQLite database. Each replaces the method of EF Core that has the same name
/// without "DEngine". The application must also call <c>AddDEngine</c>. See docs/guides/ef-core.md.
/// </summary>
public static class DEngineEntityFrameworkServiceExtensions
{
    private const string NotForTools =
        "The EF Core tools cannot connect to a replicated database. Call Database.MigrateAsync() in the application instead of `dotnet ef database "
        + "update`. To remove a migration that was never deployed, use `dotnet ef migrations remove --force`.";

    /// <summary>Registers a context as a scoped service, and adds its database to the node that <c>AddDEngine</c> registers.</summary>
    /// <typeparam name="TContext">The context. It needs a constructor that takes its <see cref="DbContextOptions{TContext}"/>.</typeparam>
    /// <param name="services">The service collection.</param>
    /// <param name="name">
    /// The name of the database: 1 to 64 letters, digits, '_', '-' and '.'. It must be the same on every node, and must never change. Several contexts can
    /// share a database.
    /// </param>
    /// <param name="configure">Sets further options. For those of the SQLite provider, call <c>UseSqlite</c> without a connection string.</param>
    /// <example>
    /// <code>
    /// using Microsoft.EntityFrameworkCore;
    ///
    /// var builder = Host.CreateApplicationBuilder(args);
    /// builder.Services.AddDEngine("n1.toml").AddDEngineDbContext&lt;NoteContext&gt;("notes");
    /// using var host = builder.Build();
    /// using var scope = host.Services.CreateScope();
    /// var db = scope.ServiceProvider.GetRequiredService&lt;NoteContext&gt;();
    /// await db.Database.EnsureCreatedAsync();
    /// db.Notes.Add(new Note { Text = "hello" });
    /// await db.SaveChangesAsync();
    ///
    /// sealed class Note
    /// {
    ///     public int Id { get; set; }
    ///     public required string Text { get; set; }
    /// }
    ///
    /// sealed class NoteContext(DbContextOptions&lt;NoteContext&gt; options) : DbContext(options)
    /// {
    ///     public DbSet&lt;Note&gt; Notes => Set&lt;Note&gt;();
    /// }
    /// </code>
    /// </example>
    public static IServiceCollection AddDEngineDbContext<TContext>(
        this IServiceCollection services, string name, Action<DbContextOptionsBuilder>? configure = null)
        where TContext : DbContext => AddDatabase<TContext>(services, name).AddDbContext<TContext>(Use(name, configure));

    /// <summary>Registers a context as a scoped service whose instances are pooled, and adds its database to the node.</summary>
    /// <inheritdoc cref="AddDEngineDbContext" path="/typeparam|/param"/>
    public static IServiceCollection AddDEngineDbContextPool<TContext>(
        this IServiceCollection services, string name, Action<DbContextOptionsBuilder>? configure = null)
        where TContext : DbContext => AddDatabase<TContext>(services, name).AddDbContextPool<TContext>(Use(name, configure));

    /// <summary>Registers an <see cref="IDbContextFactory{TContext}"/>, and adds the context's database to the node.</summary>
    /// <inheritdoc cref="AddDEngineDbContext" path="/typeparam|/param"/>
    public static IServiceCollection AddDEngineDbContextFactory<TContext>(
        this IServiceCollection services, string name, Action<DbContextOptionsBuilder>? configure = null)
        where TContext : DbContext => AddDatabase<TContext>(services, name).AddDbContextFactory<TContext>(Use(name, configure));

    /// <summary>Registers an <see cref="IDbContextFactory{TContext}"/> whose contexts are pooled, and adds their database to the node.</summary>
    /// <inheritdoc cref="AddDEngineDbContext" path="/typeparam|/param"/>
    public static IServiceCollection AddDEnginePooledDbContextFactory<TContext>(
        this IServiceCollection services, string name, Action<DbContextOptionsBuilder>? configure = null)
        where TContext : DbContext => AddDatabase<TContext>(services, name).AddPooledDbContextFactory<TContext>(Use(name, configure));

    private static IServiceCollection AddDatabase<TContext>(IServiceCollection services, string name)
    {
        ArgumentNullException.ThrowIfNull(services);
        ArgumentNullException.ThrowIfNull(name);
        RegisteredContexts.Add(typeof(TContext), name);
        return services.Any(service => service.ServiceType == typeof(IReplicated<EntityFrameworkDatabase>) && name.Equals(service.ServiceKey))
            ? services
            : services.AddDEngineSqlite<EntityFrameworkDatabase>(name);
    }

    private static Action<IServiceProvider, DbContextOptionsBuilder> Use(string name, Action<DbContextOptionsBuilder>? configure) => (provider, options) =>
    {
        if (options.Options.FindExtension<ReplicatedOptionsExtension>()?.Client.Name is { } earlier && earlier != name)
            throw DatabaseChoice.Conflict(earlier, $"the database \"{name}\"", "Register each context type for one database.");
        var client = new DatabaseClient(provider, name) { ReasonNotToStart = EF.IsDesignTime ? NotForTools : null };
        new ReplicatedOptionsExtension(client, Consistency.Linearizable).AddTo(options.UseSqlite());

        // The warning says that a table rebuild can be left half done, but here it is atomic.
        options.ConfigureWarnings(static warnings => warnings.Ignore(RelationalEventId.NonTransactionalMigrationOperationWarning));
        configure?.Invoke(options);
    };
}
