using DEngine;
using DEngine.DependencyInjection;
using DEngine.Tracing;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;

namespace Microsoft.Extensions.Hosting;

/// <summary>Provides extension methods that register a client for a DEngine resource, with a health check, logging, tracing and metrics.</summary>
public static class AspireDEngineExtensions
{
    private const string SectionName = "Aspire:DEngine:Client";

    /// <summary>
    /// Registers <see cref="IKeyValueClient"/> and <see cref="DEngineClient"/> for a DEngine resource, with a health check, logging, tracing and metrics.
    /// </summary>
    /// <param name="builder">The host application builder.</param>
    /// <param name="connectionName">The name of the resource in the app host, which is also its name under <c>ConnectionStrings</c>.</param>
    /// <param name="configureSettings">An optional callback that modifies the settings after they are read from configuration.</param>
    /// <param name="configureOptions">
    /// An optional callback that returns modified client options, such as <c>options => options with { RequestTimeout = … }</c>.
    /// </param>
    public static void AddDEngineClient(
        this IHostApplicationBuilder builder, string connectionName, Action<DEngineClientSettings>? configureSettings = null,
        Func<DEngineClientOptions, DEngineClientOptions>? configureOptions = null) =>
            Add(builder, connectionName, isKeyed: false, configureSettings, configureOptions);

    /// <summary>
    /// Registers <see cref="IKeyValueClient"/> and <see cref="DEngineClient"/> as keyed services for a DEngine resource, with a health check, logging, tracing
    /// and metrics. Inject them with <c>[FromKeyedServices(name)]</c>.
    /// </summary>
    /// <param name="builder">The host application builder.</param>
    /// <param name="name">The service key. It is also the name of the resource in the app host, and its name under <c>ConnectionStrings</c>.</param>
    /// <param name="configureSettings">An optional callback that modifies the settings after they are read from configuration.</param>
    /// <param name="configureOptions">
    /// An optional callback that returns modified client options, such as <c>options => options with { RequestTimeout = … }</c>.
    /// </param>
    public static void AddKeyedDEngineClient(
        this IHostApplicationBuilder builder, string name, Action<DEngineClientSettings>? configureSettings = null,
        Func<DEngineClientOptions, DEngineClientOptions>? configureOptions = null) => Add(builder, name, isKeyed: true, configureSettings, configureOptions);

    private static void Add(
        IHostApplicationBuilder builder, string name, bool isKeyed, Action<DEngineClientSettings>? configureSettings,
        Func<DEngineClientOptions, DEngineClientOptions>? configureOptions)
    {
        ArgumentNullException.ThrowIfNull(builder);
        ArgumentException.ThrowIfNullOrEmpty(name);
        IConfiguration configuration = builder.Configuration;
        IConfigurationSection[] sections = [configuration.GetSection(SectionName), configuration.GetSection($"{SectionName}:{name}")];
        DEngineClientSettings settings = ReadSettings();
        ClientRegistration.Add(builder.Services, isKeyed ? name : null, _ => new ClientSource(ReadOptions, configuration));
        if (!settings.DisableHealthChecks)
            _ = isKeyed ? builder.Services.AddHealthChecks().AddKeyedDEngineHealthCheck(name) : builder.Services.AddHealthChecks().AddDEngineHealthCheck();
        if (!settings.DisableTracing) builder.Services.AddOpenTelemetry().WithTracing(static tracing => tracing.AddSource(EngineActivities.SourceName));
        if (!settings.DisableMetrics) builder.Services.AddOpenTelemetry().WithMetrics(static metrics => metrics.AddMeter(ClientMetrics.MeterName));

        DEngineClientSettings ReadSettings()
        {
            var read = new DEngineClientSettings();
            foreach (IConfigurationSection section in sections) section.Bind(read);
            read.ConnectionString = configuration.GetConnectionString(name) ?? read.ConnectionString;
            configureSettings?.Invoke(read);
            return read;
        }

        DEngineClientOptions ReadOptions(ILogger log)
        {
            string place = $"ConnectionStrings:{name}", text = ReadSettings().ConnectionString ?? "";
            ClientSettingsReader reader = new(configuration);
            foreach (IConfigurationSection section in sections) reader.AddSection(section.GetSection("Options"));
            IConfigurationSection? origin = sections.Select(static section => section.GetSection(nameof(DEngineClientSettings.ConnectionString)))
                .Append(configuration.GetSection(place)).LastOrDefault(setting => setting.Value == text);
            reader.AddConnectionString(text, place, origin);
            DEngineClientOptions options = reader.Finish(place, log);
            return configureOptions?.Invoke(options) ?? options;
        }
    }
}
