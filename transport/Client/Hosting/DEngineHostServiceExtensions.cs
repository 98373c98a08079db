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

/// <summary>
/// Provides extension methods for health checks, leader election, views (in-memory copies of the keys under a prefix) and service discovery. They work with
/// both an embedded node (<c>AddDEngine</c>) and a remote cluster (<c>AddDEngineClient</c>).
/// </summary>
public static class DEngineHostServiceExtensions
{
    /// <summary>
    /// Adds a health check that is healthy while the embedded node is ready or, for a remote cluster, while the client can perform a linearizable read.
    /// </summary>
    /// <param name="builder">The health checks builder.</param>
    /// <param name="name">The name of the health check.</param>
    /// <param name="failureStatus">The status to report when the check fails. If null, the status is <c>Unhealthy</c>.</param>
    /// <param name="tags">Optional tags for filtering health checks.</param>
    public static IHealthChecksBuilder AddDEngineHealthCheck(
        this IHealthChecksBuilder builder, string name = "dengine", HealthStatus? failureStatus = null, IEnumerable<string>? tags = null)
    {
        ArgumentNullException.ThrowIfNull(builder);
        return builder.Add(new HealthCheckRegistration(
            name, static provider => provider.GetService<IEmbeddedNode>()?.CreateHealthCheck() ?? ClientHealthCheck.For(provider), failureStatus, tags));
    }

    /// <summary>
    /// Adds a health check named <c>dengine_NAME</c> for a client that was registered with <c>AddKeyedDEngineClient</c>. It is healthy while the client can
    /// perform a linearizable read.
    /// </summary>
    /// <param name="builder">The health checks builder.</param>
    /// <param name="name">The service key of the client.</param>
    /// <param name="failureStatus">The status to report when the check fails. If null, the status is <c>Unhealthy</c>.</param>
    /// <param name="tags">Optional tags for filtering health checks.</param>
    public static IHealthChecksBuilder AddKeyedDEngineHealthCheck(
        this IHealthChecksBuilder builder, string name, HealthStatus? failureStatus = null, IEnumerable<string>? tags = null)
    {
        ArgumentNullException.ThrowIfNull(builder);
        ArgumentException.ThrowIfNullOrEmpty(name);
        return builder.Add(new HealthCheckRegistration(
            $"dengine_{name}", provider => new ClientHealthCheck(provider.GetRequiredKeyedService<IKeyValueClient>(name), elections: null),
            failureStatus, tags));
    }

    /// <summary>
    /// Adds a hosted service that runs on only one instance of the application. With embedded nodes, that is the instance whose node is the Raft leader.
    /// Otherwise, it is the winner of a leader election. The service's stopping token is canceled before another instance starts the service, unless the
    /// process is paused (see <see cref="Leadership"/>).
    /// </summary>
    /// <remarks>
    /// Each run uses a new service object and its own dependency injection scope. If the service throws, the exception is logged and the service is restarted.
    /// The clients that are injected into it can write only while this instance is the leader. See docs/guides/leader-services.md.
    /// </remarks>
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
    /// Registers a <see cref="KeyView{T}"/> of the keys under a prefix, which you can inject directly or with <c>[FromKeyedServices(prefix)]</c>. Host startup
    /// waits for the view's initial load, and values that cannot be converted are logged.
    /// </summary>
    /// <param name="services">The service collection.</param>
    /// <param name="prefix">The prefix of the keys in the view.</param>
    /// <param name="read">A function that converts an entry to a value.</param>
    public static IServiceCollection AddDEngineView<T>(this IServiceCollection services, string prefix, Func<KeyValueEntry, T> read)
    {
        ArgumentNullException.ThrowIfNull(services);
        ArgumentNullException.ThrowIfNull(prefix);
        ArgumentNullException.ThrowIfNull(read);
        if (services.Any(service => service.ServiceType == typeof(KeyView<T>) && prefix.Equals(service.ServiceKey))) return services;
        bool isFirst = !services.Any(static service => service.ServiceType == typeof(KeyView<T>));
        services.AddKeyedSingleton(
            prefix, (provider, _) => new KeyView<T>(provider.GetStore(), prefix, read, HostedPattern.LogOf(provider, $"The view of \"{prefix}\"")));
        services.AddSingleton(provider => isFirst ? ViewIn(provider) : throw new InvalidOperationException(
            $"Multiple views of {typeof(T).Name} are registered. Inject one by its prefix, as in [FromKeyedServices(\"{prefix}\")]."));
        return services.AddSingleton<IHostedService>(
            provider => new HostedPattern(token => ViewIn(provider).StartAsync(retriesThroughOutage: true, token), stop: null));

        KeyView<T> ViewIn(IServiceProvider provider) => provider.GetRequiredKeyedService<KeyView<T>>(prefix);
    }

    /// <summary>
    /// Registers a <see cref="KeyView{T}"/> of the JSON values under a prefix, deserialized by reflection with the default options. You can inject it directly
    /// or with <c>[FromKeyedServices(prefix)]</c>. Host startup waits for the view's initial load, and values that cannot be deserialized are logged.
    /// </summary>
    [RequiresUnreferencedCode(NeedsReflection), RequiresDynamicCode(NeedsReflection)]
    public static IServiceCollection AddDEngineJsonView<T>(this IServiceCollection services, string prefix) =>
        services.AddDEngineJsonView<T>(prefix, JsonSerializerOptions.Default);

    /// <summary>
    /// Registers a <see cref="KeyView{T}"/> of the JSON values under a prefix, deserialized with the specified serializer options. You can inject it directly
    /// or with <c>[FromKeyedServices(prefix)]</c>. Host startup waits for the view's initial load, and values that cannot be deserialized are logged.
    /// </summary>
    [RequiresUnreferencedCode(NeedsReflection), RequiresDynamicCode(NeedsReflection)]
    public static IServiceCollection AddDEngineJsonView<T>(this IServiceCollection services, string prefix, JsonSerializerOptions json) =>
        services.AddDEngineView(prefix, StoredJson.ReaderOf<T>(json));

    /// <summary>
    /// Registers a <see cref="KeyView{T}"/> of the JSON values under a prefix, deserialized with the specified type metadata. You can inject it directly or
    /// with <c>[FromKeyedServices(prefix)]</c>. Host startup waits for the view's initial load, and values that cannot be deserialized are logged.
    /// </summary>
    public static IServiceCollection AddDEngineJsonView<T>(this IServiceCollection services, string prefix, JsonTypeInfo<T> type) =>
        services.AddDEngineView(prefix, entry => entry.Json(type));

    /// <summary>
    /// Adds a <see cref="KeyRegistration"/> that announces this instance for service discovery. The key is created after all hosted services and the web server
    /// have started, and is removed when they begin to stop.
    /// </summary>
    /// <param name="services">The service collection.</param>
    /// <param name="key">The key to register, which must be unique to this instance.</param>
    /// <param name="value">The value to store, such as the instance's address.</param>
    /// <param name="timeToLive">The TTL, which is how long the key remains after the instance crashes. If null, the TTL is 10 seconds.</param>
    public static IServiceCollection AddDEngineRegistration(this IServiceCollection services, StoreBytes key, StoreBytes value, TimeSpan? timeToLive = null) =>
        services.AddSingleton<IHostedService>(provider =>
        {
            var registration = new KeyRegistration(
                provider.GetStore(), key, value, timeToLive ?? KeyRegistration.TimeToLiveDefault,
                HostedPattern.LogOf(provider, $"The registration of \"{Encoding.UTF8.GetString(key.Memory.Span)}\""));
            return new HostedPattern(token => registration.StartAsync(retriesThroughOutage: true, token), registration.DisposeAsync);
        });
}
