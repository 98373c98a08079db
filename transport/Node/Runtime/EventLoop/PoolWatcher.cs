namespace DEngine.Runtime.EventLoop;

/// <summary>Notices that the thread pool leaves work waiting. The loop goes on without it, so nothing else would name the cause. One thread calls it.</summary>
/// <param name="report">Called once for each work item that has waited for too long.</param>
internal sealed class PoolWatcher(Action<LoopStall> report)
{
    /// <summary>In looks, so that a pause of the whole process is not held against the pool.</summary>
    private const int Patience = 3;

    private Task _probe = Task.CompletedTask;
    private TimeSpan _queuedAt;
    private int _looks;

    public void Look(TimeSpan now)
    {
        if (_probe.IsCompleted) (_probe, _queuedAt, _looks) = (Task.Run(static () => { }), now, 0);
        else if (++_looks == Patience) report(new LoopStall(StallCause.BlockedPool, now - _queuedAt));
    }
}
