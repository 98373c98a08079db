using System.ComponentModel;
using System.Diagnostics.CodeAnalysis;
using System.Runtime.CompilerServices;
using DEngine;
using DEngine.Configuration;
using DEngine.Configuration.Section;
using DEngine.Core.StateMachine;
using DEngine.Core.StateMachine.Named;
using DEngine.Core.StateMachine.Services;
using DEngine.DependencyInjection;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection.Extensions;
using Microsoft.Extensions.Diagnostics.HealthChecks;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Options;

[assembly: TypeForwardedTo(typeof(LeaderServiceOptions))]
[assembly: TypeForwardedTo(typeof(Leadership))]

namespace Microsoft.Extensions.DependencyInjection;

/// <summary>Puts an engine into an application.</summary>
public static class DEngineServiceCollectionExtensions
{
    /// <summary>What the trimmer must keep of a type that the engine creates from the application's services.</summary>
    private const DynamicallyAccessedMemberTypes Constructors = DynamicallyAccessedMemberTypes.PublicConstructors;

    /// <summary>
    /// Adds an engine that starts and stops with the application: <see cref="EmbeddedEngine"/> and <see cref="IKeyValueClient"/> can be injected, the
    /// client even before the start. An <see cref="EngineServices"/> among the services is used. Its options are <see cref="DEngineOptions"/>, which further
    /// <c>Configure</c> calls may change; they are judged when the application starts.
    /// </summary>
    /// <param name="services">The application's.</param>
    /// <param name="configuration">
    /// The section with the options, by their properties (<c>"DEngine": { "Cluster": { "NodeId": 1 } }</c>) or by the names of the configuration file
    /// (<c>DENGINE__CLUSTER__NODE_ID</c>). Mistakes end the start with one <see cref="OptionsValidationException"/> that lists all of them.
    /// </param>
    public static IServiceCollection AddDEngine(this IServiceCollection services, IConfiguration configuration)
    {
        ArgumentNullException.ThrowIfNull(services);
        ArgumentNullException.ThrowIfNull(configuration);
        services.AddSingleton<IOptionsChangeTokenSource<DEngineOptions>>(new ConfigurationChangeTokenSource<DEngineOptions>(configuration));
        services.AddOptions<DEngineOptions>()
            .Configure<IServiceProvider>((options, provider) => SectionReader.Read(configuration, provider.GetService<IConfiguration>(), options));
        return Add(services);
    }

    /// <summary>The same with a configuration file.</summary>
    /// <inheritdoc cref="AddDEngine(IServiceCollection, IConfiguration)"/>
    /// <param name="services">The application's.</param>
    /// <param name="configPath">
    /// A file, a file without its .toml, or a directory with one .toml file in it; environment variables override it. A mistake ends the application's start
    /// with a <see cref="ConfigurationException"/>, which names its line.
    /// </param>
    public static IServiceCollection AddDEngine(this IServiceCollection services, string configPath)
    {
        ArgumentNullException.ThrowIfNull(services);
        ArgumentNullException.ThrowIfNull(configPath);
        var file = new ConfigurationFileSource(configPath);
        services.AddSingleton(file);
        services.AddSingleton<IConfigureOptions<DEngineOptions>>(file);
        return Add(services);
    }

    /// <summary>The same with options filled by hand.</summary>
    /// <inheritdoc cref="AddDEngine(IServiceCollection, IConfiguration)"/>
    /// <param name="services">The application's.</param>
    /// <param name="configure">Fills the options, at the start. A mistake ends the start with an <see cref="OptionsValidationException"/>.</param>
    public static IServiceCollection AddDEngine(this IServiceCollection services, Action<DEngineOptions> configure)
    {
        ArgumentNullException.ThrowIfNull(services);
        ArgumentNullException.ThrowIfNull(configure);
        services.Configure(configure);
        return Add(services);
    }

    /// <summary>Adds an engine, and a state machine under the name of its class: see <see cref="AddDEngineStateMachine"/>.</summary>
    /// <inheritdoc cref="AddDEngine(IServiceCollection, IConfiguration)"/>
    public static IServiceCollection AddDEngine<[DynamicallyAccessedMembers(Constructors)] TStateMachine>(
        this IServiceCollection services, IConfiguration configuration)
        where TStateMachine : class, IStateMachine => services.AddDEngine(configuration).AddDEngineStateMachine<TStateMachine>(typeof(TStateMachine).Name);

    /// <summary>Adds an engine, and a state machine under the name of its class: see <see cref="AddDEngineStateMachine"/>.</summary>
    /// <inheritdoc cref="AddDEngine(IServiceCollection, string)"/>
    public static IServiceCollection AddDEngine<[DynamicallyAccessedMembers(Constructors)] TStateMachine>(
        this IServiceCollection services, string configPath)
        where TStateMachine : class, IStateMachine => services.AddDEngine(configPath).AddDEngineStateMachine<TStateMachine>(typeof(TStateMachine).Name);

    /// <summary>Adds an engine, and a state machine under the name of its class: see <see cref="AddDEngineStateMachine"/>.</summary>
    /// <inheritdoc cref="AddDEngine(IServiceCollection, Action{DEngineOptions})"/>
    public static IServiceCollection AddDEngine<[DynamicallyAccessedMembers(Constructors)] TStateMachine>(
        this IServiceCollection services, Action<DEngineOptions> configure)
        where TStateMachine : class, IStateMachine => services.AddDEngine(configure).AddDEngineStateMachine<TStateMachine>(typeof(TStateMachine).Name);

    /// <summary>
    /// Adds a state machine to the engine of <c>AddDEngine</c>. Its <see cref="IReplicated{TMachine}"/> can be injected, also as a keyed service by its name.
    /// </summary>
    /// <param name="services">The application's. The state machine's constructor may ask for them, but not for the engine.</param>
    /// <param name="name">1 to 64 letters, digits, '_', '-' and '.'. It is in the log, so it is the same on every node, and for good.</param>
    public static IServiceCollection AddDEngineStateMachine<[DynamicallyAccessedMembers(Constructors)] TStateMachine>(this IServiceCollection services, string name)
        where TStateMachine : class, IStateMachine
    {
        _ = MachineName.ToPrefix(name);
        services.AddSingleton(new MachineRegistration(name, typeof(TStateMachine)));
        services.TryAddTransient(provider => HostedReplicated<TStateMachine>.For(provider, null));
        return services.AddKeyedTransient(name, (provider, _) => HostedReplicated<TStateMachine>.For(provider, name));
    }

    /// <summary>
    /// Adds a service to the engine of <c>AddDEngine</c>. Its <see cref="IServiceClient"/> can be injected by <c>[FromKeyedServices(name)]</c>, even before the start.
    /// See docs/guides/services.md.
    /// </summary>
    /// <typeparam name="TService">A <see cref="ReplicatedService{TState}"/>, or a <see cref="JsonStateMachine{TState, TCommand, TReply}"/> that stores events.</typeparam>
    /// <inheritdoc cref="AddDEngineStateMachine" path="/param"/>
    /// <returns>Takes the handlers of its events.</returns>
    /// <exception cref="ArgumentException">The type is neither, or the name is not valid.</exception>
    public static DEngineServiceBuilder AddDEngineService<[DynamicallyAccessedMembers(Constructors)] TService>(this IServiceCollection services, string name)
        where TService : class, IStateMachine
    {
        ArgumentNullException.ThrowIfNull(services);
        if (!typeof(TService).IsAssignableTo(typeof(IServiceHolder)))
            throw new ArgumentException($"{typeof(TService).Name} is neither a ReplicatedService nor a JsonStateMachine. Add it with AddDEngineStateMachine.");
        services.AddDEngineStateMachine<TService>(name).AddKeyedTransient(name, (provider, _) => HostedServiceClient.For(provider, name));
        return new DEngineServiceBuilder(services, name);
    }

    private static IServiceCollection Add(IServiceCollection services)
    {
        services.AddOptions<DEngineOptions>().ValidateOnStart();
        services.TryAddEnumerable(ServiceDescriptor.Singleton<IValidateOptions<DEngineOptions>, OptionsValidator>());
        services.TryAddSingleton<EngineHost>();
        services.TryAddSingleton<IEmbeddedNode>(provider => provider.GetRequiredService<EngineHost>());
        services.AddHostedService(provider => provider.GetRequiredService<EngineHost>());
        services.AddSingleton(provider => provider.GetRequiredService<EngineHost>().StartNow());
        services.AddTransient(HostedClient.For);
        return services;
    }

    // Programs compiled for 0.1.0 and 0.2.0 call these. The extension methods are in DEngine.Extensions.Hosting, and two of one signature would be ambiguous.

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
