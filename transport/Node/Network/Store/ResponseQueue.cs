using System.Collections.Concurrent;
using DEngine.Threads;

namespace DEngine.Network.Service;

/// <summary>
/// Moves the responses of a pass off the event loop as one batch, because each would otherwise wake a thread that preempts the loop. They go to the thread
/// pool, where their callers continue. If the pool leaves them waiting, a fallback thread of the node delivers them, because all pool threads may be blocked on
/// these very responses.
/// </summary>
internal sealed class ResponseQueue : IThreadPoolWorkItem
{
    /// <summary>After this many responses, the thread returns to the thread pool, which has other work too.</summary>
    private const int ResponsesPerTurnMax = 256;

    private const int FallbackThreadsMax = 16;

    private static readonly TimeSpan PoolStallThreshold = TimeSpan.FromMilliseconds(20);
    private static readonly TimeSpan FallbackIdleTime = TimeSpan.FromSeconds(1);

    private readonly ConcurrentQueue<IDecidedResponse> _responses = new();
    private readonly object _fallbackGate = new();
    private bool _isDirty;
    private int _isThreadRequested;
    private int _isWatched;
    private int _fallbackThreads;

    /// <summary>The response that was first in the queue at the last check.</summary>
    private IDecidedResponse? _oldest;

    /// <summary>Queues a response. Call it only on the event loop, and call <see cref="Flush"/> afterwards.</summary>
    public void Add(IDecidedResponse response)
    {
        _responses.Enqueue(response);
        _isDirty = true;
    }

    /// <summary>Starts delivering the responses that were added. Call it only on the event loop.</summary>
    public void Flush()
    {
        if (!_isDirty) return;
        _isDirty = false;
        RequestThread();
    }

    /// <summary>Queues a response, and starts delivering it. Thread-safe.</summary>
    public void Post(IDecidedResponse response)
    {
        _responses.Enqueue(response);
        RequestThread();
    }

    /// <summary>Makes sure that a thread will deliver the queued responses. Thread-safe.</summary>
    public void RequestThread()
    {
        if (Interlocked.Exchange(ref _isThreadRequested, 1) == 0) ThreadPool.UnsafeQueueUserWorkItem(this, preferLocal: false);
        if (Volatile.Read(ref _isWatched) == 0 && Interlocked.Exchange(ref _isWatched, 1) == 0) ScheduleCheck();
        if (Volatile.Read(ref _fallbackThreads) == 0) return;
        lock (_fallbackGate) Monitor.Pulse(_fallbackGate);
    }

    void IThreadPoolWorkItem.Execute()
    {
        // This is a full fence, so a response that is added from here on is either found below, or gets its own thread.
        Interlocked.Exchange(ref _isThreadRequested, 0);
        DeliverResponses(isOnPool: true);
    }

    private void DeliverResponses(bool isOnPool)
    {
        for (int left = ResponsesPerTurnMax; left > 0 && _responses.TryDequeue(out IDecidedResponse? response); left--)
        {
            if (isOnPool && _responses.IsEmpty)
            {
                // Any later response requests its own thread.
                DirectContinuation.Offer(response, static last => last.Run());
                return;
            }

            // This response may involve a long read, which must not delay the others.
            if (Volatile.Read(ref _isThreadRequested) == 0 && !_responses.IsEmpty) RequestThread();
            response.Run();
        }
    }

    private void ScheduleCheck() => TimerThread.Shared.Once(PoolStallThreshold, static queue => ((ResponseQueue)queue!).Check(), this);

    private void Check()
    {
        _responses.TryPeek(out IDecidedResponse? first);
        if (first is not null && first == _oldest && Volatile.Read(ref _fallbackThreads) < FallbackThreadsMax)
        {
            Interlocked.Increment(ref _fallbackThreads);
            new Thread(RunFallbackThread) { IsBackground = true, Name = "dengine-answers" }.UnsafeStart();
        }

        _oldest = first;

        // This is a full fence, so a response that is added from here on is either found below, or sets the timer itself.
        Interlocked.Exchange(ref _isWatched, 0);
        if (!_responses.IsEmpty && Interlocked.Exchange(ref _isWatched, 1) == 0) ScheduleCheck();
    }

    /// <summary>
    /// Delivers responses on a fallback thread until the thread pool runs again, or no more arrive. The next check finds any response that it misses while
    /// exiting.
    /// </summary>
    private void RunFallbackThread()
    {
        bool hasWork = true;
        while (hasWork)
        {
            DeliverResponses(isOnPool: false);
            lock (_fallbackGate) hasWork = Volatile.Read(ref _isThreadRequested) == 1 && (!_responses.IsEmpty || Monitor.Wait(_fallbackGate, FallbackIdleTime));
        }

        Interlocked.Decrement(ref _fallbackThreads);
    }
}

/// <summary>A response that has been decided, but not yet delivered to its caller.</summary>
internal interface IDecidedResponse
{
    /// <summary>Performs any pending read, and completes the caller's task. Never throws.</summary>
    void Run();
}
