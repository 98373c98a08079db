using DEngine;
using DEngine.DependencyInjection;
using DEngine.Tracing;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;

namespace Microsoft.Extensions.Hosting;

/// <summary>Adds the client of a DEngine resource, with a health check, logs, traces and metrics.</summary>
public static class AspireDEngineExtensions
{
    private const string SectionName = "Aspire:DEngine:Client";

    /// <summary>Adds the application's <see cref="IKeyValueClient"/> and <see cref="DEngineClient"/>.</summary>
    /// <param name="builder">The application's.</param>
    /// <param name="connectionName">Of the resource in the app host, and so of the setting under <c>ConnectionStrings</c>.</param>
    /// <param name="configureSettings">Changes the settings after they have been read from the configuration.</param>
    /// <param name="configureOptions">Changes the client's options, as in <c>options => options with { RequestTimeout = … }</c>.</param>
    public static void AddDEngineClient(
        this IHostApplicationBuilder builder, string connectionName, Action<DEngineClientSettings>? configureSettings = null,
        Func<DEngineClientOptions, DEngineClientOptions>? configureOptions = null) => Add(builder, connectionName, isKeyed: false, configureSettings, configureOptions);

    /// <summary>Adds a client for <c>[FromKeyedServices(name)]</c>.</summary>
    /// <param name="builder">The application's.</param>
    /// <param name="name">Of the resource in the app host, of the setting under <c>ConnectionStrings</c>, and the key of the service.</param>
    /// <param name="configureSettings">Changes the settings after they have been read from the configuration.</param>
    /// <param name="configureOptions">Changes the client's options.</param>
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

        DEngineClientOptions ReadOptions()
        {
            string place = $"ConnectionStrings:{name}";
            ConnectionString read = new();
            foreach (IConfigurationSection section in sections) ClientSource.AddSection(read, section.GetSection("Options"));
            read.Add(ReadSettings().ConnectionString ?? "", place);
            DEngineClientOptions options = ClientSource.Finish(read, place);
            return configureOptions?.Invoke(options) ?? options;
        }
    }
}
