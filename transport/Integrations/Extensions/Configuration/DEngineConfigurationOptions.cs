namespace DEngine;

/// <summary>Options that control how the DEngine configuration provider behaves when the cluster is unavailable.</summary>
public sealed record DEngineConfigurationOptions
{
    /// <summary>
    /// Gets the timeout for the initial load, which must be positive and at most one day, or <c>Timeout.InfiniteTimeSpan</c>. The default is one minute, which
    /// gives embedded nodes time to form a cluster.
    /// </summary>
    /// <remarks>
    /// If the cluster rejects the request, startup fails immediately. If the wait is interrupted with Ctrl+C, the host's <c>Run</c> method throws
    /// <see cref="OperationCanceledException"/>.
    /// </remarks>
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
    /// Gets a callback that is invoked within about 10 seconds when the settings stop being updated, and whenever a change listener throws during a reload.
    /// During one outage, it is invoked again only if the type of the error changes. It must not throw. If null, <c>AddDEngineConfiguration</c> logs a warning
    /// instead.
    /// </summary>
    public Action<Exception>? OnError { get; init; }
}
