using DEngine;
using DEngine.Extensions;
using DEngine.Extensions.Configuration;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;

namespace Microsoft.Extensions.DependencyInjection;

/// <summary>
/// Provides extension methods that add a configuration provider, which reads settings from DEngine and reloads them when they change. The key
/// <c>config/Shop/Banner</c> maps to the setting <c>Shop:Banner</c>.
/// </summary>
public static class DEngineConfigurationExtensions
{
    /// <summary>
    /// Adds a configuration provider that reads settings through the registered <see cref="IKeyValueClient"/>, and reloads them when they change. The settings
    /// are loaded at host startup: after an embedded node starts, and before hosted services and the web server start. The constructors of hosted services and
    /// <c>ValidateOnStart</c> run earlier, and do not see them.
    /// </summary>
    /// <param name="builder">The host application builder.</param>
    /// <param name="prefix">The key prefix for settings. A trailing slash is added if it is missing.</param>
    /// <param name="options">The options for the provider, or null to use the defaults.</param>
    public static IHostApplicationBuilder AddDEngineConfiguration(
        this IHostApplicationBuilder builder, string prefix = "config/", DEngineConfigurationOptions? options = null)
    {
        ArgumentNullException.ThrowIfNull(builder);
        string folder = KeyNames.Folder(prefix);
        DEngineConfigurationOptions given = options ?? new();
        var settings = new StoreSettings();
        builder.Configuration.Add(new Source(() => settings));

        // Hosted services start in registration order, so this one is inserted first. An embedded node starts in the phase before.
        builder.Services.Insert(0, ServiceDescriptor.Singleton<IHostedService>(provider =>
        {
            ILogger log = provider.GetRequiredService<ILogger<SettingsFollower>>();
            return new SettingsFollower(provider.GetStore(), folder, given with { OnError = given.OnError ?? Warn }, settings);

            void Warn(Exception error) =>
                log.LogWarning("The settings under {Prefix} in DEngine may be missing or out of date: {Reason}", folder, error.Message);
        }));
        return builder;
    }

    /// <summary>
    /// Adds a configuration provider that reads settings through an existing client, and reloads them when they change. The call that builds the configuration
    /// blocks until the settings are loaded. Disposing the configuration stops the reloading.
    /// </summary>
    /// <param name="builder">The configuration builder.</param>
    /// <param name="client">A client that is ready to use. The caller remains responsible for disposing it.</param>
    /// <param name="prefix">The key prefix for settings. A trailing slash is added if it is missing.</param>
    /// <param name="options">The options for the provider, or null to use the defaults.</param>
    public static IConfigurationBuilder AddDEngine(
        this IConfigurationBuilder builder, IKeyValueClient client, string prefix = "config/", DEngineConfigurationOptions? options = null)
    {
        ArgumentNullException.ThrowIfNull(builder);
        ArgumentNullException.ThrowIfNull(client);
        string folder = KeyNames.Folder(prefix);
        return builder.Add(new Source(() => new UnhostedSettings(client, folder, options ?? new())));
    }

    private sealed class Source(Func<IConfigurationProvider> build) : IConfigurationSource
    {
        public IConfigurationProvider Build(IConfigurationBuilder builder) => build();
    }
}
