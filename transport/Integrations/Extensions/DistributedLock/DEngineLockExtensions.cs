using DEngine;
using DEngine.Extensions;
using Medallion.Threading;

namespace Microsoft.Extensions.DependencyInjection;

/// <summary>Registers the locks.</summary>
public static class DEngineLockExtensions
{
    /// <summary>
    /// Adds <see cref="IDistributedLockProvider"/>, <see cref="IDistributedReaderWriterLockProvider"/> and <see cref="IDistributedSemaphoreProvider"/> on the
    /// registered <see cref="IKeyValueClient"/>.
    /// </summary>
    /// <param name="services">The application's.</param>
    /// <param name="prefix">Of the locks' keys. A missing last slash is added.</param>
    /// <param name="timeToLive">How long a holder that has died keeps the others waiting: 100 ms and up. Null: 10 s.</param>
    public static IServiceCollection AddDEngineLocks(this IServiceCollection services, string prefix = "locks/", TimeSpan? timeToLive = null) => services
        .AddSingleton(provider => new DEngineLockProvider(provider.GetStore(), prefix, timeToLive))
        .AddSingleton<IDistributedLockProvider>(provider => provider.GetRequiredService<DEngineLockProvider>())
        .AddSingleton<IDistributedReaderWriterLockProvider>(provider => provider.GetRequiredService<DEngineLockProvider>())
        .AddSingleton<IDistributedSemaphoreProvider>(provider => provider.GetRequiredService<DEngineLockProvider>());
}
