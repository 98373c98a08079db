using DEngine.Protocol.Primitives;

namespace DEngine.Core.Reads;

/// <summary>
/// A leader's linearizable reads, in arrival order (ReadIndex, thesis §6.4). Each read waits for a round that starts after it has arrived (R1), and then for a
/// quorum to confirm that round. Reads never change places, so the queue has three consecutive sections: the decided reads, those that have a round, and the
/// new ones.
/// </summary>
internal sealed class ReadQueue
{
    private Slot[] _ring = new Slot[4];
    private long _first;
    private long _undecided;
    private long _new;
    private long _end;

    /// <summary>Whether any read is waiting for a round to start.</summary>
    public bool HasNew => _new < _end;

    /// <summary>When the oldest read must be taken: immediately if it is decided, and otherwise when it expires. Null if the queue is empty.</summary>
    public TimeSpan? NextDeadline => _first == _end ? null : _first < _undecided ? TimeSpan.Zero : At(_first).Deadline;

    /// <summary>Adds reads that have just arrived. All reads have the same timeout, so their deadlines are in queue order.</summary>
    public void Add(in ReadBatch batch, TimeSpan deadline)
    {
        Invariant.Holds(_first == _end || deadline >= At(_end - 1).Deadline, "reads expire in the order in which they were requested");
        if (_end - _first == _ring.Length) Grow();
        At(_end++) = new Slot(batch, deadline);
    }

    /// <summary>Assigns all new reads to a round that is starting now.</summary>
    public void Join(long round)
    {
        Invariant.Holds(_new == _undecided || At(_new - 1).Round <= round, "round numbers never decrease");
        for (; _new < _end; _new++) At(_new).Round = round;
    }

    /// <summary>
    /// Decides the reads of all rounds up to one that a quorum has confirmed. They may be served once the given commit index has been applied.
    /// </summary>
    public void Confirm(long round, long commitIndex)
    {
        for (; _undecided < _new && At(_undecided).Round <= round; _undecided++) At(_undecided).Index = commitIndex;
    }

    /// <summary>Fails all undecided reads, because this node has lost leadership.</summary>
    public void Fail()
    {
        for (; _undecided < _end; _undecided++) At(_undecided).Index = -1;
        _new = _end;
    }

    /// <summary>Removes the oldest read if it has been confirmed or has failed, and returns whether it did.</summary>
    /// <param name="batch">The read.</param>
    /// <param name="index">The index that must be applied before the read is served, or -1 if leadership was lost before the confirmation.</param>
    public bool TryTake(out ReadBatch batch, out long index)
    {
        bool isDecided = _first < _undecided;
        index = isDecided ? At(_first).Index : -1;
        batch = isDecided ? TakeFirst() : default;
        return isDecided;
    }

    /// <summary>Removes the oldest read if it has expired, whether it is decided or not, and returns whether it did.</summary>
    public bool TryTakeExpired(TimeSpan now, out ReadBatch batch)
    {
        bool isExpired = _first < _end && At(_first).Deadline <= now;
        batch = isExpired ? TakeFirst() : default;
        return isExpired;
    }

    /// <summary>Called at the end of every pass.</summary>
    public void CheckInvariants(bool isLeader, long lastRound)
    {
        Invariant.Holds(_first <= _undecided && _undecided <= _new && _new <= _end, "reads advance in the order in which they were requested");
        Invariant.Holds(isLeader || _undecided == _end, "only a leader's reads wait for a confirmation", isLeader, _end - _undecided);
        Invariant.Holds(_undecided == _new || At(_new - 1).Round <= lastRound, "a read waits for a round that was started", _new, lastRound);
    }

    private ReadBatch TakeFirst()
    {
        ReadBatch batch = At(_first).Batch;
        At(_first++) = default;
        _undecided = Math.Max(_undecided, _first);
        _new = Math.Max(_new, _first);
        return batch;
    }

    private ref Slot At(long position) => ref _ring[position & (_ring.Length - 1)];

    private void Grow()
    {
        var larger = new Slot[_ring.Length * 2];
        for (long position = _first; position < _end; position++) larger[position & (larger.Length - 1)] = At(position);
        _ring = larger;
    }

    private struct Slot(in ReadBatch batch, TimeSpan deadline)
    {
        public readonly ReadBatch Batch = batch;
        public readonly TimeSpan Deadline = deadline;
        public long Round;
        public long Index;
    }
}
