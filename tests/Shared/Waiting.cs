using System.Diagnostics;
using System.Runtime.CompilerServices;

namespace DEngine.Tests.Shared;

/// <summary>How tests on real clocks wait for what happens by itself.</summary>
internal static class Waiting
{
    /// <summary>Far longer than anything takes, because tests share the machine. Only a failing test waits this long.</summary>
    public static readonly TimeSpan Limit = TimeSpan.FromSeconds(60);

    private static readonly TimeSpan PauseMin = TimeSpan.FromMilliseconds(5);

    /// <summary>Checks the condition until it is true.</summary>
    /// <param name="condition">An exception from it fails the test immediately.</param>
    /// <param name="evidence">Explains a failure, for example with a node's log.</param>
    /// <param name="limit">By default <see cref="Limit"/>.</param>
    /// <param name="text">The condition's source, which the compiler fills in.</param>
    /// <exception cref="TimeoutException">The condition is still false at the limit.</exception>
    public static async Task UntilAsync(
        Func<Task<bool>> condition, Func<string>? evidence = null, TimeSpan? limit = null, [CallerArgumentExpression(nameof(condition))] string text = "")
    {
        TimeSpan timeout = limit ?? Limit, pauseMax = timeout / 1000;
        long start = Stopwatch.GetTimestamp();
        while (!await condition())
        {
            TimeSpan waited = Stopwatch.GetElapsedTime(start);
            if (waited > timeout) throw new TimeoutException($"Still false after {waited.TotalSeconds:0} s: {text}\n{evidence?.Invoke()}");

            // The pause grows with the wait: a short wait ends promptly, and a long one leaves the CPU to the nodes.
            await Task.Delay(PauseMin + (waited / 10 < pauseMax ? waited / 10 : pauseMax));
        }
    }

    /// <summary>Checks a synchronous condition until it is true.</summary>
    public static Task UntilAsync(
        Func<bool> condition, Func<string>? evidence = null, TimeSpan? limit = null, [CallerArgumentExpression(nameof(condition))] string text = "") =>
        UntilAsync(() => Task.FromResult(condition()), evidence, limit, text);
}
