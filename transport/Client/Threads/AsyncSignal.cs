using System.Threading.Tasks.Sources;

namespace DEngine.Threads;

/// <summary>
/// A signal that wakes one waiting task. A signal that arrives while no task is waiting is remembered, and several signals count as one. Any thread may call
/// <see cref="Set()"/>, which never runs the waiter on the calling thread. Only one task at a time may call <see cref="WaitAsync"/>. It does not allocate.
/// </summary>
internal sealed class AsyncSignal<TThreads> : IValueTaskSource
    where TThreads : struct, IThreads
{
    private const int Idle = 0;
    private const int Signalled = 1;
    private const int Waiting = 2;

    private ManualResetValueTaskSourceCore<bool> _core;
    private int _state;

    public void Set() => Set(runsWaiter: false);

    /// <summary>Works like <see cref="Set()"/>, but runs a waiting task on the calling thread until that task waits again.</summary>
    public void SetAndRun() => Set(runsWaiter: true);

    private void Set(bool runsWaiter)
    {
        while (true)
        {
            // Use an interlocked operation instead of a plain read, so that a full fence separates the caller's earlier writes from this check of the state.
            // Without the fence, the caller could find an earlier signal there, whose waiter then consumes it without yet seeing what the caller has written.
            TThreads.Step();
            if (Interlocked.CompareExchange(ref _state, Signalled, Idle) != Waiting) return;
            TThreads.Step();
            if (Interlocked.CompareExchange(ref _state, Idle, Waiting) != Waiting) continue;
            TThreads.Step();
            _core.RunContinuationsAsynchronously = !runsWaiter;
            _core.SetResult(true);
            return;
        }
    }

    public ValueTask WaitAsync()
    {
        TThreads.Step();
        if (Interlocked.CompareExchange(ref _state, Idle, Signalled) == Signalled) return ValueTask.CompletedTask;

        // The core is completed only in the Waiting state, so it is safe to reset it before entering that state.
        _core.Reset();
        TThreads.Step();
        if (Interlocked.CompareExchange(ref _state, Waiting, Idle) == Idle) return new ValueTask(this, _core.Version);
        TThreads.Step();
        Volatile.Write(ref _state, Idle);
        return ValueTask.CompletedTask;
    }

    void IValueTaskSource.GetResult(short token) => _core.GetResult(token);

    ValueTaskSourceStatus IValueTaskSource.GetStatus(short token) => _core.GetStatus(token);

    void IValueTaskSource.OnCompleted(Action<object?> continuation, object? state, short token, ValueTaskSourceOnCompletedFlags flags) =>
        _core.OnCompleted(continuation, state, token, flags);
}
