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
}
