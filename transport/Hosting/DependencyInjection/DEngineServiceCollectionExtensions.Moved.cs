using System.ComponentModel;
using System.Diagnostics.CodeAnalysis;
using System.Runtime.CompilerServices;
using DEngine;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.Diagnostics.HealthChecks;
using Microsoft.Extensions.Hosting;

[assembly: TypeForwardedTo(typeof(LeaderServiceOptions))]
[assembly: TypeForwardedTo(typeof(Leadership))]

namespace Microsoft.Extensions.DependencyInjection;

// Programs compiled for 0.1.0 and 0.2.0 call these. The extension methods are in DEngine.Extensions.Hosting, and two of one signature would be ambiguous.
public static partial class DEngineServiceCollectionExtensions
{
    /// <inheritdoc cref="DEngineClientServiceExtensions.AddDEngineClient(IServiceCollection, string)"/>
    [EditorBrowsable(EditorBrowsableState.Never)]
    public static IServiceCollection AddDEngineClient(IServiceCollection services, string connectionString) => services.AddDEngineClient(connectionString);

    /// <inheritdoc cref="DEngineClientServiceExtensions.AddDEngineClient(IServiceCollection, DEngineClientOptions)"/>
    [EditorBrowsable(EditorBrowsableState.Never)]
    public static IServiceCollection AddDEngineClient(IServiceCollection services, DEngineClientOptions options) => services.AddDEngineClient(options);

    /// <inheritdoc cref="DEngineClientServiceExtensions.AddDEngineClient(IServiceCollection, IConfiguration)"/>
    [EditorBrowsable(EditorBrowsableState.Never)]
    public static IServiceCollection AddDEngineClient(IServiceCollection services, IConfiguration configuration) => services.AddDEngineClient(configuration);

    /// <inheritdoc cref="DEngineHostServiceExtensions.AddLeaderHostedService"/>
    [EditorBrowsable(EditorBrowsableState.Never)]
    public static IServiceCollection AddLeaderHostedService<[DynamicallyAccessedMembers(Constructors)] TService>(IServiceCollection services)
        where TService : BackgroundService => services.AddLeaderHostedService<TService>();

    /// <inheritdoc cref="DEngineHostServiceExtensions.AddDEngineHealthCheck"/>
    [EditorBrowsable(EditorBrowsableState.Never)]
    public static IHealthChecksBuilder AddDEngineHealthCheck(
        IHealthChecksBuilder builder, string name = "dengine", HealthStatus? failureStatus = null, IEnumerable<string>? tags = null) =>
        builder.AddDEngineHealthCheck(name, failureStatus, tags);
}
