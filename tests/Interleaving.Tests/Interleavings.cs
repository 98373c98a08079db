using Xunit.Abstractions;

namespace DEngine.Interleaving.Tests;

/// <summary>
/// Tries every order in which the steps of a few threads can follow one another. The threads run production's classes; one of them runs at a time, from one of
/// its steps to the next (<see cref="ExploredThreads"/>). Each order is a walk down a tree whose branches are the threads that can go on; the walks are made
/// from left to right until there is no other. A thread that waits does not go on by time alone, so a lost wake-up is an order in which all wait.
/// </summary>
internal static class Interleavings
{
    /// <summary>A trial with more orders proves nothing in the time that a test has: it needs fewer steps, or fewer preemptions.</summary>
    private const long TriedMax = 100_000;

    /// <summary>Tries all of them and says how many there were.</summary>
    /// <param name="output">Gets the number.</param>
    /// <param name="what">Of the trial, for people.</param>
    /// <param name="begin">Makes what the threads share, anew for each order; the same each time.</param>
    /// <param name="preemptionsMax">For long trials: only the orders in which at most so often a thread that could go on is stopped for another.</param>
    /// <exception cref="InterleavingException">An order with a wrong outcome: it names the steps.</exception>
    public static long TryAll(ITestOutputHelper output, string what, Func<Trial> begin, int preemptionsMax = int.MaxValue)
    {
        var path = new ChoicePath();
        using var threads = new ThreadSet(preemptionsMax);
        long tried = 0;
        do
        {
            if (++tried > TriedMax) throw new InterleavingException($"{what}: more than {TriedMax} interleavings");
            Trial trial = begin();
            try
            {
                threads.Run(trial.Threads, path);
                trial.Judge();
            }
            catch (Exception error)
            {
                throw new InterleavingException($"{what}, interleaving {tried}: {error.Message}\n{threads.Steps}", error);
            }
        }
        while (path.Next());
        output.WriteLine($"{what}: {tried} interleavings of {begin().Threads.Length} threads");
        return tried;
    }

    /// <summary>For a trial with a planted bug: some order must fail one of its assertions.</summary>
    public static void AssertFound(Action explore) => Assert.IsAssignableFrom<Xunit.Sdk.XunitException>(Assert.Throws<InterleavingException>(explore).InnerException);
}

/// <summary>What is tried in each order.</summary>
/// <param name="Threads">What each thread does.</param>
/// <param name="Judge">Looks at the outcome when all have ended; throws if it is wrong.</param>
internal sealed record Trial(Action[] Threads, Action Judge);

/// <summary>An order of steps that leads to a wrong outcome.</summary>
public sealed class InterleavingException(string message, Exception? inner = null) : Exception(message, inner);
