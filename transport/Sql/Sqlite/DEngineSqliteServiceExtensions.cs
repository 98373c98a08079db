using System.Data.Common;
using System.Diagnostics.CodeAnalysis;
using DEngine;
using DEngine.Sqlite;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;

namespace Microsoft.Extensions.DependencyInjection;

/// <summary>Provides extension methods that add a replicated SQLite database to an embedded DEngine node.</summary>
public static class DEngineSqliteServiceExtensions
{
    /// <summary>
    /// Adds a replicated SQLite database for ADO.NET, Dapper and EF Core to the node that <c>AddDEngine</c> registers. Inject its <see cref="DbDataSource"/>
    /// or <see cref="DEngineDataSource"/> as a keyed service, with the database's name as the key. A second call with the same name does nothing.
    /// </summary>
    /// <param name="services">The service collection.</param>
    /// <param name="name">
    /// The name of the database: 1 to 64 letters, digits, '_', '-' and '.'. It must be the same on every node, and must never change.
    /// </param>
    /// <example>
    /// <code>
    /// using DEngine;
    ///
    /// var builder = Host.CreateApplicationBuilder(args);
    /// builder.Services.AddDEngine("n1.toml").AddDEngineDatabase("notes");
    /// using var host = builder.Build();
    /// await using var connection = await host.Services.GetRequiredKeyedService&lt;DEngineDataSource&gt;("notes").OpenConnectionAsync();
    /// await using var command = connection.CreateCommand();
    /// command.CommandText = "CREATE TABLE IF NOT EXISTS notes (id INTEGER PRIMARY KEY, text); INSERT INTO notes (text) VALUES (@text) RETURNING id";
    /// command.Parameters.AddWithValue("text", "hello");
    /// Console.WriteLine(await command.ExecuteScalarAsync());
    /// </code>
    /// </example>
    public static IServiceCollection AddDEngineDatabase(this IServiceCollection services, string name)
    {
        ArgumentNullException.ThrowIfNull(services);
        ArgumentNullException.ThrowIfNull(name);
        if (Has<DatabaseClient>()) return services;
        if (!Has<IReplicated<EntityFrameworkDatabase>>()) services.AddDEngineSqlite<EntityFrameworkDatabase>(name);

        services.AddHostedService(provider => new ContextOptionsProbe(services, provider));

        // The data sources are transient, so that one that a leader service resolves has the fence of that service.
        return services
            .AddKeyedSingleton(name, (root, _) => new DatabaseClient(root, name))
            .AddKeyedTransient(name, CreateSource)
            .AddKeyedTransient<DbDataSource>(name, CreateSource);

        bool Has<TService>() => services.Any(service => service.ServiceType == typeof(TService) && name.Equals(service.ServiceKey));

        DEngineDataSource CreateSource(IServiceProvider provider, object? _) => provider.GetRequiredKeyedService<DatabaseClient>(name).For(provider).Source;
    }

    /// <summary>
    /// Adds a replicated SQLite database to the node that <c>AddDEngine</c> registers. You can inject its <see cref="IReplicated{TMachine}"/> directly, or as
    /// a keyed service with the database's name as the key.
    /// </summary>
    /// <typeparam name="TDatabase">The class that declares the migrations and commands.</typeparam>
    /// <param name="services">The service collection.</param>
    /// <param name="name">
    /// The name of the database: 1 to 64 letters, digits, '_', '-' and '.'. It must be the same on every node, and must never change.
    /// </param>
    public static IServiceCollection AddDEngineSqlite<[DynamicallyAccessedMembers(DynamicallyAccessedMemberTypes.PublicConstructors)] TDatabase>(
        this IServiceCollection services, string name)
        where TDatabase : ReplicatedDatabase
    {
        ArgumentNullException.ThrowIfNull(services);
        return services.AddDEngineStateMachine<TDatabase>(name).AddSingleton<IHostedService>(provider => new DatabaseHostedService(
            name, provider.GetRequiredKeyedService<IReplicated<TDatabase>>(name), provider,
            provider.GetRequiredService<ILoggerFactory>().CreateLogger("DEngine.Sqlite")));
    }
}
