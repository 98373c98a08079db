using System.Runtime.ExceptionServices;
using DEngine.Core.Persistence;

namespace DEngine.Simulation.World.Disks;

/// <summary>
/// The thread that syncs a memory-first log beside its writes. A real sync takes effect anywhere between its call and its return: this one does at either end,
/// so later writes may be durable with it or not, and a crash may find it begun in vain.
/// </summary>
/// <param name="now">The queue's clock.</param>
/// <param name="onBegun">Draws when the sync returns and whether it takes effect at once, and has the log's thread woken then.</param>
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
