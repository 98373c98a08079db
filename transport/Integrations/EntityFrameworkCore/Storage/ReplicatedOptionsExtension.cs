using DEngine.Protocol.Messages;
using DEngine.Sqlite;
using Microsoft.EntityFrameworkCore;
using Microsoft.EntityFrameworkCore.Infrastructure;
using Microsoft.EntityFrameworkCore.Migrations;
using Microsoft.EntityFrameworkCore.Storage;
using Microsoft.EntityFrameworkCore.Update;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.DependencyInjection.Extensions;

namespace DEngine.EntityFrameworkCore;

/// <summary>Replaces the services of EF Core's SQLite provider that would open a file. The provider still generates all SQL.</summary>
internal sealed class ReplicatedOptionsExtension(DatabaseClient client, ReadConsistency consistency) : IDbContextOptionsExtension
{
    public DatabaseClient Client => client;

    public ReadConsistency Consistency => consistency;

    public DbContextOptionsExtensionInfo Info => field ??= new ExtensionInfo(this);

    public void AddTo(DbContextOptionsBuilder options) => ((IDbContextOptionsBuilderInfrastructure)options).AddOrUpdateExtension(this);

    public void ApplyServices(IServiceCollection services)
    {
        Type migrator = services.Last(static service => service.ServiceType == typeof(IMigrator)).ImplementationType!;
        services
            .Replace(ServiceDescriptor.Singleton<IRelationalCommandBuilderFactory, ReplicatedCommandBuilderFactory>())
            .Replace(ServiceDescriptor.Scoped<IRelationalConnection, ReplicatedConnection>())
            .Replace(ServiceDescriptor.Scoped<IDatabase, SharedRowDatabase>())
            .Replace(ServiceDescriptor.Scoped<IBatchExecutor, ReplicatedBatchExecutor>())
            .Replace(ServiceDescriptor.Scoped<IRelationalDatabaseCreator, ReplicatedDatabaseCreator>())
            .Replace(ServiceDescriptor.Scoped<IHistoryRepository, ReplicatedHistoryRepository>())
            .Replace(ServiceDescriptor.Scoped<IMigrationCommandExecutor, ReplicatedMigrationExecutor>())
            .Replace(ServiceDescriptor.Scoped<IMigrator>(provider => new ReplicatedMigrator(
                (IMigrator)ActivatorUtilities.CreateInstance(provider, migrator), provider.GetRequiredService<IRelationalConnection>())));
    }

    /// <summary>EF Core calls this only for the first context that has these services, so <see cref="ReplicatedConnection"/> validates the options.</summary>
    public void Validate(IDbContextOptions options)
    {
    }

    private sealed class ExtensionInfo(ReplicatedOptionsExtension extension) : DbContextOptionsExtensionInfo(extension)
    {
        public override bool IsDatabaseProvider => false;

        public override string LogFragment => $"DEngine={extension.Client.Name} ";

        public override int GetServiceProviderHashCode() => 0;

        public override bool ShouldUseSameServiceProvider(DbContextOptionsExtensionInfo other) => other is ExtensionInfo;

        public override void PopulateDebugInfo(IDictionary<string, string> debugInfo) => debugInfo["DEngine"] = "1";
    }
}
