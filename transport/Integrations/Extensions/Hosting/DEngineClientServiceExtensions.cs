using DEngine;
using DEngine.DependencyInjection;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.Options;

namespace Microsoft.Extensions.DependencyInjection;

/// <summary>
/// Adds the client of a cluster that runs elsewhere: <see cref="IKeyValueClient"/> and <see cref="DEngineClient"/> can be injected. It connects when it is first
/// asked for, logs what happens to its connection, and is disposed of with the services.
/// </summary>
public static class DEngineClientServiceExtensions
{
    /// <summary>Adds the application's client, from the setting <c>ConnectionStrings:dengine</c>.</summary>
    /// <inheritdoc cref="AddDEngineClient(IServiceCollection, IConfiguration)" path="/remarks"/>
    public static IServiceCollection AddDEngineClient(this IServiceCollection services) => ClientRegistration.Add(services, key: null, provider => Named(provider, "dengine"));

    /// <summary>Adds the application's client.</summary>
    /// <param name="services">The application's.</param>
    /// <param name="connectionString">Endpoints and options, such as <c>a:9081,b:9081,requestTimeout=2000</c>.</param>
    /// <exception cref="ArgumentException">The connection string has mistakes.</exception>
    public static IServiceCollection AddDEngineClient(this IServiceCollection services, string connectionString) =>
        services.AddDEngineClient(DEngineClientOptions.Parse(connectionString));

    /// <summary>Adds the application's client, with options filled by hand.</summary>
    public static IServiceCollection AddDEngineClient(this IServiceCollection services, DEngineClientOptions options)
    {
        ArgumentNullException.ThrowIfNull(options);
        return ClientRegistration.Add(services, key: null, _ => new ClientSource(() => options));
    }

    /// <summary>Adds the application's client, from its configuration.</summary>
    /// <param name="services">The application's.</param>
    /// <param name="configuration">
    /// A connection string, or a section with the properties of <see cref="DEngineClientOptions"/>: <c>{ "Endpoints": ["a:9081"], "RequestTimeout": "2s" }</c>.
    /// </param>
    /// <remarks>
    /// Mistakes end the application's start with an <see cref="OptionsValidationException"/>. When the configuration is reloaded, the client takes a changed user or
    /// password at once.
    /// </remarks>
    public static IServiceCollection AddDEngineClient(this IServiceCollection services, IConfiguration configuration)
    {
        ArgumentNullException.ThrowIfNull(configuration);
        return ClientRegistration.Add(services, key: null, _ => ClientSource.Of(configuration));
    }

    /// <summary>Adds a client for <c>[FromKeyedServices(name)]</c>, from the setting <c>ConnectionStrings:NAME</c>.</summary>
    /// <inheritdoc cref="AddDEngineClient(IServiceCollection, IConfiguration)" path="/remarks"/>
    public static IServiceCollection AddKeyedDEngineClient(this IServiceCollection services, string name)
    {
        ArgumentException.ThrowIfNullOrEmpty(name);
        return ClientRegistration.Add(services, name, provider => Named(provider, name));
    }

    /// <summary>Adds a client for <c>[FromKeyedServices(name)]</c>, with a connection string.</summary>
    /// <exception cref="ArgumentException">The connection string has mistakes.</exception>
    public static IServiceCollection AddKeyedDEngineClient(this IServiceCollection services, string name, string connectionString) =>
        services.AddKeyedDEngineClient(name, DEngineClientOptions.Parse(connectionString));

    /// <summary>Adds a client for <c>[FromKeyedServices(name)]</c>, with options filled by hand.</summary>
    public static IServiceCollection AddKeyedDEngineClient(this IServiceCollection services, string name, DEngineClientOptions options)
    {
        ArgumentException.ThrowIfNullOrEmpty(name);
        ArgumentNullException.ThrowIfNull(options);
        return ClientRegistration.Add(services, name, _ => new ClientSource(() => options));
    }

    /// <summary>Adds a client for <c>[FromKeyedServices(name)]</c>, from a connection string or a section of the configuration.</summary>
    /// <inheritdoc cref="AddDEngineClient(IServiceCollection, IConfiguration)" path="/remarks"/>
    public static IServiceCollection AddKeyedDEngineClient(this IServiceCollection services, string name, IConfiguration configuration)
    {
        ArgumentException.ThrowIfNullOrEmpty(name);
        ArgumentNullException.ThrowIfNull(configuration);
        return ClientRegistration.Add(services, name, _ => ClientSource.Of(configuration));
    }

    private static ClientSource Named(IServiceProvider provider, string name) =>
        ClientSource.Of(provider.GetRequiredService<IConfiguration>().GetSection($"ConnectionStrings:{name}"));
}
