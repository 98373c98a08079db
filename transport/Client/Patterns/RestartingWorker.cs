using System.Diagnostics;
using System.Diagnostics.CodeAnalysis;
using DEngine.Store;
using DEngine.Threads;

namespace DEngine;

/// <summary>
/// Runs work that must last for the lifetime of a process. The work restarts whenever it ends, until it is stopped or its client can no longer be used.
/// </summary>
[SuppressMessage("Design", "CA1001", Justification = "The source has no timer, and its token outlives a stop.")]
internal sealed class RestartingWorker
{
    /// <summary>
    /// The bounds of the delay between attempts. The maximum is longer than the time for which a node blocks an address after failed authentication attempts.
    /// </summary>
    private static readonly TimeSpan PauseMin = TimeSpan.FromMilliseconds(100), PauseMax = TimeSpan.FromSeconds(6);

    private readonly CancellationTokenSource _stopping = new();
    private readonly TaskCompletionSource _started = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private volatile Task _running = Task.CompletedTask;

    /// <summary>
    /// Detects thread pool starvation. The work needs the pool, so without it the work could not even record an error. It is null until the work has started.
    /// </summary>
    private volatile PoolProbe? _pool;

    /// <summary>Work that has been stalled for this long counts as failed.</summary>
    public static TimeSpan StallMax { get; } = TimeSpan.FromSeconds(8);

    /// <summary>The maximum delay after a transient error.</summary>
    public TimeSpan PauseInOutageMax { get; init; } = PauseMax;

    /// <summary>The reason why the work is not progressing, in cases where the work cannot report that itself, or null if no such reason is known.</summary>
    public Exception? Stall =>
        _stopping.IsCancellationRequested
            ? new ObjectDisposedException(null, "This view or registration has been disposed of, and no longer follows the store.")
        : _pool is { IsStalled: true } ? new NotReadyException(
            "Thread pool starvation: work has been queued for several seconds, so this KeyView or KeyRegistration is not tracking the store. "
            + "Find the code that blocks the application's thread pool threads.")
        : null;

    /// <summary>Starts the work, and completes when an attempt has called <see cref="OnStarted"/>. If it throws, the work has been stopped.</summary>
    /// <param name="client">The client that the attempts use.</param>
    /// <param name="attempt">One attempt of the work. The delay between attempts grows while they end quickly.</param>
    /// <param name="onFailed">Receives the exception that an attempt has thrown.</param>
    /// <param name="retriesThroughOutage">Whether startup keeps retrying through an outage, and fails only on a rejection.</param>
    /// <param name="cancellationToken">Cancels the wait for startup.</param>
    public async Task StartAsync(
        IKeyValueClient client, Func<CancellationToken, Task> attempt, Action<Exception> onFailed,
        bool retriesThroughOutage, CancellationToken cancellationToken)
    {
        cancellationToken.ThrowIfCancellationRequested();
        _pool = PoolProbe.ForStalls(StallMax);
        _running = Task.Run(() => RunAsync(client, attempt, onFailed, retriesThroughOutage), CancellationToken.None);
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

    /// <summary>Starts work that has no startup phase that could fail, so it keeps retrying even after rejections.</summary>
    public void Begin(IKeyValueClient client, Func<CancellationToken, Task> attempt, Action<Exception> onFailed)
    {
        OnStarted();
        _ = StartAsync(client, attempt, onFailed, retriesThroughOutage: true, CancellationToken.None);
    }

    public void OnStarted() => _started.TrySetResult();

    /// <summary>Stops the work, and waits for it to end. It never throws.</summary>
    public async Task StopAsync()
    {
        await _stopping.CancelAsync().ConfigureAwait(false);
        await _running.ConfigureAwait(false);
    }

    /// <summary>Waits for a task. Returns false if the work has ended permanently instead.</summary>
    public async Task<bool> UntilAsync(Task task, CancellationToken cancellationToken)
    {
        using var either = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken, _stopping.Token);
        await task.WaitAsync(either.Token).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        cancellationToken.ThrowIfCancellationRequested();
        return task.IsCompleted;
    }

    /// <summary>
    /// Returns whether the store has changed in a way that invalidates an attempt, so that the next attempt must start from the current state.
    /// </summary>
    private static bool IsInvalidated(Exception error) =>
        error is DEngineException { Code: ErrorCodes.Compacted or ErrorCodes.HistoryChanged or ErrorCodes.FutureRevision or ErrorCodes.LeaseNotFound };

    private static bool HasStopped(IKeyValueClient client)
    {
        try
        {
            return StoreCalls.ChannelOf(client) is { HasStopped: true };
        }
        catch (NotReadyException)
        {
            // The client's host has not started the node yet.
            return false;
        }
    }

    private async Task RunAsync(IKeyValueClient client, Func<CancellationToken, Task> attempt, Action<Exception> onFailed, bool retriesThroughOutage)
    {
        // The work is not part of the trace of the request that happened to start it.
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
                if (isOver || !(IsInvalidated(error) || (retriesThroughOutage && TransientErrors.IsTransientForIdempotentWrite(error))))
                    isOver |= _started.TrySetException(error);
                if (isOver) break;
                if (TransientErrors.IsTransientForCurrentRead(error) && pause > PauseInOutageMax) pause = PauseInOutageMax;
            }

            if (Stopwatch.GetElapsedTime(start) > 2 * pause) pause = PauseMin;
            await Task.Delay(pause, _stopping.Token).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }

        _pool!.Dispose();
        _started.TrySetCanceled(_stopping.Token);
        await _stopping.CancelAsync().ConfigureAwait(false);
    }
}
