using Xunit.Abstractions;

namespace DEngine.Interleaving.Tests;

/// <summary>
/// Tries every interleaving of a few threads. The threads run production classes, one thread at a time, from one scheduling point (a step) to the
/// next (<see cref="ExploredThreads"/>). Each interleaving is a path through a tree whose branches are the runnable threads, and the paths are
/// searched depth first. A wait never times out, so a lost wake-up shows up as a deadlock.
/// </summary>
internal static class Interleavings
{
    /// <summary>A trial with more interleavings cannot finish in the time that a test has. It needs fewer steps or fewer preemptions.</summary>
    private const long TriedMax = 100_000;

    /// <summary>Tries all interleavings and returns their number.</summary>
    /// <param name="output">Receives the number of interleavings.</param>
    /// <param name="what">A description of the trial, for messages.</param>
    /// <param name="begin">Creates the threads and their shared state for each interleaving. It must be deterministic.</param>
    /// <param name="preemptionsMax">Limits a long trial to the interleavings with at most this many preemptions of a runnable thread.</param>
    /// <exception cref="InterleavingException">An interleaving has a wrong outcome. The message lists its steps.</exception>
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
                trial.Check();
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

    /// <summary>Asserts that some interleaving of a trial with a planted bug fails one of the trial's assertions.</summary>
    public static void AssertFound(Action explore) =>
        Assert.IsAssignableFrom<Xunit.Sdk.XunitException>(Assert.Throws<InterleavingException>(explore).InnerException);
}

/// <summary>The code that runs in each interleaving.</summary>
/// <param name="Threads">What each thread does.</param>
/// <param name="Check">Checks the outcome after all threads have ended, and throws if it is wrong.</param>
internal sealed record Trial(Action[] Threads, Action Check);

/// <summary>Reports an interleaving that leads to a wrong outcome.</summary>
public sealed class InterleavingException(string message, Exception? inner = null) : Exception(message, inner);
