using DEngine.Protocol.Primitives;

namespace DEngine.Core.Reads;

/// <summary>
/// Linearizable reads at a leader, in the order in which they were asked for (ReadIndex, thesis §6.4). Each waits for a round that starts after it was asked
/// for (R1), then for a quorum to confirm that round, and stays in its place meanwhile: behind those whose fate is known come those that have a round, and last
/// the new ones.
/// </summary>
internal sealed class ReadQueue
{
    private Slot[] _ring = new Slot[4];
    private long _first;
    private long _undecided;
    private long _new;
    private long _end;

    /// <summary>Whether reads wait for a round to start.</summary>
    public bool HasNew => _new < _end;

    /// <summary>When the oldest read is to be taken: at once if its fate is known, else when it expires; null when none waits.</summary>
    public TimeSpan? NextDeadline => _first == _end ? null : _first < _undecided ? TimeSpan.Zero : At(_first).Deadline;

    /// <summary>Adds reads that have just been asked for. All wait equally long.</summary>
    public void Add(in ReadBatch batch, TimeSpan deadline)
    {
        Invariant.Holds(_first == _end || deadline >= At(_end - 1).Deadline, "reads expire in the order in which they were asked for");
        if (_end - _first == _ring.Length) Grow();
        At(_end++) = new Slot(batch, deadline);
    }

    /// <summary>The new reads are confirmed by this round, which starts now.</summary>
    public void Join(long round)
    {
        Invariant.Holds(_new == _undecided || At(_new - 1).Round <= round, "rounds count on");
        for (; _new < _end; _new++) At(_new).Round = round;
    }

    /// <summary>A quorum has confirmed a round: its reads may be served once what is committed now is applied.</summary>
    public void Confirm(long round, long commitIndex)
    {
        for (; _undecided < _new && At(_undecided).Round <= round; _undecided++) At(_undecided).Index = commitIndex;
    }

    /// <summary>Leadership is lost: none of the reads that wait will be confirmed.</summary>
    public void Fail()
    {
        for (; _undecided < _end; _undecided++) At(_undecided).Index = -1;
        _new = _end;
    }

    /// <summary>Takes the oldest read if its fate is known.</summary>
    /// <param name="batch">The read.</param>
    /// <param name="index">It may be served once this index is applied; -1 when leadership was lost first.</param>
    public bool TryTake(out ReadBatch batch, out long index)
    {
        bool isDecided = _first < _undecided;
        index = isDecided ? At(_first).Index : -1;
        batch = isDecided ? TakeFirst() : default;
        return isDecided;
    }

    /// <summary>Takes the oldest read if it has expired, whatever its fate.</summary>
    public bool TryTakeExpired(TimeSpan now, out ReadBatch batch)
    {
        bool isExpired = _first < _end && At(_first).Deadline <= now;
        batch = isExpired ? TakeFirst() : default;
        return isExpired;
    }

    /// <summary>Called at the end of every pass.</summary>
    public void CheckInvariants(bool isLeader, long lastRound)
    {
        Invariant.Holds(_first <= _undecided && _undecided <= _new && _new <= _end, "reads go on in the order in which they were asked for");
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
