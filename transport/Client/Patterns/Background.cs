using System.Diagnostics;
using System.Diagnostics.CodeAnalysis;
using DEngine.Store;
using DEngine.Threads;

namespace DEngine;

/// <summary>Work that has to last for the life of a process: it begins again whenever it ends, until it is stopped or its client is of no more use.</summary>
[SuppressMessage("Design", "CA1001", Justification = "The source has no timer, and its token outlives a stop.")]
internal sealed class Background
{
    /// <summary>The longest is more than a node makes an address wait after failed logins.</summary>
    private static readonly TimeSpan PauseMin = TimeSpan.FromMilliseconds(100), PauseMax = TimeSpan.FromSeconds(6);

    private readonly CancellationTokenSource _stopping = new();
    private readonly TaskCompletionSource _started = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private volatile Task _running = Task.CompletedTask;

    /// <summary>The work needs the pool, so without the pool it could not even record an error. Null: the work has not begun.</summary>
    private volatile PoolProbe? _pool;

    /// <summary>Work that has been held up for so long counts as failed.</summary>
    public static TimeSpan StallMax { get; } = TimeSpan.FromSeconds(8);

    /// <summary>The longest pause after an error that may pass.</summary>
    public TimeSpan PauseInOutageMax { get; init; } = PauseMax;

    /// <summary>Why the work does not go on, where it cannot say so itself; null: nothing is known to hold it up.</summary>
    public Exception? Stall =>
        _stopping.IsCancellationRequested ? new ObjectDisposedException(null, "This view or registration has been disposed of, and no longer follows the store.")
        : _pool is { IsStalled: true } ? new NotReadyException(
            "Thread pool starvation: work has been queued for several seconds, so this KeyView or KeyRegistration is not tracking the store. "
            + "Find the code that blocks the application's thread pool threads.")
        : null;

    /// <summary>Begins, and completes when an attempt has called <see cref="OnStarted"/>. If it throws, the work has been stopped.</summary>
    /// <param name="client">What the attempts use.</param>
    /// <param name="attempt">The pause after it grows while attempts are short.</param>
    /// <param name="onFailed">Gets what an attempt has thrown.</param>
    /// <param name="isPatient">The start outlasts an outage, and ends only at a refusal.</param>
    /// <param name="cancellationToken">Stops the waiting for the start.</param>
    public async Task StartAsync(IKeyValueClient client, Func<CancellationToken, Task> attempt, Action<Exception> onFailed, bool isPatient, CancellationToken cancellationToken)
    {
        cancellationToken.ThrowIfCancellationRequested();
        _pool = PoolProbe.ForStalls(StallMax);
        _running = Task.Run(() => RunAsync(client, attempt, onFailed, isPatient), CancellationToken.None);
        try
        {
            await _started.Task.WaitAsync(cancellationToken).ConfigureAwait(false);
        }
        catch
        {
            await StopAsync().ConfigureAwait(false);
            throw;
        }
    }

    /// <summary>Begins work that has no start to fail, so it outlasts refusals too.</summary>
    public void Begin(IKeyValueClient client, Func<CancellationToken, Task> attempt, Action<Exception> onFailed)
    {
        OnStarted();
        _ = StartAsync(client, attempt, onFailed, isPatient: true, CancellationToken.None);
    }

    public void OnStarted() => _started.TrySetResult();

    /// <summary>Never throws.</summary>
    public async Task StopAsync()
    {
        await _stopping.CancelAsync().ConfigureAwait(false);
        await _running.ConfigureAwait(false);
    }

    /// <summary>Waits for a task. False: the work has ended for good instead.</summary>
    public async Task<bool> UntilAsync(Task task, CancellationToken cancellationToken)
    {
        using var either = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken, _stopping.Token);
        await task.WaitAsync(either.Token).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        cancellationToken.ThrowIfCancellationRequested();
        return task.IsCompleted;
    }

    /// <summary>The store has moved on under an attempt, so the next one begins from its present state.</summary>
    private static bool IsOvertaken(Exception error) =>
        error is DEngineException { Code: ErrorCodes.Compacted or ErrorCodes.HistoryChanged or ErrorCodes.FutureRevision or ErrorCodes.LeaseNotFound };

    private static bool HasStopped(IKeyValueClient client)
    {
        try
        {
            return StoreCalls.ChannelOf(client) is { HasStopped: true };
        }
        catch (NotReadyException)
        {
            // Its host has not started the node yet.
            return false;
        }
    }

    private async Task RunAsync(IKeyValueClient client, Func<CancellationToken, Task> attempt, Action<Exception> onFailed, bool isPatient)
    {
        // It is no part of the trace of the request that happened to start it.
        Activity.Current = null;
        for (TimeSpan pause = PauseMin; !_stopping.IsCancellationRequested; pause = 2 * pause < PauseMax ? 2 * pause : PauseMax)
        {
            long start = Stopwatch.GetTimestamp();
            try
            {
                await attempt(_stopping.Token).ConfigureAwait(false);
            }
            catch (Exception error)
            {
                if (_stopping.IsCancellationRequested) break;
                onFailed(error);
                bool isOver = error is ObjectDisposedException || HasStopped(client);
                if (isOver || !(IsOvertaken(error) || (isPatient && PassingErrors.OfRepeatableWrite(error)))) isOver |= _started.TrySetException(error);
                if (isOver) break;
                if (PassingErrors.OfReadFromPresent(error) && pause > PauseInOutageMax) pause = PauseInOutageMax;
            }

            if (Stopwatch.GetElapsedTime(start) > 2 * pause) pause = PauseMin;
            await Task.Delay(pause, _stopping.Token).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }

        _pool!.Dispose();
        _started.TrySetCanceled(_stopping.Token);
        await _stopping.CancelAsync().ConfigureAwait(false);
    }
}
