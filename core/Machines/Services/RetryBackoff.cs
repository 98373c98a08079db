namespace DEngine.Core.StateMachine.Services;

/// <summary>The backoff between a handler's attempts at one event or call. Each pause is twice as long as the previous one, up to the maximum.</summary>
internal readonly record struct RetryBackoff(TimeSpan Min, TimeSpan Max)
{
    /// <summary>The number of consecutive failures at which a handler is reported as stuck. Fewer failures are normal when another system restarts.</summary>
    public const int StuckFailures = 5;

    public static RetryBackoff Default { get; } = new(TimeSpan.FromMilliseconds(100), TimeSpan.FromSeconds(30));

    /// <param name="failures">The number of consecutive failures, starting at 1.</param>
    public TimeSpan After(int failures) => TimeSpan.FromTicks((long)Math.Min(Math.ScaleB(Min.Ticks, failures - 1), Max.Ticks));
}
