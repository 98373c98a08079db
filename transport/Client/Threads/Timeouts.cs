using System.Runtime.CompilerServices;

namespace DEngine.Threads;

internal static class Timeouts
{
    private static readonly TimeSpan Century = TimeSpan.FromDays(36_500);

    /// <summary>A timeout of the user's as one that can be added to any instant.</summary>
    /// <exception cref="ArgumentOutOfRangeException">It is neither above 0 nor infinite.</exception>
    public static TimeSpan Finite(TimeSpan timeout, [CallerArgumentExpression(nameof(timeout))] string name = "") =>
        timeout == Timeout.InfiniteTimeSpan || timeout > Century ? Century
        : timeout > TimeSpan.Zero ? timeout
        : throw new ArgumentOutOfRangeException(name, timeout, "The timeout must be greater than 0, or Timeout.InfiniteTimeSpan.");

    /// <summary>For a wait that must not end early. One of more than 24 days does.</summary>
    public static int Milliseconds(TimeSpan left) => (int)Math.Clamp(Math.Ceiling(left.TotalMilliseconds), 0, int.MaxValue);
}
