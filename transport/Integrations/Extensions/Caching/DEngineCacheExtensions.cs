using DEngine.Extensions;
using DEngine.Extensions.Caching;
using Microsoft.Extensions.Caching.Distributed;

namespace Microsoft.Extensions.DependencyInjection;

/// <summary>Registers the cache.</summary>
public static class DEngineCacheExtensions
{
    /// <summary>Makes the registered <see cref="DEngine.IKeyValueClient"/> the application's <see cref="IDistributedCache"/>.</summary>
    /// <param name="services">The application's. A <see cref="TimeProvider"/> among them judges absolute expiry.</param>
    /// <param name="prefix">Of the entries' keys. A missing last slash is added.</param>
    public static IServiceCollection AddDEngineCache(this IServiceCollection services, string prefix = "cache/")
    {
        ArgumentNullException.ThrowIfNull(services);
        string folder = KeyNames.Folder(prefix);
        return services.AddSingleton<IDistributedCache>(
            provider => new StoreCache(provider.GetStore(), folder, provider.GetService<TimeProvider>() ?? TimeProvider.System));
    }
}
