using System.Threading.Tasks.Sources;

namespace DEngine.Threads;

/// <summary>
/// Wakes one waiting task; a signal that comes while no task waits is kept, several count as one. <see cref="Set()"/> may be called by any thread and never runs
/// the waiter on it; <see cref="WaitAsync"/> by one task at a time. Allocates nothing.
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

    /// <summary>Like <see cref="Set()"/>, but a task that waits goes on here, until it waits again.</summary>
    public void SetAndRun() => Set(runsWaiter: true);

    private void Set(bool runsWaiter)
    {
        while (true)
        {
            // Exchanged, not only read: a full fence lies between what the caller has written before and this look at the state. Without one, the caller could
            // find an earlier signal there, whose waiter then takes it and does not see yet what the caller has written.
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

        // The core is completed only in the state Waiting, so it may be made ready before.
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
