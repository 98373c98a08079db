namespace DEngine;

/// <summary>
/// Options for all services that are registered with <c>AddLeaderHostedService</c>. Set them with <c>services.Configure&lt;LeaderServiceOptions&gt;(…)</c>.
/// </summary>
public sealed class LeaderServiceOptions
{
    /// <summary>
    /// Gets or sets how long a leader-only hosted service may take to stop after its stopping token is canceled. A graceful handover of leadership waits up to
    /// this long, after which the service is considered hung. The default is 5 seconds.
    /// </summary>
    /// <exception cref="ArgumentOutOfRangeException">The value is zero or negative, or is more than one day.</exception>
    public TimeSpan StopTimeout
    {
        get;
        set
        {
            ArgumentOutOfRangeException.ThrowIfLessThanOrEqual(value, TimeSpan.Zero, nameof(StopTimeout));
            ArgumentOutOfRangeException.ThrowIfGreaterThan(value, TimeSpan.FromDays(1), nameof(StopTimeout));
            field = value;
        }
    } = TimeSpan.FromSeconds(5);

    /// <summary>
    /// Gets or sets the key prefix for leader elections. It is used only if the application has no embedded node. Each leader-only hosted service has its own
    /// election under this prefix, named after the service's class. Application instances that use the same prefix compete in the same elections. If null, the
    /// prefix is <c>leaders/</c> followed by the host's application name.
    /// </summary>
    public string? ElectionPrefix { get; set; }

    /// <summary>
    /// Gets or sets the TTL of the election lease, which is how long a crashed instance prevents a service from starting on another instance. It is used only
    /// if the application has no embedded node. The minimum is 100 ms, and the default is 10 seconds.
    /// </summary>
    public TimeSpan TimeToLive
    {
        get;
        set
        {
            ArgumentOutOfRangeException.ThrowIfLessThan(value, TimeSpan.FromMilliseconds(100), nameof(TimeToLive));
            field = value;
        }
    } = TimeSpan.FromSeconds(10);
}
