namespace DEngine;

/// <summary>
/// Settings for the Aspire client integration. They are read from the configuration section <c>Aspire:DEngine:Client</c>, and then from the subsection that is
/// named after the connection.
/// </summary>
public sealed class DEngineClientSettings
{
    /// <summary>
    /// Gets or sets the connection string, which contains the endpoints and client options. <c>ConnectionStrings:NAME</c>, which <c>WithReference</c> sets,
    /// overrides a value from the <c>Aspire:DEngine:Client</c> section.
    /// </summary>
    public string? ConnectionString { get; set; }

    /// <summary>Gets or sets whether the health check is disabled. The default is false.</summary>
    public bool DisableHealthChecks { get; set; }

    /// <summary>Gets or sets whether OpenTelemetry tracing is disabled for the client. The default is false.</summary>
    public bool DisableTracing { get; set; }

    /// <summary>Gets or sets whether OpenTelemetry metrics are disabled for the client. The default is false.</summary>
    public bool DisableMetrics { get; set; }
}
