using DEngine.Core.Log;
using DEngine.Core.Persistence;
using DEngine.Protocol.Log;
using DEngine.Protocol.Messages;
using DEngine.Protocol.Primitives;
using DEngine.Simulation.Plans;

namespace DEngine.Simulation.Invariants.Logs;

/// <summary>
/// Holds the steps of a log's work against the batches and the options: the log is given all that the batches ask for, a group takes what waits up to its
/// limit, a sync comes when it is due and not before, and the log counts as full when it is.
/// </summary>
/// <param name="node">For messages.</param>
/// <param name="plan">The options.</param>
/// <param name="countWaiting">How many batches are not wholly written.</param>
internal sealed class GroupCommitChecker(NodeId node, DiskPlan plan, Func<int> countWaiting)
{
    private Sum _asked;
    private Sum _written;
    private bool _hasSkipped;
    private long _fullBelow;
    private bool _isBesideSnapshot;
    private TimeSpan _now;
    private long _groupBytes;
    private int _waitingAtWrite;
    private TimeSpan? _dirtySince;
    private TimeSpan? _entriesSince;
    private int _unsyncedEntries;
    private bool _mayNotWait;

    public void OnSubmitted(PersistBatch batch)
    {
        _asked = _asked.With(batch);
        (_fullBelow, _isBesideSnapshot) = (batch.FullBelow, batch.IsBesideSnapshot);
    }

    public void BeginStep(TimeSpan now) => (_now, _groupBytes, _waitingAtWrite) = (now, 0, 0);

    public void OnWritten(PersistBatch write)
    {
        if (countWaiting() != _waitingAtWrite && _groupBytes >= plan.WriteBytesMax)
            throw new ViolationException($"LIM {node} takes another batch into a group of {_groupBytes} bytes; {plan.WriteBytesMax} end one");
        _waitingAtWrite = countWaiting();
        foreach (Entry fill in write.Fills) _groupBytes += fill.Size;
        foreach (ref readonly Entry entry in write.Entries) _groupBytes += entry.Size;
        _written = _written.With(write);

        // A cut that overtakes batches takes their place.
        _hasSkipped |= write is { Ticket: 0, TruncateFrom: not null, EntryCount: 0, Fills.Count: 0 };
        _dirtySince ??= _now;
        if (write.EntryCount > 0) _entriesSince ??= _now;
        _unsyncedEntries += write.EntryCount;
        _mayNotWait |= write.HardState is not null || write.Recovery is not null || write.HasMembership || write.Fills.Count > 0;
    }

    public void OnSync()
    {
        bool isDue = plan.Flush is not { } limits || _mayNotWait || _unsyncedEntries >= Math.Min(limits.Threshold, limits.BufferedEntriesMax)
            || _now >= _dirtySince + limits.Interval;
        if (_dirtySince is null || !isDue) throw new ViolationException($"WORK {node} syncs {_unsyncedEntries} entries, and no sync is due");
        (_dirtySince, _entriesSince, _unsyncedEntries, _mayNotWait) = (null, null, 0, false);
    }

    public void EndStep(LogStep step, LogWork work, long freeBytes)
    {
        if (step.Ticket > 0 && !step.Refused && work.Waiting > 0 && _groupBytes < plan.WriteBytesMax)
            throw new ViolationException($"WORK {node} ends a group at {_groupBytes} bytes, and {work.Waiting} batches wait");
        if (plan.Flush is { } limits && _entriesSince is { } since && !work.IsOver)
        {
            bool isLate = _unsyncedEntries >= limits.Threshold ? !work.IsDue(_now) : !(work.NextAt <= since + limits.Interval);
            if (isLate) throw new ViolationException($"LIM {node} puts off the sync of {_unsyncedEntries} entries, which wait since {since}");
        }

        JudgeRoom(step, work, freeBytes);
        if (work.Waiting > 0) return;
        bool isAll = _hasSkipped ? (_asked.Vote, _asked.Recovery) == (_written.Vote, _written.Recovery) : _asked == _written;
        if (!isAll) throw new ViolationException($"DUR {node} is done with batches that ask for {_asked}, and has written {_written}");
        (_asked, _written, _hasSkipped) = (default, default, false);
    }

    /// <summary>Beside a snapshot that is being written the log does not look at each step.</summary>
    private void JudgeRoom(LogStep step, LogWork work, long freeBytes)
    {
        if (step.Refused || step is { Synced: true, Ticket: 0 }) return;
        bool isShort = _fullBelow > 0 && freeBytes - plan.MarginBytes < _fullBelow;
        bool hasLooked = step.Ticket > 0 && !_isBesideSnapshot;
        if ((work.IsFull || hasLooked) && (work.IsFull != isShort || work.FreeBytes != freeBytes))
            throw new ViolationException($"ROOM {node} says full: {work.IsFull}, {work.FreeBytes} bytes free; {freeBytes} are, and it needs {_fullBelow}");
    }

    private readonly record struct Sum(HardState? Vote, RecoveryReason? Recovery, long Committed, long Drop, long Cuts, long RestartsBehind, int Entries)
    {
        public Sum With(PersistBatch batch) => new(
            batch.HardState ?? Vote, batch.Recovery ?? Recovery, Math.Max(Committed, batch.Committed), Math.Max(Drop, batch.DropBefore ?? 0),
            Cuts + (batch.TruncateFrom ?? 0), RestartsBehind + batch.RestartsBehind, Entries + batch.EntryCount + batch.Fills.Count);
    }
}
