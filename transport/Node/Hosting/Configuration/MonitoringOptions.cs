namespace DEngine.Configuration;

/// <summary>Where the node can be watched (<c>[monitoring]</c>).</summary>
public sealed class MonitoringOptions
{
    /// <summary>Whether metrics are served on a port of their own. Default false.</summary>
    public bool PrometheusEnabled { get; set; }

    /// <summary>That port. Default 8081, range 1 to 65535.</summary>
    public int PrometheusPort { get; set; } = 8081;

    /// <summary>A request that takes so long is logged. Default 1000 ms; 0: none is.</summary>
    public int SlowRequestMs { get; set; } = 1000;

    /// <summary>A request that has so many bytes, with its answer, is logged. Default 16 MiB; 0: none is.</summary>
    public int LargeRequestBytes { get; set; } = 16 << 20;
}
