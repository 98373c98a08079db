namespace DEngine.Server.Tests.Torture;

/// <summary>The tasks of a run. The first one that fails ends all others, and its error is the run's.</summary>
internal sealed class TaskGroup : IDisposable
{
    private readonly CancellationTokenSource _abort = new();
    private readonly List<Task> _tasks = [];
    private Exception? _failure;

    /// <summary>Cancelled when a task has failed, or the run is over.</summary>
    public CancellationToken Abort => _abort.Token;

    /// <returns>A task that completes with the work, and never fails.</returns>
    public Task Start(Func<Task> work)
    {
        Task task = Task.Run(async () =>
        {
            try
            {
                await work();
            }
            catch (Exception error)
            {
                if (!Abort.IsCancellationRequested) Interlocked.CompareExchange(ref _failure, error, null);
                await _abort.CancelAsync();
            }
        });
        lock (_tasks) _tasks.Add(task);
        return task;
    }

    /// <summary>Runs the main task, and then ends the others.</summary>
    /// <returns>The first failure, or null if there was none.</returns>
    public async Task<Exception?> RunAsync(Func<Task> main)
    {
        await Start(main);
        await _abort.CancelAsync();
        Task[] all;
        lock (_tasks) all = [.. _tasks];
        await Task.WhenAll(all);
        return _failure;
    }

    public void Dispose() => _abort.Dispose();
}
