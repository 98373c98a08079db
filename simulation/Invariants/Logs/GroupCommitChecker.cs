using DEngine.Core.Log;
using DEngine.Core.Persistence;
using DEngine.Protocol.Log;
using DEngine.Protocol.Messages;
using DEngine.Protocol.Primitives;
using DEngine.Simulation.Plans;

namespace DEngine.Simulation.Invariants.Logs;

/// <summary>
/// Checks the steps of the log writer against the submitted batches and the options. The log must receive everything that the batches request, no group may
/// exceed its limit, and no sync may be delayed beyond the limits of MemFirst. An additional sync is never an error.
/// </summary>
/// <param name="node">The node's ID, for error messages.</param>
/// <param name="plan">The disk options.</param>
/// <param name="countWaiting">Returns the number of batches that are not completely written.</param>
internal sealed class GroupCommitChecker(NodeId node, DiskPlan plan, Func<int> countWaiting)
{
    private Sum _submitted;
    private Sum _written;
    private bool _hasSkipped;
    private bool _isSyncing;
    private TimeSpan _now;
    private long _groupBytes;
    private int _waitingAtWrite;
    private TimeSpan? _entriesSince;
    private TimeSpan? _syncingSince;
    private int _unsyncedEntries;

    public void OnSubmitted(PersistBatch batch) => _submitted = _submitted.With(batch);

    public void BeginStep(TimeSpan now) => (_now, _groupBytes, _waitingAtWrite) = (now, 0, 0);

    public void OnWritten(PersistBatch write)
    {
        if (countWaiting() != _waitingAtWrite && _groupBytes >= plan.WriteBytesMax)
            throw new ViolationException($"LIM {node} adds another batch to a group of {_groupBytes} bytes; a group must end at {plan.WriteBytesMax}");
        if (write.EntryCount > 0 && _now >= _syncingSince + plan.Flush?.Interval)
            throw new ViolationException($"LIM {node} continues to write at {_now}, while entries have waited for their sync since {_syncingSince}");
        _waitingAtWrite = countWaiting();
        foreach (Entry fill in write.Fills) _groupBytes += fill.Size;
        foreach (ref readonly Entry entry in write.Entries) _groupBytes += entry.Size;
        _written = _written.With(write);

        // A truncation that overtakes queued batches replaces them.
        _hasSkipped |= write is { Ticket: 0, TruncateFrom: not null, EntryCount: 0, Fills.Count: 0 };
        if (write.EntryCount > 0) _entriesSince ??= _now;
        _unsyncedEntries += write.EntryCount;
    }

    public void OnSync(bool isInBackground)
    {
        _syncingSince = isInBackground ? _entriesSince : null;
        (_entriesSince, _unsyncedEntries, _isSyncing) = (null, 0, isInBackground);
    }

    public void OnSyncEnded() => (_isSyncing, _syncingSince) = (false, null);

    public void EndStep(LogWork work)
    {
        if (plan.Flush is { } limits && _entriesSince is { } since && !work.IsOver && !_isSyncing)
        {
            bool isLate = _unsyncedEntries >= limits.Threshold ? !work.IsDue(_now) : !(work.NextAt <= since + limits.Interval);
            if (isLate) throw new ViolationException($"LIM {node} postpones the sync of {_unsyncedEntries} entries, which have waited since {since}");
        }

        if (work.Waiting > 0) return;
        bool isAll = _hasSkipped ? (_submitted.Vote, _submitted.Recovery) == (_written.Vote, _written.Recovery) : _submitted == _written;
        if (!isAll) throw new ViolationException($"DUR {node} has completed batches that ask for {_submitted}, but has written {_written}");
        (_submitted, _written, _hasSkipped) = (default, default, false);
    }

    private readonly record struct Sum(HardState? Vote, RecoveryReason? Recovery, long Committed, long Drop, long Cuts, long RestartsAfter, int Entries)
    {
        public Sum With(PersistBatch batch) => new(
            batch.HardState ?? Vote, batch.Recovery ?? Recovery, Math.Max(Committed, batch.Committed), Math.Max(Drop, batch.DropBefore ?? 0),
            Cuts + (batch.TruncateFrom ?? 0), RestartsAfter + batch.RestartsAfter, Entries + batch.EntryCount + batch.Fills.Count);
    }
}
