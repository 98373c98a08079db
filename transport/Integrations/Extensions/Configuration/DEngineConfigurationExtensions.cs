using DEngine;
using DEngine.Extensions;
using DEngine.Extensions.Configuration;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;

namespace Microsoft.Extensions.DependencyInjection;

/// <summary>Adds settings that follow the store. The key <c>config/Shop/Banner</c> is the setting <c>Shop:Banner</c>.</summary>
public static class DEngineConfigurationExtensions
{
    /// <summary>
    /// Adds the settings of the registered <see cref="IKeyValueClient"/>. They arrive when the host starts: after an embedded node, and before hosted services
    /// and the web server start. The constructors of hosted services and <c>ValidateOnStart</c> run earlier, and do not see them.
    /// </summary>
    /// <param name="builder">The application's.</param>
    /// <param name="prefix">Of the settings' keys. A missing last slash is added.</param>
    /// <param name="options">Null for the defaults.</param>
    public static IHostApplicationBuilder AddDEngineConfiguration(
        this IHostApplicationBuilder builder, string prefix = "config/", DEngineConfigurationOptions? options = null)
    {
        ArgumentNullException.ThrowIfNull(builder);
        string folder = KeyNames.Folder(prefix);
        DEngineConfigurationOptions given = options ?? new();
        var settings = new StoreSettings();
        builder.Configuration.Add(new Source(() => settings));

        // Hosted services start in this order. An embedded node starts in the phase before.
        builder.Services.Insert(0, ServiceDescriptor.Singleton<IHostedService>(provider =>
        {
            ILogger log = provider.GetRequiredService<ILogger<SettingsFollower>>();
            return new SettingsFollower(provider.GetStore(), folder, given with { OnError = given.OnError ?? Warn }, settings);

            void Warn(Exception error) => log.LogWarning("The settings under {Prefix} in DEngine may be missing or out of date: {Reason}", folder, error.Message);
        }));
        return builder;
    }

    /// <summary>Adds the settings of a client that works already. Building the configuration waits for them, and disposing of it ends the watch.</summary>
    /// <param name="builder">The application's.</param>
    /// <param name="client">Stays the caller's to dispose of.</param>
    /// <param name="prefix">Of the settings' keys. A missing last slash is added.</param>
    /// <param name="options">Null for the defaults.</param>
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
