namespace DEngine.Simulation.CommandLine;

/// <summary>Runs seeds in parallel on several threads.</summary>
internal static class SeedLoop
{
    /// <param name="range">The seeds to run.</param>
    /// <param name="jobs">The number of threads.</param>
    /// <param name="isEnough">Returns true to stop early. It is called before each seed, on any worker thread.</param>
    /// <param name="run">Runs one seed. It is called concurrently on the worker threads.</param>
    /// <param name="onProgress">Called on the calling thread several times a second, and once at the end.</param>
    public static void Run(SeedRange range, int jobs, Func<bool> isEnough, Action<ulong> run, Action onProgress)
    {
        long next = 0;
        var threads = new Thread[jobs];
        for (int i = 0; i < jobs; i++)
        {
            threads[i] = new Thread(() =>
            {
                while (!isEnough())
                {
                    ulong offset = (ulong)Interlocked.Increment(ref next) - 1;
                    if (offset >= range.Count) return;
                    run(range.First + offset);
                }
            });
            threads[i].Start();
        }

        foreach (Thread thread in threads)
        {
            while (!thread.Join(TimeSpan.FromMilliseconds(200))) onProgress();
        }

        onProgress();
    }
}
