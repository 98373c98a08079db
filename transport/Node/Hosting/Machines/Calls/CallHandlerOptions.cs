using DEngine.Core.StateMachine.Services;

namespace DEngine;

/// <summary>How the leader makes the calls of one type. Nothing of it is in the log, so a release may change it. See docs/guides/calls.md.</summary>
public sealed record CallHandlerOptions
{
    internal const int DefaultConcurrency = 16;

    private const int ConcurrencyMax = 10_000;

    /// <summary>So many attempts may be under way at once. 1 to 10,000; default 16.</summary>
    /// <exception cref="ArgumentOutOfRangeException">It is not in that range.</exception>
    public int Concurrency
    {
        get;
        init => field = value is >= 1 and <= ConcurrencyMax ? value
            : throw new ArgumentOutOfRangeException(nameof(Concurrency), value, $"A handler makes 1 to {ConcurrencyMax} calls at once.");
    } = DefaultConcurrency;

    /// <summary>The pause after a call's first failure. Each further pause is twice as long. Above 0, a day at most; default 0.1 s.</summary>
    /// <exception cref="ArgumentOutOfRangeException">It is not in that range.</exception>
    public TimeSpan PauseMin { get; init => field = Checked(value, nameof(PauseMin)); } = RetryPauses.Default.Min;

    /// <summary>Pauses grow no further than this, or than <see cref="PauseMin"/> if that is longer. Above 0, a day at most; default 30 s.</summary>
    /// <exception cref="ArgumentOutOfRangeException">It is not in that range.</exception>
    public TimeSpan PauseMax { get; init => field = Checked(value, nameof(PauseMax)); } = RetryPauses.Default.Max;

    /// <summary>After so long an attempt is cancelled, and made again later. Above 0 and a day at most, or <see cref="Timeout.InfiniteTimeSpan"/>; default 1 minute.</summary>
    /// <exception cref="ArgumentOutOfRangeException">It is not in that range.</exception>
    public TimeSpan AttemptTimeout { get; init => field = value == Timeout.InfiniteTimeSpan ? value : Checked(value, nameof(AttemptTimeout)); } = TimeSpan.FromMinutes(1);

    internal RetryPauses Pauses => new(PauseMin, PauseMax > PauseMin ? PauseMax : PauseMin);

    private static TimeSpan Checked(TimeSpan time, string name) =>
        time > TimeSpan.Zero && time <= TimeSpan.FromDays(1) ? time : throw new ArgumentOutOfRangeException(name, time, "It must be above 0, and a day at most.");
}
