using System.Diagnostics.CodeAnalysis;
using System.Text;
using System.Text.Json;
using System.Text.Json.Serialization.Metadata;
using DEngine;
using DEngine.DependencyInjection;
using DEngine.Extensions;
using Microsoft.Extensions.DependencyInjection.Extensions;
using Microsoft.Extensions.Diagnostics.HealthChecks;
using Microsoft.Extensions.Hosting;
using static DEngine.JsonTypes;

namespace Microsoft.Extensions.DependencyInjection;

/// <summary>What works alike on the embedded node of <c>AddDEngine</c> and on the cluster of <c>AddDEngineClient</c>.</summary>
public static class DEngineHostServiceExtensions
{
    /// <summary>Adds a check that is healthy while the embedded node is ready, or while the client can make a linearizable read.</summary>
    /// <param name="builder">The application's.</param>
    /// <param name="name">Of the check.</param>
    /// <param name="failureStatus">What is reported otherwise; null for unhealthy.</param>
    /// <param name="tags">To filter checks by.</param>
    public static IHealthChecksBuilder AddDEngineHealthCheck(
        this IHealthChecksBuilder builder, string name = "dengine", HealthStatus? failureStatus = null, IEnumerable<string>? tags = null)
    {
        ArgumentNullException.ThrowIfNull(builder);
        return builder.Add(new HealthCheckRegistration(
            name, static provider => provider.GetService<IEmbeddedNode>()?.CreateHealthCheck() ?? ClientHealthCheck.For(provider), failureStatus, tags));
    }

    /// <summary>Adds the check "dengine_NAME" for a client of <c>AddKeyedDEngineClient</c>.</summary>
    /// <param name="builder">The application's.</param>
    /// <param name="name">Of the client.</param>
    /// <param name="failureStatus">What is reported when it cannot read; null for unhealthy.</param>
    /// <param name="tags">To filter checks by.</param>
    public static IHealthChecksBuilder AddKeyedDEngineHealthCheck(
        this IHealthChecksBuilder builder, string name, HealthStatus? failureStatus = null, IEnumerable<string>? tags = null)
    {
        ArgumentNullException.ThrowIfNull(builder);
        ArgumentException.ThrowIfNullOrEmpty(name);
        return builder.Add(new HealthCheckRegistration(
            $"dengine_{name}", provider => new ClientHealthCheck(provider.GetRequiredKeyedService<IKeyValueClient>(name), elections: null), failureStatus, tags));
    }

    /// <summary>
    /// Runs a service on one instance of the application: the one whose embedded node leads, or else the winner of an election. Its token is cancelled before
    /// another instance starts it, unless the process stands still: see <see cref="Leadership"/>. Each run has a new instance and a scope of its own. One that
    /// throws is logged and started again. The clients that it injects write only while this instance leads; see docs/guides/leader-services.md.
    /// </summary>
    public static IServiceCollection AddLeaderHostedService<[DynamicallyAccessedMembers(DynamicallyAccessedMemberTypes.PublicConstructors)] TService>(
        this IServiceCollection services)
        where TService : BackgroundService
    {
        services.TryAddScoped(_ => new Leadership());
        services.TryAddSingleton(provider => new ServiceFences(provider));
        services.TryAddSingleton<Elections>();
        return FencedClient.Arrange(services.AddHostedService<LeaderHostedService<TService>>());
    }

    /// <summary>
    /// Adds a <see cref="KeyView{T}"/> that can be injected, also by <c>[FromKeyedServices(prefix)]</c>. The host's start waits for its first read, and the log
    /// tells of values that cannot be read.
    /// </summary>
    /// <param name="services">The application's.</param>
    /// <param name="prefix">Of the keys.</param>
    /// <param name="read">Makes a value of an entry.</param>
    public static IServiceCollection AddDEngineView<T>(this IServiceCollection services, string prefix, Func<KeyValueEntry, T> read)
    {
        ArgumentNullException.ThrowIfNull(services);
        ArgumentNullException.ThrowIfNull(prefix);
        ArgumentNullException.ThrowIfNull(read);
        if (services.Any(service => service.ServiceType == typeof(KeyView<T>) && prefix.Equals(service.ServiceKey))) return services;
        bool isFirst = !services.Any(static service => service.ServiceType == typeof(KeyView<T>));
        services.AddKeyedSingleton(prefix, (provider, _) => new KeyView<T>(provider.GetStore(), prefix, read, HostedPattern.LogOf(provider, $"The view of \"{prefix}\"")));
        services.AddSingleton(provider => isFirst ? ViewIn(provider) : throw new InvalidOperationException(
            $"There are several views of {typeof(T).Name}. Inject one by its prefix, as in [FromKeyedServices(\"{prefix}\")]."));
        return services.AddSingleton<IHostedService>(provider => new HostedPattern(token => ViewIn(provider).StartAsync(isPatient: true, token), stop: null));

        KeyView<T> ViewIn(IServiceProvider provider) => provider.GetRequiredKeyedService<KeyView<T>>(prefix);
    }

    /// <summary>The same as <see cref="AddDEngineView"/>, for values that are JSON.</summary>
    [RequiresUnreferencedCode(NeedsReflection), RequiresDynamicCode(NeedsReflection)]
    public static IServiceCollection AddDEngineJsonView<T>(this IServiceCollection services, string prefix) => services.AddDEngineJsonView(prefix, Of<T>());

    /// <inheritdoc cref="AddDEngineJsonView{T}(IServiceCollection, string)"/>
    [RequiresUnreferencedCode(NeedsReflection), RequiresDynamicCode(NeedsReflection)]
    public static IServiceCollection AddDEngineJsonView<T>(this IServiceCollection services, string prefix, JsonSerializerOptions json) => services.AddDEngineJsonView(prefix, Of<T>(json));

    /// <inheritdoc cref="AddDEngineJsonView{T}(IServiceCollection, string)"/>
    public static IServiceCollection AddDEngineJsonView<T>(this IServiceCollection services, string prefix, JsonTypeInfo<T> type) =>
        services.AddDEngineView(prefix, entry => entry.Json(type));

    /// <summary>Keeps a <see cref="KeyRegistration"/> from when all services and the web server have started until they begin to stop.</summary>
    /// <param name="services">The application's.</param>
    /// <param name="key">Of this instance alone.</param>
    /// <param name="value">Such as its address.</param>
    /// <param name="timeToLive">How long the key of an instance that has died stays; null: 10 s.</param>
    public static IServiceCollection AddDEngineRegistration(this IServiceCollection services, StoreBytes key, StoreBytes value, TimeSpan? timeToLive = null) =>
        services.AddSingleton<IHostedService>(provider =>
        {
            var registration = new KeyRegistration(
                provider.GetStore(), key, value, timeToLive ?? KeyRegistration.TimeToLiveDefault,
                HostedPattern.LogOf(provider, $"The registration of \"{Encoding.UTF8.GetString(key.Memory.Span)}\""));
            return new HostedPattern(token => registration.StartAsync(isPatient: true, token), registration.DisposeAsync);
        });
}
