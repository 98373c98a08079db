using System.Runtime.CompilerServices;

namespace DEngine.Sqlite;

/// <summary>
/// The threads that run queries. SQLite blocks its thread even in asynchronous methods, and the node needs the thread pool, so queries cannot run there.
/// </summary>
/// <remarks>
/// While work is queued, one more thread is always on its way, so a slow query never delays another. Only one is woken at a time, so a few threads handle a
/// stream of short queries without a context switch for each. A thread blocks only while its query holds a <see cref="QuerySlot"/>, which limits their number.
/// </remarks>
internal static class QueryThreads
{
    private static readonly TimeSpan IdleLimit = TimeSpan.FromSeconds(20);

    private static readonly Lock StateLock = new();
    private static readonly Queue<Action> Work = [];

    /// <summary>The signals of the idle threads. The last one is woken first, so that surplus threads reach <see cref="IdleLimit"/>.</summary>
    private static readonly List<SemaphoreSlim> Idle = [];
    private static bool _isWaking;

    [field: ThreadStatic]
    public static bool IsCurrent { get; private set; }

    /// <summary>Returns an awaitable that continues on one of the threads.</summary>
    public static Awaitable Enter() => default;

    private static void Post(Action continuation)
    {
        SemaphoreSlim? signal;
        lock (StateLock)
        {
            signal = RequestThread();
            Work.Enqueue(continuation);
        }

        signal?.Release();
    }

    /// <summary>Makes sure that a thread is on its way. Call it under the lock.</summary>
    /// <returns>The signal to release after leaving the lock, if any.</returns>
    private static SemaphoreSlim? RequestThread()
    {
        if (_isWaking) return null;
        SemaphoreSlim? signal = Idle.Count > 0 ? Idle[^1] : null;
        if (signal is null) new Thread(Run) { IsBackground = true, Name = "DEngine SQLite query" }.UnsafeStart();
        else Idle.RemoveAt(Idle.Count - 1);
        _isWaking = true;
        return signal;
    }

    private static void Run()
    {
        IsCurrent = true;
        ExecutionContext emptyContext = ExecutionContext.Capture()!;
        using var signal = new SemaphoreSlim(0);
        do
        {
            for (bool wasWoken = true; TryRunNext(signal, wasWoken); wasWoken = false) ExecutionContext.Restore(emptyContext);
        }
        while (WaitForWork(signal));
    }

    /// <returns>False if there was no work. The thread is then listed as idle.</returns>
    private static bool TryRunNext(SemaphoreSlim signal, bool wasWoken)
    {
        Action? continuation;
        SemaphoreSlim? next = null;
        lock (StateLock)
        {
            if (wasWoken) _isWaking = false;
            if (!Work.TryDequeue(out continuation))
            {
                Idle.Add(signal);
                return false;
            }

            if (Work.Count > 0) next = RequestThread();
        }

        next?.Release();
        continuation();
        return true;
    }

    /// <returns>False if the thread must end.</returns>
    private static bool WaitForWork(SemaphoreSlim signal)
    {
        if (signal.Wait(IdleLimit)) return true;
        lock (StateLock)
        {
            if (Idle.Remove(signal)) return false;
        }

        // Another thread has just chosen this one, and is about to release the signal.
        signal.Wait();
        return true;
    }

    internal readonly struct Awaitable : ICriticalNotifyCompletion
    {
        public bool IsCompleted => false;

        public Awaitable GetAwaiter() => this;

        public void GetResult()
        {
        }

        public void OnCompleted(Action continuation) => throw new NotSupportedException();

        public void UnsafeOnCompleted(Action continuation) => Post(continuation);
    }
}
