namespace DEngine;

/// <summary>Options that control how the DEngine configuration provider behaves when the cluster is unavailable.</summary>
public sealed record DEngineConfigurationOptions
{
    /// <summary>
    /// Gets the timeout for the initial load, which must be positive and at most one day, or <c>Timeout.InfiniteTimeSpan</c>. The default is one minute, which
    /// gives embedded nodes time to form a cluster.
    /// </summary>
    public TimeSpan StartTimeout
    {
        get;
        init => field = value == Timeout.InfiniteTimeSpan || (value > TimeSpan.Zero && value <= TimeSpan.FromDays(1))
            ? value
            : throw new ArgumentOutOfRangeException(nameof(StartTimeout), value,
                "The timeout must be positive and at most one day, or Timeout.InfiniteTimeSpan.");
    } = TimeSpan.FromMinutes(1);

    /// <summary>
    /// Gets whether the application still starts if the initial load of the settings from DEngine fails. The settings are then loaded later. The default is
    /// false, which makes startup fail.
    /// </summary>
    public bool Optional { get; init; }

    /// <summary>
    /// Gets a callback that is invoked once for each outage, and whenever a change listener throws during a reload. It must not throw. If null,
    /// <c>AddDEngineConfiguration</c> logs a warning instead.
    /// </summary>
    public Action<Exception>? OnError { get; init; }
}
