using DEngine.Extensions;
using DEngine.Extensions.Caching;
using Microsoft.Extensions.Caching.Distributed;

namespace Microsoft.Extensions.DependencyInjection;

/// <summary>Provides extension methods that register a distributed cache backed by DEngine.</summary>
public static class DEngineCacheExtensions
{
    /// <summary>
    /// Adds an <see cref="IDistributedCache"/> that stores its entries in DEngine, using the registered <see cref="DEngine.IKeyValueClient"/>.
    /// </summary>
    /// <param name="services">The service collection. If it contains a <see cref="TimeProvider"/>, the cache uses it for absolute expiration.</param>
    /// <param name="prefix">The key prefix for cache entries. A trailing slash is added if it is missing.</param>
    public static IServiceCollection AddDEngineCache(this IServiceCollection services, string prefix = "cache/")
    {
        ArgumentNullException.ThrowIfNull(services);
        string folder = KeyNames.Folder(prefix);
        return services.AddSingleton<IDistributedCache>(
            provider => new StoreCache(provider.GetStore(), folder, provider.GetService<TimeProvider>() ?? TimeProvider.System));
    }
}
