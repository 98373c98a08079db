using DEngine.Core.Snapshots;
using DEngine.Core.StateMachine.KeyValue;

namespace DEngine.Core.Nodes;

/// <summary>Has the reads of pages repeated that the system has refused, so that an error that stays is found although no reader comes back (K6).</summary>
/// <param name="store">Knows those reads.</param>
/// <param name="jobs">Runs the rechecks, one at a time.</param>
/// <param name="pause">Between two of them, while it is not known whether an error passes.</param>
internal sealed class RecheckSchedule(IPagedStore store, ISnapshotPort jobs, TimeSpan pause)
{
    /// <summary>A value that counts as lost is tried so many times more seldom, because a worn disk is slow to refuse.</summary>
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
