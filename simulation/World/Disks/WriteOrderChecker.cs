using DEngine.Core.Persistence;
using DEngine.Protocol.Messages;
using DEngine.Protocol.Primitives;
using DEngine.Simulation.Invariants;

namespace DEngine.Simulation.World.Disks;

/// <summary>
/// Checks each log write against the pending batches. An out-of-order write does harm only if a crash follows immediately, which rarely happens by chance.
/// </summary>
/// <param name="node">The node that owns the log.</param>
/// <param name="countWaiting">Returns how many of the most recent batches are not completely written.</param>
internal sealed class WriteOrderChecker(NodeId node, Func<int> countWaiting)
{
    private readonly Queue<PersistBatch> _batches = new();
    private long _triedDrop;

    private Queue<PersistBatch> Waiting
    {
        get
        {
            while (_batches.Count > countWaiting()) _batches.Dequeue();
            return _batches;
        }
    }

    /// <summary>Records a batch. Call it before the batch is passed to the log worker.</summary>
    public void OnSubmitted(PersistBatch batch) => Waiting.Enqueue(batch);

    /// <summary>
    /// Checks a write before it is attempted. The write is an entire batch, part of a batch, or a deletion of old entries (a drop) that the worker performs
    /// ahead of the waiting batches. Such a drop must not cover an entry that an earlier batch has yet to write.
    /// </summary>
    public void OnWrite(PersistBatch write)
    {
        if (write.Recovery == RecoveryReason.None) CheckEndOfRecovery(write, Waiting.Peek());
        if (write.TruncateFrom is { } from && !Waiting.Any(batch => batch.TruncateFrom == from && batch.RestartsAfter == write.RestartsAfter))
            throw new ViolationException($"DUR {node} truncates its log at {from} for a snapshot up to {write.RestartsAfter}, but no batch asks for that");
        if (write.DropBefore is not { } drop) return;
        _triedDrop = Math.Max(_triedDrop, drop);
        if (write.TruncateFrom is not null) return;
        foreach (PersistBatch batch in Waiting)
        {
            if (batch.DropBefore >= drop) return;
            if (batch.EntryCount > 0 && batch.Entries[0].Index < drop)
                throw new ViolationException($"DUR {node} drops the entries before {drop}, but has yet to write entry {batch.Entries[0].Position}");
        }
    }

    /// <summary>
    /// Called when a write was rejected for lack of disk space. Deleting old entries frees space, so this checks that the worker has attempted every
    /// requested deletion that does not depend on an unwritten batch.
    /// </summary>
    public void OnRejected()
    {
        long unwritten = long.MaxValue;
        foreach (PersistBatch batch in Waiting)
        {
            if (batch.DropBefore is { } drop && Math.Min(drop, unwritten) > _triedDrop)
                throw new ViolationException($"ROOM {node} waits for disk space, and also delays dropping the entries before {drop}");
            if (batch.TruncateFrom is not null || batch.Fills.Count > 0) return;
            if (batch.EntryCount > 0) unwritten = Math.Min(unwritten, batch.Entries[0].Index);
        }
    }

    private void CheckEndOfRecovery(PersistBatch write, PersistBatch batch)
    {
        bool isWithLast = batch.Fills.Count > 0
            ? write.Fills.Count > 0 && write.Fills[^1].Index == batch.Fills[^1].Index
            : batch.EntryCount == 0 || (write.EntryCount > 0 && write.Entries[^1].Index == batch.Entries[^1].Index);
        if (!isWithLast) throw new ViolationException($"REC {node} records the end of its recovery before it writes the entries that complete the recovery");
    }
}
