using DEngine;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.Options;

namespace Microsoft.Extensions.DependencyInjection;

public static partial class DEngineServiceCollectionExtensions
{
    /// <summary>
    /// Adds a client of a cluster that runs elsewhere: <see cref="IKeyValueClient"/> and <see cref="DEngineClient"/> can be injected. The application has one
    /// client, which connects when it is first asked for and is disposed of with the services.
    /// </summary>
    /// <param name="services">The application's.</param>
    /// <param name="connectionString">Endpoints and options, such as <c>a:9081,b:9081,requestTimeout=2000</c>.</param>
    /// <exception cref="ArgumentException">The connection string has mistakes.</exception>
    public static IServiceCollection AddDEngineClient(this IServiceCollection services, string connectionString) =>
        services.AddDEngineClient(ConnectionString.Parse(connectionString));

    /// <summary>The same as <see cref="AddDEngineClient(IServiceCollection, string)"/>, with options filled by hand.</summary>
    public static IServiceCollection AddDEngineClient(this IServiceCollection services, DEngineClientOptions options)
    {
        ArgumentNullException.ThrowIfNull(services);
        ArgumentNullException.ThrowIfNull(options);
        return AddClient(services, _ => options);
    }

    /// <summary>The same as <see cref="AddDEngineClient(IServiceCollection, string)"/>, from the application's configuration.</summary>
    /// <param name="services">The application's.</param>
    /// <param name="configuration">
    /// A connection string, or a section with the properties of <see cref="DEngineClientOptions"/>: <c>{ "Endpoints": ["a:9081"], "RequestTimeout": "2s" }</c>.
    /// Mistakes end the application's start with an <see cref="OptionsValidationException"/>.
    /// </param>
    public static IServiceCollection AddDEngineClient(this IServiceCollection services, IConfiguration configuration)
    {
        ArgumentNullException.ThrowIfNull(services);
        ArgumentNullException.ThrowIfNull(configuration);
        services.AddOptions<ConfiguredClient>().Configure(client => client.Options = ReadClientOptions(configuration)).ValidateOnStart();
        return AddClient(services, provider => provider.GetRequiredService<IOptions<ConfiguredClient>>().Value.Options!);
    }

    private static IServiceCollection AddClient(IServiceCollection services, Func<IServiceProvider, DEngineClientOptions> options) => services
        .AddSingleton(provider => new DEngineClient(options(provider)))
        .AddSingleton<IKeyValueClient>(provider => provider.GetRequiredService<DEngineClient>());

    private static DEngineClientOptions ReadClientOptions(IConfiguration configuration)
    {
        ConnectionString read = new();
        var section = configuration as IConfigurationSection;
        if (section?.Value is { } whole) read.Add(whole, section.Path);
        foreach (IConfigurationSection child in configuration.GetChildren())
        {
            if (!child.Key.Equals(nameof(DEngineClientOptions.Endpoints), StringComparison.OrdinalIgnoreCase))
            {
                if (child.Exists()) read.Set(child.Key, child.Value ?? "", child.Path);
                continue;
            }

            // One text, as a variable gives it, replaces the list of a file.
            foreach (IConfigurationSection endpoint in string.IsNullOrEmpty(child.Value) ? child.GetChildren() : [child])
                read.Add(endpoint.Value ?? "", endpoint.Path);
        }

        return read.TryFinish(section?.Path ?? "configuration", out DEngineClientOptions? options, out IReadOnlyList<string> mistakes)
            ? options
            : throw new OptionsValidationException(Options.Options.DefaultName, typeof(DEngineClientOptions), mistakes);
    }

    /// <summary>The options framework cannot fill <see cref="DEngineClientOptions"/> itself, which is immutable.</summary>
    private sealed class ConfiguredClient
    {
        public DEngineClientOptions? Options { get; set; }
    }
}
