using DEngine;
using DEngine.DependencyInjection;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.Options;

namespace Microsoft.Extensions.DependencyInjection;

/// <summary>
/// Provides extension methods that register <see cref="IKeyValueClient"/> and <see cref="DEngineClient"/> for a remote cluster. The client connects when it is
/// first resolved, logs connection changes, and is disposed with the service provider.
/// </summary>
public static class DEngineClientServiceExtensions
{
    /// <summary>
    /// Registers <see cref="IKeyValueClient"/> and <see cref="DEngineClient"/> for a remote cluster, using the connection string
    /// <c>ConnectionStrings:dengine</c>.
    /// </summary>
    /// <inheritdoc cref="AddDEngineClient(IServiceCollection, IConfiguration)" path="/remarks"/>
    /// <example>
    /// <code>
    /// using DEngine;
    ///
    /// // In appsettings.json: "ConnectionStrings": { "dengine": "127.0.0.1:9081" }
    /// var builder = WebApplication.CreateBuilder(args);
    /// builder.Services.AddDEngineClient();
    ///
    /// var app = builder.Build();
    /// app.MapPost("/visit", async (IKeyValueClient store) =>
    ///     await store.UpdateJsonAsync&lt;int&gt;("visits", visits => visits + 1));
    /// await app.RunAsync();
    /// </code>
    /// </example>
    public static IServiceCollection AddDEngineClient(this IServiceCollection services) =>
        ClientRegistration.Add(services, key: null, provider => Named(provider, "dengine"));

    /// <summary>Registers <see cref="IKeyValueClient"/> and <see cref="DEngineClient"/> for a remote cluster, using a connection string.</summary>
    /// <param name="services">The service collection.</param>
    /// <param name="connectionString">The endpoints and client options, such as <c>a:9081,b:9081,requestTimeout=2000</c>.</param>
    /// <exception cref="ArgumentException">The connection string is invalid.</exception>
    public static IServiceCollection AddDEngineClient(this IServiceCollection services, string connectionString) =>
        services.AddDEngineClient(DEngineClientOptions.Parse(connectionString));

    /// <summary>Registers <see cref="IKeyValueClient"/> and <see cref="DEngineClient"/> for a remote cluster, using the specified options.</summary>
    public static IServiceCollection AddDEngineClient(this IServiceCollection services, DEngineClientOptions options)
    {
        ArgumentNullException.ThrowIfNull(options);
        return ClientRegistration.Add(services, key: null, _ => new ClientSource(_ => options));
    }

    /// <summary>Registers <see cref="IKeyValueClient"/> and <see cref="DEngineClient"/> for a remote cluster, using a configuration section.</summary>
    /// <param name="services">The service collection.</param>
    /// <param name="configuration">
    /// A section that contains either a connection string or the properties of <see cref="DEngineClientOptions"/>, such as
    /// <c>{ "Endpoints": ["a:9081"], "RequestTimeout": "2s" }</c>.
    /// </param>
    /// <remarks>
    /// Invalid configuration throws <see cref="OptionsValidationException"/> at startup. When the configuration is reloaded, the client applies a changed user
    /// or password immediately.
    /// </remarks>
    public static IServiceCollection AddDEngineClient(this IServiceCollection services, IConfiguration configuration)
    {
        ArgumentNullException.ThrowIfNull(configuration);
        return ClientRegistration.Add(services, key: null, _ => ClientSource.Of(configuration));
    }

    /// <summary>
    /// Registers <see cref="IKeyValueClient"/> and <see cref="DEngineClient"/> as keyed services for a remote cluster, using the connection string
    /// <c>ConnectionStrings:NAME</c>. Inject them with <c>[FromKeyedServices(name)]</c>.
    /// </summary>
    /// <inheritdoc cref="AddDEngineClient(IServiceCollection, IConfiguration)" path="/remarks"/>
    public static IServiceCollection AddKeyedDEngineClient(this IServiceCollection services, string name)
    {
        ArgumentException.ThrowIfNullOrEmpty(name);
        return ClientRegistration.Add(services, name, provider => Named(provider, name));
    }

    /// <summary>
    /// Registers <see cref="IKeyValueClient"/> and <see cref="DEngineClient"/> as keyed services for a remote cluster, using a connection string. Inject them
    /// with <c>[FromKeyedServices(name)]</c>.
    /// </summary>
    /// <exception cref="ArgumentException">The connection string is invalid.</exception>
    public static IServiceCollection AddKeyedDEngineClient(this IServiceCollection services, string name, string connectionString) =>
        services.AddKeyedDEngineClient(name, DEngineClientOptions.Parse(connectionString));

    /// <summary>
    /// Registers <see cref="IKeyValueClient"/> and <see cref="DEngineClient"/> as keyed services for a remote cluster, using the specified options. Inject them
    /// with <c>[FromKeyedServices(name)]</c>.
    /// </summary>
    public static IServiceCollection AddKeyedDEngineClient(this IServiceCollection services, string name, DEngineClientOptions options)
    {
        ArgumentException.ThrowIfNullOrEmpty(name);
        ArgumentNullException.ThrowIfNull(options);
        return ClientRegistration.Add(services, name, _ => new ClientSource(_ => options));
    }

    /// <summary>
    /// Registers <see cref="IKeyValueClient"/> and <see cref="DEngineClient"/> as keyed services for a remote cluster, using a configuration section that
    /// contains a connection string or client options. Inject them with <c>[FromKeyedServices(name)]</c>.
    /// </summary>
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
