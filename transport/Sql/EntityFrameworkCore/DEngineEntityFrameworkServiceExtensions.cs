using DEngine.EntityFrameworkCore;
using Microsoft.EntityFrameworkCore;

namespace Microsoft.Extensions.DependencyInjection;

/// <summary>
/// Provides extension methods that register an EF Core context on a replicated SQLite database. Each combines <c>AddDEngineDatabase</c>, <c>UseDEngine</c>
/// and the method of EF Core that has the same name without "DEngine". The application must also call <c>AddDEngine</c>.
/// </summary>
public static class DEngineEntityFrameworkServiceExtensions
{
    /// <summary>Registers a context as a scoped service, and adds its database to the node that <c>AddDEngine</c> registers.</summary>
    /// <typeparam name="TContext">The context. It needs a constructor that takes its <see cref="DbContextOptions{TContext}"/>.</typeparam>
    /// <param name="services">The service collection.</param>
    /// <param name="name">
    /// The name of the database: 1 to 64 letters, digits, '_', '-' and '.'. It must be the same on every node, and must never change. Several contexts can
    /// share a database.
    /// </param>
    /// <param name="configure">Sets further options. For those of the SQLite provider, call <c>UseSqlite</c> without a connection string.</param>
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
        RegisteredContexts.AddValidated(typeof(TContext), name);
        return services.AddDEngineDatabase(name);
    }

    private static Action<DbContextOptionsBuilder> Use(string name, Action<DbContextOptionsBuilder>? configure) => options =>
    {
        options.UseDEngine(name);
        configure?.Invoke(options);
    };
}
