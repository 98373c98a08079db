using Microsoft.EntityFrameworkCore.Infrastructure;
using Microsoft.EntityFrameworkCore.Migrations;
using Microsoft.EntityFrameworkCore.Query;
using Microsoft.EntityFrameworkCore.Storage;
using Microsoft.EntityFrameworkCore.Update;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.DependencyInjection.Extensions;

namespace DEngine.EntityFrameworkCore;

/// <summary>
/// Replaces or wraps the services of EF Core's SQLite provider that must differ on a replicated database. Many contexts share a service provider, so each
/// service is chosen per context: one whose test has chosen plain SQLite gets the provider's own. An instance marks a service provider that has these services.
/// </summary>
internal sealed class ReplicatedServices
{
    /// <summary>The application's replacement of one of these services would open a local file, or split a migration into several entries.</summary>
    private static readonly Type[] Irreplaceable =
        [typeof(IRelationalConnection), typeof(IDatabaseCreator), typeof(IRelationalDatabaseCreator), typeof(IMigrationCommandExecutor)];

    /// <summary>Creates a service that replaces or wraps the SQLite provider's own.</summary>
    private delegate TService Factory<TService>(IServiceProvider provider, DataSourceConnection connection, Original<TService> original);

    /// <summary>Creates the SQLite provider's own service. The arguments take the place of its registered dependencies.</summary>
    private delegate TService Original<TService>(params object[] dependencies);

    public static void AddTo(IServiceCollection services)
    {
        services.AddSingleton(new ReplicatedServices()).Replace(ServiceDescriptor.Scoped<IDatabase, SharedRowDatabase>());
        Func<IServiceProvider, object> plain = services.Last(static service => service.ServiceType == typeof(IRelationalConnection)).ImplementationFactory!;
        services.Replace(ServiceDescriptor.Scoped(provider =>
        {
            var options = provider.GetRequiredService<IDbContextOptions>();
            return options.FindExtension<ReplicatedOptionsExtension>() is { } extension && DatabaseChoice.IsReplicated(options, extension.Source)
                ? new DataSourceConnection(provider.GetRequiredService<RelationalConnectionDependencies>(), extension)
                : (IRelationalConnection)plain(provider);
        }));

        Wrap<IExecutionStrategyFactory>(services, static (_, _, original) => new UnknownOutcomeStrategy.Factory(original()));
        Wrap<IBatchExecutor>(services, static (_, connection, original) => new ReplicatedBatchExecutor(original(), connection));
        Wrap<IModificationCommandBatchFactory>(services, static (_, connection, original) => new CollectingBatch.Factory(original(), connection));
        Wrap<IMigrationCommandExecutor>(services, static (_, connection, original) => new ReplicatedMigrationExecutor(original(), connection));
        Wrap<IHistoryRepository>(services, static (_, connection, original) => new ReplicatedHistoryRepository(original(), connection, isForMigrator: false));
        Wrap<IRelationalDatabaseCreator>(services, static (provider, connection, _) =>
            new ReplicatedDatabaseCreator(provider.GetRequiredService<RelationalDatabaseCreatorDependencies>(), connection));
        Wrap<IRelationalParameterBasedSqlProcessorFactory>(services, static (provider, _, original) =>
            new RewritingSqlProcessor.Factory(original(), provider.GetRequiredService<RelationalParameterBasedSqlProcessorDependencies>()));

        // The history repository can be the application's own, so it is wrapped here too.
        Wrap<IMigrator>(services, static (provider, connection, original) => new ReplicatedMigrator(
            original(new ReplicatedHistoryRepository(provider.GetRequiredService<IHistoryRepository>(), connection, isForMigrator: true)), connection));
    }

    /// <summary>Rejects options whose contexts would lack a service that they need.</summary>
    public static void Validate(IDbContextOptions options)
    {
        CoreOptionsExtension? core = options.FindExtension<CoreOptionsExtension>();
        if (core?.InternalServiceProvider is { } own && own.GetService<ReplicatedServices>() is null)
            throw new InvalidOperationException("UseDEngine cannot add its services to the provider of UseInternalServiceProvider. Remove that call.");
        if (core?.ReplacedServices?.Keys.Select(static key => key.Item1).FirstOrDefault(Irreplaceable.Contains) is { } replaced)
            throw new InvalidOperationException($"A context on a replicated database needs DEngine's {replaced.Name}. Remove its ReplaceService call.");
    }

    private static void Wrap<TService>(IServiceCollection services, Factory<TService> create)
        where TService : class
    {
        Type type = services.Last(static service => service.ServiceType == typeof(TService)).ImplementationType!;
        services.AddScoped(type).Replace(ServiceDescriptor.Scoped(provider =>
        {
            return provider.GetRequiredService<IRelationalConnection>() is DataSourceConnection connection ? create(provider, connection, Create) : Create();

            // EF Core applies a ReplaceService that names the current implementation only to a service that is registered by its type.
            TService Create(params object[] dependencies)
            {
                Type? replacement = provider.GetRequiredService<IDbContextOptions>().FindExtension<CoreOptionsExtension>()?.ReplacedServices
                    ?.GetValueOrDefault((typeof(TService), type));
                return (TService)(replacement is null && dependencies.Length == 0
                    ? provider.GetRequiredService(type)
                    : ActivatorUtilities.CreateInstance(provider, replacement ?? type, dependencies));
            }
        }));
    }
}
