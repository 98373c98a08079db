namespace DEngine.Threads;

/// <summary>
/// Runs a task that the node cannot work without. An unhandled exception in a thread ends the process, but in a task it only ends the task, and is lost. An
/// unexpected exception is therefore handled like a violated invariant: it is logged, and the node stops.
/// </summary>
internal static class VitalTask
{
    /// <summary>Runs the body on the thread pool. The returned task never fails, so a stopping node can wait for it.</summary>
    public static async Task RunAsync(Func<Task> body, Action<Exception> onFatal)
    {
        try
        {
            await Task.Run(body).ConfigureAwait(false);
        }
#pragma warning disable CA1031 // Every exception must be reported as fatal.
        catch (Exception error)
#pragma warning restore CA1031
        {
            onFatal(error);
        }
    }
}
