namespace DEngine.Core.StateMachine.Services;

/// <summary>The pauses between a handler's attempts at one event or call. Each is twice the one before.</summary>
internal readonly record struct RetryPauses(TimeSpan Min, TimeSpan Max)
{
    /// <summary>So many failures in a row are reported as stuck. Fewer are usual when another system restarts.</summary>
    public const int StuckFailures = 5;

    public static RetryPauses Default { get; } = new(TimeSpan.FromMilliseconds(100), TimeSpan.FromSeconds(30));

    /// <param name="failures">From 1.</param>
    public TimeSpan After(int failures) => TimeSpan.FromTicks((long)Math.Min(Math.ScaleB(Min.Ticks, failures - 1), Max.Ticks));
}
