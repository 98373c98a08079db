namespace DEngine.Threads;

/// <summary>
/// A task that the node cannot do without. A thread that throws ends the process; a task that throws only ends, and its exception is lost. So an unexpected
/// exception goes where a broken invariant goes: it is logged, and the node stops.
/// </summary>
internal static class VitalTask
{
    /// <summary>Runs it on the pool. The result never fails, so a stop of the node can wait for it.</summary>
    public static async Task RunAsync(Func<Task> body, Action<Exception> onFatal)
    {
        try
        {
            await Task.Run(body).ConfigureAwait(false);
        }
#pragma warning disable CA1031 // Whatever it was: it must not be lost.
        catch (Exception error)
#pragma warning restore CA1031
        {
            onFatal(error);
        }
    }
}
