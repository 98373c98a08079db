using DEngine.Protocol.Messages;
using Microsoft.EntityFrameworkCore;
using Microsoft.EntityFrameworkCore.Infrastructure;
using Microsoft.Extensions.DependencyInjection;

namespace DEngine.EntityFrameworkCore;

/// <summary>Holds what <c>UseDEngine</c> and <c>UseReadConsistency</c> have chosen. EF Core's SQLite provider still generates all SQL.</summary>
internal sealed class ReplicatedOptionsExtension(DEngineDataSource source, ReadConsistency? consistency) : IDbContextOptionsExtension
{
    public DEngineDataSource Source => source;

    /// <summary>Gets the consistency of queries, or null to keep that of the connection.</summary>
    public ReadConsistency? Consistency => consistency;

    public DbContextOptionsExtensionInfo Info => field ??= new ExtensionInfo(this);

    public void AddTo(DbContextOptionsBuilder options) => ((IDbContextOptionsBuilderInfrastructure)options).AddOrUpdateExtension(this);

    public void ApplyServices(IServiceCollection services) => ReplicatedServices.AddTo(services);

    /// <summary>EF Core calls this only for the first context that has these services, so each context validates its choice of database itself.</summary>
    public void Validate(IDbContextOptions options) => ReplicatedServices.Validate(options);

    private sealed class ExtensionInfo(ReplicatedOptionsExtension extension) : DbContextOptionsExtensionInfo(extension)
    {
        public override bool IsDatabaseProvider => false;

        public override string LogFragment => $"DEngine={extension.Source.Name} ";

        public override int GetServiceProviderHashCode() => 0;

        public override bool ShouldUseSameServiceProvider(DbContextOptionsExtensionInfo other) => other is ExtensionInfo;

        public override void PopulateDebugInfo(IDictionary<string, string> debugInfo) => debugInfo["DEngine"] = "1";
    }
}
