namespace DEngine;

/// <summary>How settings from the store meet a cluster that does not answer.</summary>
public sealed record DEngineConfigurationOptions
{
    /// <summary>How long the first read may take: above zero and up to a day, or infinite. The default of a minute lets embedded nodes find each other.</summary>
    public TimeSpan StartTimeout
    {
        get;
        init => field = value == Timeout.InfiniteTimeSpan || (value > TimeSpan.Zero && value <= TimeSpan.FromDays(1))
            ? value
            : throw new ArgumentOutOfRangeException(nameof(StartTimeout), value, "It must be above zero and at most a day, or Timeout.InfiniteTimeSpan.");
    } = TimeSpan.FromMinutes(1);

    /// <summary>If the first read fails, the application starts without the settings, and gets them later. By default its start fails.</summary>
    public bool Optional { get; init; }

    /// <summary>Is told once of each outage, and of each listener that throws at a reload. It must not throw. Null: a host logs a warning.</summary>
    public Action<Exception>? OnError { get; init; }
}
