using System.Collections.Concurrent;

namespace DEngine.Engine;

/// <summary>
/// Takes the answers of a pass to the thread pool in one piece. One by one, each would wake a thread that preempts the loop, runs one caller and sleeps again.
/// Before a caller runs, another thread is asked for whenever answers remain, so a caller that blocks holds up no other.
/// </summary>
internal sealed class AnswerQueue : IThreadPoolWorkItem
{
    /// <summary>Then the thread goes back to the pool, which has other work too.</summary>
    private const int AnswersInTurnMax = 256;

    private readonly ConcurrentQueue<IDecidedAnswer> _answers = new();
    private bool _isDirty;
    private int _isThreadRequested;

    /// <summary>Loop thread.</summary>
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

    void IThreadPoolWorkItem.Execute()
    {
        // A full fence: an answer that is added from here on is found below, or gets a thread of its own.
        Interlocked.Exchange(ref _isThreadRequested, 0);
        ExecutionContext clean = ExecutionContext.Capture()!;
        for (int left = AnswersInTurnMax; left > 0 && _answers.TryDequeue(out IDecidedAnswer? answer); left--)
        {
            if (Volatile.Read(ref _isThreadRequested) == 0 && !_answers.IsEmpty) RequestThread();
            answer.RunCaller();

            // As the pool does between its items: a caller that has suppressed the flow leaves its context on the thread.
            ExecutionContext.Restore(clean);
            SynchronizationContext.SetSynchronizationContext(null);
        }
    }

    /// <summary>Any thread.</summary>
    public void RequestThread()
    {
        if (Interlocked.Exchange(ref _isThreadRequested, 1) == 0) ThreadPool.UnsafeQueueUserWorkItem(this, preferLocal: false);
    }
}

/// <summary>An answer that its caller has not been given yet.</summary>
internal interface IDecidedAnswer
{
    /// <summary>The caller goes on, on this thread.</summary>
    void RunCaller();
}
