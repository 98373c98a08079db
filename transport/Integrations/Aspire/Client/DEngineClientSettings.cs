namespace DEngine;

/// <summary>How Aspire's client is set up. It is read from the section <c>Aspire:DEngine:Client</c>, and then from the one below it with the connection's name.</summary>
public sealed class DEngineClientSettings
{
    /// <summary>Endpoints and options. The setting <c>ConnectionStrings:NAME</c>, which <c>WithReference</c> gives, takes its place.</summary>
    public string? ConnectionString { get; set; }

    /// <summary>Adds no health check.</summary>
    public bool DisableHealthChecks { get; set; }

    /// <summary>Does not give OpenTelemetry the client's spans.</summary>
    public bool DisableTracing { get; set; }

    /// <summary>Does not give OpenTelemetry the client's metrics.</summary>
    public bool DisableMetrics { get; set; }
}
