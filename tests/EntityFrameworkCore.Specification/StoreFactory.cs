using Microsoft.EntityFrameworkCore.Infrastructure;
using Microsoft.Extensions.DependencyInjection;

namespace DEngine.EntityFrameworkCore.Specification;

/// <summary>Creates the kind of database that the environment variable DENGINE_DATABASE names: "sqlite", or by default "dengine".</summary>
internal sealed class StoreFactory : RelationalTestStoreFactory
{
    private static readonly Lazy<IDbContextOptionsExtension[]> Extensions = new(() =>
    {
        using IDatabaseUnderTest database = CreateDatabase();
        return [.. database.Configure(new DbContextOptionsBuilder(), null).Options.Extensions.Where(extension => extension is not CoreOptionsExtension)];
    });

    public static StoreFactory Instance { get; } = new();

    public override TestStore Create(string storeName) => new Store(storeName, CreateDatabase());

    public override TestStore GetOrCreate(string storeName) => Create(storeName);

    /// <summary>The fixtures build EF Core's internal service provider themselves. This adds the services that EF Core would add for the options.</summary>
    public override IServiceCollection AddProviderServices(IServiceCollection serviceCollection)
    {
        foreach (IDbContextOptionsExtension extension in Extensions.Value) extension.ApplyServices(serviceCollection);
        return serviceCollection;
    }

    public static IDatabaseUnderTest CreateDatabase() => Environment.GetEnvironmentVariable("DENGINE_DATABASE") switch
    {
        "sqlite" => new PlainDatabase(),
        "dengine" or null => new NodeDatabase(),
        var other => throw new InvalidOperationException($"DENGINE_DATABASE must be sqlite or dengine, not \"{other}\"."),
    };
}
