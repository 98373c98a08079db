using DEngine.Core.Snapshots;
using DEngine.Core.StateMachine.KeyValue;

namespace DEngine.Core.Nodes;

/// <summary>
/// Schedules retries of the page reads that the operating system has failed, so that a persistent error is detected even if no reader tries again (K6).
/// </summary>
/// <param name="store">The store, which tracks the failed reads.</param>
/// <param name="jobs">Runs the rechecks, one at a time.</param>
/// <param name="pause">The pause between two rechecks while it is not known whether an error is transient.</param>
internal sealed class RecheckSchedule(IPagedStore store, ISnapshotPort jobs, TimeSpan pause)
{
    /// <summary>A value that counts as lost is retried this many times less often, because a worn disk takes long to fail a read.</summary>
    private const int LostPauses = 10;

    private TimeSpan _endedAt = TimeSpan.MinValue;
    private bool _isRunning;

    public void Tick(TimeSpan now)
    {
        if (_isRunning || !store.HasFailedReads || now < _endedAt + (store.HasUndecidedReads ? pause : pause * LostPauses)) return;
        _isRunning = true;
        jobs.Submit(new SnapshotRequest.ForStore(store.BeginRecheck()));
    }

    public void OnDone(TimeSpan now) => (_isRunning, _endedAt) = (false, now);
}
