namespace DEngine;

/// <summary>For all services of <c>AddLeaderHostedService</c>. Set it with <c>services.Configure&lt;LeaderServiceOptions&gt;(…)</c>.</summary>
public sealed class LeaderServiceOptions
{
    /// <summary>
    /// How long a service may take to end after its token is cancelled. An orderly hand-over waits so long; after that the service counts as hung. Above 0, a
    /// day at most; default 5 s.
    /// </summary>
    /// <exception cref="ArgumentOutOfRangeException">It is not in that range.</exception>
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
    /// Without an embedded node: each service has an election under this prefix, named after its class. Instances with the same prefix take turns. Null:
    /// "leaders/" and the host's application name.
    /// </summary>
    public string? ElectionPrefix { get; set; }

    /// <summary>Without an embedded node: how long an instance that has died keeps a service from starting elsewhere. 100 ms and up; default 10 s.</summary>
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
