namespace DEngine.Simulation.CommandLine;

/// <summary>Limits the wait for code that may never return, such as a simulated run in which the engine loops forever.</summary>
internal static class BoundedWait
{
    /// <summary>
    /// Runs a function on a new thread, and returns its result or rethrows its exception. .NET cannot stop a thread safely, so if the wait ends first, the
    /// function keeps running in the background until the process exits.
    /// </summary>
    /// <returns>False if the limit was reached, or the token was canceled.</returns>
    public static bool TryRun<T>(Func<T> function, int seconds, out T? result, CancellationToken cancellationToken)
    {
        Task<T> task = Task.Factory.StartNew(function, CancellationToken.None, TaskCreationOptions.LongRunning, TaskScheduler.Default);

        // Count short waits instead of reading a clock, so that the time for which the process is suspended (Ctrl+Z) does not count.
        for (long waits = 10L * seconds; waits > 0 && !cancellationToken.IsCancellationRequested; waits--)
        {
            if (Task.WaitAny([task], millisecondsTimeout: 100, CancellationToken.None) < 0) continue;
            result = task.GetAwaiter().GetResult();
            return true;
        }

        result = default;
        return false;
    }
}
