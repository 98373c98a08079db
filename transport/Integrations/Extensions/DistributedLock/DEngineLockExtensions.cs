using DEngine;
using DEngine.Extensions;
using Medallion.Threading;

namespace Microsoft.Extensions.DependencyInjection;

/// <summary>Provides extension methods that register distributed locks backed by DEngine.</summary>
public static class DEngineLockExtensions
{
    /// <summary>
    /// Registers <see cref="IDistributedLockProvider"/>, <see cref="IDistributedReaderWriterLockProvider"/> and <see cref="IDistributedSemaphoreProvider"/>,
    /// backed by the registered <see cref="IKeyValueClient"/>.
    /// </summary>
    /// <param name="services">The service collection.</param>
    /// <param name="prefix">The key prefix for locks. A trailing slash is added if it is missing.</param>
    /// <param name="timeToLive">
    /// The TTL of a lock's lease, which is how long a crashed holder blocks other callers. The minimum is 100 ms. If null, the TTL is 10 seconds.
    /// </param>
    public static IServiceCollection AddDEngineLocks(this IServiceCollection services, string prefix = "locks/", TimeSpan? timeToLive = null) => services
        .AddSingleton(provider => new DEngineLockProvider(provider.GetStore(), prefix, timeToLive))
        .AddSingleton<IDistributedLockProvider>(provider => provider.GetRequiredService<DEngineLockProvider>())
        .AddSingleton<IDistributedReaderWriterLockProvider>(provider => provider.GetRequiredService<DEngineLockProvider>())
        .AddSingleton<IDistributedSemaphoreProvider>(provider => provider.GetRequiredService<DEngineLockProvider>());
}
