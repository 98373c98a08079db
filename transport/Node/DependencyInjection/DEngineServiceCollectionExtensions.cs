using System.Diagnostics.CodeAnalysis;
using DEngine;
using DEngine.Configuration;
using DEngine.Configuration.Section;
using DEngine.Core.StateMachine;
using DEngine.Core.StateMachine.Named;
using DEngine.Core.StateMachine.Services;
using DEngine.DependencyInjection;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection.Extensions;
using Microsoft.Extensions.Options;

namespace Microsoft.Extensions.DependencyInjection;

/// <summary>
/// Provides extension methods that add an embedded DEngine node, and its state machines and services, to an <see cref="IServiceCollection"/>.
/// </summary>
public static class DEngineServiceCollectionExtensions
{
    /// <summary>What the trimmer must keep of a type that the engine creates from the application's services.</summary>
    private const DynamicallyAccessedMemberTypes Constructors = DynamicallyAccessedMemberTypes.PublicConstructors;

    /// <summary>
    /// Adds an embedded DEngine node that is configured from a configuration section, and starts and stops with the host. Also registers
    /// <see cref="EmbeddedEngine"/> and <see cref="IKeyValueClient"/> for dependency injection.
    /// </summary>
    /// <remarks>
    /// The client can be injected even before the node has started. If an <see cref="EngineServices"/> is registered, the node uses it. Further
    /// <c>Configure</c> calls can change the <see cref="DEngineOptions"/>, which are validated at startup.
    /// </remarks>
    /// <param name="services">The service collection.</param>
    /// <param name="configuration">
    /// The section that contains the options, named either like the properties (<c>"DEngine": { "Cluster": { "NodeId": 1 } }</c>) or like the settings of the
    /// configuration file (<c>DENGINE__CLUSTER__NODE_ID</c>). Invalid options throw one <see cref="OptionsValidationException"/> at startup, which lists all
    /// errors.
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

    /// <summary>
    /// Adds an embedded DEngine node that is configured from a TOML file, and starts and stops with the host. Also registers <see cref="EmbeddedEngine"/> and
    /// <see cref="IKeyValueClient"/> for dependency injection.
    /// </summary>
    /// <remarks>
    /// The client can be injected even before the node has started. If an <see cref="EngineServices"/> is registered, the node uses it. Further
    /// <c>Configure</c> calls can change the <see cref="DEngineOptions"/>, which are validated at startup.
    /// </remarks>
    /// <param name="services">The service collection.</param>
    /// <param name="configPath">
    /// The path of the configuration file, with or without its .toml extension, or of a directory that contains one .toml file. Environment variables override
    /// the file. An invalid file throws a <see cref="ConfigurationException"/> at startup, which names the line.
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

    /// <summary>
    /// Adds an embedded DEngine node that is configured in code, and starts and stops with the host. Also registers <see cref="EmbeddedEngine"/> and
    /// <see cref="IKeyValueClient"/> for dependency injection.
    /// </summary>
    /// <remarks>
    /// The client can be injected even before the node has started. If an <see cref="EngineServices"/> is registered, the node uses it. Further
    /// <c>Configure</c> calls can change the <see cref="DEngineOptions"/>, which are validated at startup.
    /// </remarks>
    /// <param name="services">The service collection.</param>
    /// <param name="configure">Configures the node at startup. Invalid options throw an <see cref="OptionsValidationException"/>.</param>
    /// <example>
    /// <code>
    /// using DEngine;
    ///
    /// WebApplicationBuilder builder = WebApplication.CreateBuilder(args);
    /// builder.Services.AddDEngine(options => options.Cluster = new()
    /// {
    ///     NodeId = 1,
    ///     ListenAddress = "127.0.0.1:9081",
    ///     InitialCluster = [new() { Id = 1, Address = "127.0.0.1:9081" }],
    /// });
    ///
    /// WebApplication app = builder.Build();
    /// app.MapPut("/keys/{key}", async (string key, string value, IKeyValueClient store) => await store.PutAsync(key, value));
    /// app.MapGet("/keys/{key}", async (string key, IKeyValueClient store) => (await store.GetAsync(key))?.ValueText);
    /// app.Run();
    /// </code>
    /// </example>
    public static IServiceCollection AddDEngine(this IServiceCollection services, Action<DEngineOptions> configure)
    {
        ArgumentNullException.ThrowIfNull(services);
        ArgumentNullException.ThrowIfNull(configure);
        services.Configure(configure);
        return Add(services);
    }

    /// <summary>
    /// Adds an embedded DEngine node that is configured from a configuration section, together with a custom state machine that is named after its class. See
    /// <see cref="AddDEngineStateMachine"/>.
    /// </summary>
    /// <inheritdoc cref="AddDEngine(IServiceCollection, IConfiguration)"/>
    public static IServiceCollection AddDEngine<[DynamicallyAccessedMembers(Constructors)] TStateMachine>(
        this IServiceCollection services, IConfiguration configuration)
        where TStateMachine : class, IStateMachine => services.AddDEngine(configuration).AddDEngineStateMachine<TStateMachine>(typeof(TStateMachine).Name);

    /// <summary>
    /// Adds an embedded DEngine node that is configured from a TOML file, together with a custom state machine that is named after its class. See
    /// <see cref="AddDEngineStateMachine"/>.
    /// </summary>
    /// <inheritdoc cref="AddDEngine(IServiceCollection, string)"/>
    public static IServiceCollection AddDEngine<[DynamicallyAccessedMembers(Constructors)] TStateMachine>(
        this IServiceCollection services, string configPath)
        where TStateMachine : class, IStateMachine => services.AddDEngine(configPath).AddDEngineStateMachine<TStateMachine>(typeof(TStateMachine).Name);

    /// <summary>
    /// Adds an embedded DEngine node that is configured in code, together with a custom state machine that is named after its class. See
    /// <see cref="AddDEngineStateMachine"/>.
    /// </summary>
    /// <inheritdoc cref="AddDEngine(IServiceCollection, Action{DEngineOptions})"/>
    public static IServiceCollection AddDEngine<[DynamicallyAccessedMembers(Constructors)] TStateMachine>(
        this IServiceCollection services, Action<DEngineOptions> configure)
        where TStateMachine : class, IStateMachine => services.AddDEngine(configure).AddDEngineStateMachine<TStateMachine>(typeof(TStateMachine).Name);

    /// <summary>
    /// Adds a custom state machine to the node that <c>AddDEngine</c> registers. You can inject its <see cref="IReplicated{TMachine}"/> directly, or as a keyed
    /// service with the state machine's name as the key.
    /// </summary>
    /// <param name="services">The service collection. The state machine's constructor can inject its services, but not the engine itself.</param>
    /// <param name="name">
    /// The name of the state machine: 1 to 64 letters, digits, '_', '-' and '.'. It is stored in the log, so it must be the same on every node, and must never
    /// change.
    /// </param>
    public static IServiceCollection AddDEngineStateMachine<[DynamicallyAccessedMembers(Constructors)] TStateMachine>(
        this IServiceCollection services, string name)
        where TStateMachine : class, IStateMachine
    {
        _ = MachineName.ToPrefix(name);
        services.AddSingleton(new MachineRegistration(name, typeof(TStateMachine)));
        services.TryAddTransient(provider => HostedReplicated<TStateMachine>.For(provider, null));
        return services.AddKeyedTransient(name, (provider, _) => HostedReplicated<TStateMachine>.For(provider, name));
    }

    /// <summary>
    /// Adds a replicated service to the node that <c>AddDEngine</c> registers. You can inject its <see cref="IServiceClient"/> with
    /// <c>[FromKeyedServices(name)]</c>, even before the node has started. See docs/guides/services.md.
    /// </summary>
    /// <typeparam name="TService">
    /// A <see cref="ReplicatedService{TState}"/>, or a <see cref="JsonStateMachine{TState, TCommand, TReply}"/> that stores events.
    /// </typeparam>
    /// <inheritdoc cref="AddDEngineStateMachine" path="/param"/>
    /// <returns>A builder for adding the service's event handlers and external call handlers.</returns>
    /// <exception cref="ArgumentException">The type is neither a replicated service nor a JSON state machine, or the name is invalid.</exception>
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
        services.TryAddTransient<IOptionsFactory<DEngineOptions>, NodeOptionsFactory>();
        services.TryAddSingleton<TemporaryNode>();
        services.TryAddSingleton<EngineHost>();
        services.TryAddSingleton<IEmbeddedNode>(provider => provider.GetRequiredService<EngineHost>());
        services.TryAddSingleton(provider => provider.GetRequiredService<EngineHost>().Begin());
        services.AddHostedService(provider => provider.GetRequiredService<EngineHost>());
        services.AddSingleton(provider => provider.GetRequiredService<EngineHost>().StartNow());
        services.AddTransient(HostedClient.For);
        return services;
    }
}
