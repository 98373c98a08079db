namespace DEngine.Configuration;

/// <summary>Options for the monitoring port and for logging slow and large requests (<c>[monitoring]</c>).</summary>
public sealed class MonitoringOptions
{
    /// <summary>Gets or sets whether metrics are served on a separate port, <see cref="PrometheusPort"/>. The default is false.</summary>
    public bool PrometheusEnabled { get; set; }

    /// <summary>
    /// Gets or sets the port on which metrics are served if <see cref="PrometheusEnabled"/> is true. The default is 8081, and the range is 1 to 65535.
    /// </summary>
    public int PrometheusPort { get; set; } = 8081;

    /// <summary>
    /// Gets or sets the duration at which a request is logged as slow, in milliseconds. The default is 1,000, and the range is 0 to 3,600,000. 0 disables the
    /// logging of slow requests.
    /// </summary>
    public int SlowRequestMs { get; set; } = 1000;

    /// <summary>
    /// Gets or sets the combined size of a request and its response at which the request is logged as large, in bytes. The default is 16 MiB. 0 disables the
    /// logging of large requests.
    /// </summary>
    public int LargeRequestBytes { get; set; } = 16 << 20;
}
