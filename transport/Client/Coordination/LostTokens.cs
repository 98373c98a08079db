using System.Diagnostics;
using DEngine.Threads;

namespace DEngine;

/// <summary>
/// Cancels the application's <c>Lost</c> tokens on a few process-wide threads, so that their callbacks do not need the thread pool. The thread that cancels a
/// token also runs its callbacks, so another thread takes the next token. When callbacks keep all the threads busy, the callbacks of further tokens run on the
/// thread pool. Thread-safe.
/// </summary>
internal static class LostTokens
{
    private const int ThreadsMax = 16;

    /// <summary>How long a token waits when all the threads are busy.</summary>
    private static readonly TimeSpan WaitMax = TimeSpan.FromMilliseconds(20);

    private static readonly TimeSpan IdleTimeMax = TimeSpan.FromSeconds(1);

    /// <summary>The token sources that wait to be canceled. The lock on this queue also guards the thread counts.</summary>
    private static readonly Queue<(CancellationTokenSource Source, long Since)> Waiting = [];

    private static readonly ITimer Timer =
        TimerThread.Shared.CreateTimer(static _ => CancelOverdue(), null, Timeout.InfiniteTimeSpan, Timeout.InfiniteTimeSpan);
    private static int _threads;
    private static int _busyThreads;

    /// <summary>Queues a token source, and returns immediately. The token is canceled a moment later.</summary>
    public static void Cancel(CancellationTokenSource source)
    {
        bool needsThread;
        lock (Waiting)
        {
            Waiting.Enqueue((source, Stopwatch.GetTimestamp()));
            if (Waiting.Count == 1) Timer.Change(WaitMax, WaitMax);
            Monitor.Pulse(Waiting);
            needsThread = TryCountNewThread();
        }

        if (needsThread) StartThread();
    }

    /// <summary>
    /// Waits until a source that was passed to <see cref="Cancel"/> is canceled. A source reports that it is canceled before it runs its first callback.
    /// </summary>
    public static void WaitFor(CancellationTokenSource source)
    {
        for (SpinWait spin = default; !source.IsCancellationRequested; spin.SpinOnce())
        {
            // This may be the timer thread, so do the timer's work here.
            if (spin.NextSpinWillYield) CancelOverdue();
        }
    }

    private static bool TryCountNewThread()
    {
        if (Waiting.Count == 0 || _busyThreads < _threads || _threads == ThreadsMax) return false;
        _threads++;
        return true;
    }

    private static void StartThread() => DedicatedThread.Start("dengine-lost", Run);

    private static void Run()
    {
        while (Take() is { } source)
        {
            try
            {
                source.Cancel();
            }
            catch (AggregateException)
            {
                // One of the application's callbacks threw. All the others have run.
            }

            lock (Waiting) _busyThreads--;
        }
    }

    /// <returns>The next source to cancel, or null if this thread is no longer needed.</returns>
    private static CancellationTokenSource? Take()
    {
        CancellationTokenSource source;
        bool needsThread;
        lock (Waiting)
        {
            while (Waiting.Count == 0)
            {
                if (Monitor.Wait(Waiting, IdleTimeMax) || Waiting.Count > 0) continue;
                _threads--;
                return null;
            }

            source = Waiting.Dequeue().Source;
            _busyThreads++;
            Monitor.Pulse(Waiting);
            needsThread = TryCountNewThread();
        }

        if (needsThread) StartThread();
        return source;
    }

    private static void CancelOverdue()
    {
        lock (Waiting)
        {
            if (_busyThreads == ThreadsMax && Waiting.TryPeek(out (CancellationTokenSource Source, long Since) first)
                && Stopwatch.GetElapsedTime(first.Since) >= WaitMax)
            {
                // This cancels the token here, and runs its callbacks on the thread pool. Their exceptions are ignored.
                while (Waiting.TryDequeue(out first)) _ = Call.After(first.Source.CancelAsync());
            }

            if (Waiting.Count == 0) Timer.Change(Timeout.InfiniteTimeSpan, Timeout.InfiniteTimeSpan);
        }
    }
}
