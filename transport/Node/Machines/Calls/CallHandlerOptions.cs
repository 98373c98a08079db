using DEngine.Core.StateMachine.Services;

namespace DEngine;

/// <summary>
/// Configures how the leader makes one type of external call (a service's request to another system). These options are not stored in the log, so they can
/// change between releases of your application. See docs/guides/calls.md.
/// </summary>
public sealed record CallHandlerOptions
{
    internal const int DefaultConcurrency = 16;

    private const int ConcurrencyMax = 10_000;

    /// <summary>Gets the maximum number of concurrent attempts, from 1 to 10,000. The default is 16.</summary>
    /// <exception cref="ArgumentOutOfRangeException">The value is less than 1 or greater than 10,000.</exception>
    public int Concurrency
    {
        get;
        init => field = value is >= 1 and <= ConcurrencyMax ? value
            : throw new ArgumentOutOfRangeException(nameof(Concurrency), value, $"The concurrency of a call handler must be between 1 and {ConcurrencyMax}.");
    } = DefaultConcurrency;

    /// <summary>
    /// Gets the delay before the first retry of a failed call; each further delay is twice as long. It must be greater than zero and at most one day. The
    /// default is 100 ms.
    /// </summary>
    /// <exception cref="ArgumentOutOfRangeException">The value is zero, negative or greater than one day.</exception>
    public TimeSpan PauseMin { get; init => field = Checked(value, nameof(PauseMin)); } = RetryBackoff.Default.Min;

    /// <summary>
    /// Gets the maximum delay between retries; if <see cref="PauseMin"/> is longer, that is used instead. It must be greater than zero and at most one day. The
    /// default is 30 seconds.
    /// </summary>
    /// <exception cref="ArgumentOutOfRangeException">The value is zero, negative or greater than one day.</exception>
    public TimeSpan PauseMax { get; init => field = Checked(value, nameof(PauseMax)); } = RetryBackoff.Default.Max;

    /// <summary>
    /// Gets the time after which an attempt is canceled, to be retried later. It must be greater than zero and at most one day, or
    /// <see cref="Timeout.InfiniteTimeSpan"/>. The default is 1 minute. A canceled attempt counts toward <see cref="Concurrency"/> until it returns.
    /// </summary>
    /// <exception cref="ArgumentOutOfRangeException">The value is not infinite, and is zero, negative or greater than one day.</exception>
    public TimeSpan AttemptTimeout { get; init => field = value == Timeout.InfiniteTimeSpan ? value : Checked(value, nameof(AttemptTimeout)); } =
        TimeSpan.FromMinutes(1);

    internal RetryBackoff Pauses => new(PauseMin, PauseMax > PauseMin ? PauseMax : PauseMin);

    private static TimeSpan Checked(TimeSpan time, string name) =>
        time > TimeSpan.Zero && time <= TimeSpan.FromDays(1) ? time
            : throw new ArgumentOutOfRangeException(name, time, "The value must be greater than zero and at most one day.");
}
