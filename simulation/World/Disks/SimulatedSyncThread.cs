using System.Runtime.ExceptionServices;
using DEngine.Core.Persistence;

namespace DEngine.Simulation.World.Disks;

/// <summary>
/// The thread that syncs a memory-first log concurrently with its writes. A real sync takes effect at some point between its call and its return. This one
/// takes effect at either of those two points, so later writes may or may not become durable with it, and a crash may occur after it has begun but before it
/// has had any effect.
/// </summary>
/// <param name="now">Returns the event queue's time.</param>
/// <param name="onBegun">
/// Selects when the sync returns and whether it takes effect immediately, and schedules a wake-up of the log thread for when it returns.
/// </param>
internal sealed class SimulatedSyncThread(Func<TimeSpan> now, Func<(TimeSpan DoneAt, bool IsEarly)> onBegun) : ISyncThread
{
    private Action? _sync;
    private TimeSpan _doneAt;
    private ExceptionDispatchInfo? _failure;

    public bool IsDone => now() >= _doneAt;

    public void Begin(Action sync)
    {
        (_doneAt, bool isEarly) = onBegun();
        _sync = sync;
        if (isEarly) TakeEffect();
    }

    public void Wait()
    {
        _doneAt = TimeSpan.MinValue;
        TakeEffect();
        _failure?.Throw();
    }

    private void TakeEffect()
    {
        Action? sync = _sync;
        _sync = null;
        try
        {
            sync?.Invoke();
        }
        catch (IOException error)
        {
            _failure = ExceptionDispatchInfo.Capture(error);
        }
    }
}
