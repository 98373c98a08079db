using System.Runtime.CompilerServices;

namespace DEngine.Threads;

internal static class Timeouts
{
    private static readonly TimeSpan Century = TimeSpan.FromDays(36_500);

    /// <summary>Converts a user's timeout to a finite one, which can be added to any point in time.</summary>
    /// <exception cref="ArgumentOutOfRangeException">The timeout is neither greater than 0 nor infinite.</exception>
    public static TimeSpan Finite(TimeSpan timeout, [CallerArgumentExpression(nameof(timeout))] string name = "") =>
        timeout == Timeout.InfiniteTimeSpan || timeout > Century ? Century
        : timeout > TimeSpan.Zero ? timeout
        : throw new ArgumentOutOfRangeException(name, timeout, "The timeout must be greater than 0, or Timeout.InfiniteTimeSpan.");

    /// <summary>Rounds a time up to whole milliseconds, for a wait that must not end early. A wait of more than 24 days does end early.</summary>
    public static int Milliseconds(TimeSpan left) => (int)Math.Clamp(Math.Ceiling(left.TotalMilliseconds), 0, int.MaxValue);
}
