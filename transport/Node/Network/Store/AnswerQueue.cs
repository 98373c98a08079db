using System.Collections.Concurrent;
using DEngine.Threads;

namespace DEngine.Network.Service;

/// <summary>
/// Takes the answers of a pass off the loop in one piece. One by one, each would wake a thread that preempts the loop. They go to the pool, where their callers
/// go on. If the pool leaves them waiting, a thread of the node's own stands in, for the pool's threads may all be blocked on these very answers.
/// </summary>
internal sealed class AnswerQueue : IThreadPoolWorkItem
{
    /// <summary>Then the thread goes back to the pool, which has other work too.</summary>
    private const int AnswersInTurnMax = 256;

    private const int StandInsMax = 16;

    private static readonly TimeSpan PoolPatience = TimeSpan.FromMilliseconds(20);
    private static readonly TimeSpan StandInIdleTime = TimeSpan.FromSeconds(1);

    private readonly ConcurrentQueue<IDecidedAnswer> _answers = new();
    private readonly object _standInGate = new();
    private bool _isDirty;
    private int _isThreadRequested;
    private int _isWatched;
    private int _standIns;

    /// <summary>The answer that was first in the queue at the last look.</summary>
    private IDecidedAnswer? _oldest;

    /// <summary>Loop thread; <see cref="Flush"/> follows.</summary>
    public void Add(IDecidedAnswer answer)
    {
        _answers.Enqueue(answer);
        _isDirty = true;
    }

    /// <summary>Loop thread: what was added goes to its callers.</summary>
    public void Flush()
    {
        if (!_isDirty) return;
        _isDirty = false;
        RequestThread();
    }

    /// <summary>Any thread.</summary>
    public void Post(IDecidedAnswer answer)
    {
        _answers.Enqueue(answer);
        RequestThread();
    }

    /// <summary>Any thread.</summary>
    public void RequestThread()
    {
        if (Interlocked.Exchange(ref _isThreadRequested, 1) == 0) ThreadPool.UnsafeQueueUserWorkItem(this, preferLocal: false);
        if (Volatile.Read(ref _isWatched) == 0 && Interlocked.Exchange(ref _isWatched, 1) == 0) LookLater();
        if (Volatile.Read(ref _standIns) == 0) return;
        lock (_standInGate) Monitor.Pulse(_standInGate);
    }

    void IThreadPoolWorkItem.Execute()
    {
        // A full fence: an answer that is added from here on is found below, or gets a thread of its own.
        Interlocked.Exchange(ref _isThreadRequested, 0);
        RunAnswers();
    }

    private void RunAnswers()
    {
        for (int left = AnswersInTurnMax; left > 0 && _answers.TryDequeue(out IDecidedAnswer? answer); left--)
        {
            // This one may be a long read, which must hold up no other.
            if (Volatile.Read(ref _isThreadRequested) == 0 && !_answers.IsEmpty) RequestThread();
            answer.Run();
        }
    }

    private void LookLater() => TimerThread.Shared.Once(PoolPatience, static queue => ((AnswerQueue)queue!).Look(), this);

    private void Look()
    {
        _answers.TryPeek(out IDecidedAnswer? first);
        if (first is not null && first == _oldest && Volatile.Read(ref _standIns) < StandInsMax)
        {
            Interlocked.Increment(ref _standIns);
            new Thread(StandIn) { IsBackground = true, Name = "dengine-answers" }.UnsafeStart();
        }

        _oldest = first;

        // A full fence: an answer that is added from here on is found below, or sets the timer itself.
        Interlocked.Exchange(ref _isWatched, 0);
        if (!_answers.IsEmpty && Interlocked.Exchange(ref _isWatched, 1) == 0) LookLater();
    }

    /// <summary>Until the pool is back, or nothing comes any more. What it misses as it leaves, the next look finds.</summary>
    private void StandIn()
    {
        bool hasWork = true;
        while (hasWork)
        {
            RunAnswers();
            lock (_standInGate) hasWork = Volatile.Read(ref _isThreadRequested) == 1 && (!_answers.IsEmpty || Monitor.Wait(_standInGate, StandInIdleTime));
        }

        Interlocked.Decrement(ref _standIns);
    }
}

/// <summary>An answer that its caller has not been given yet.</summary>
internal interface IDecidedAnswer
{
    /// <summary>Reads what is to be read, and completes the caller's task. Never throws.</summary>
    void Run();
}
