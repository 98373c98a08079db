namespace DEngine.Core.Nodes;

/// <summary>
/// Holds items that are waiting for a response. Their IDs count up from an unpredictable start, so a response to an earlier incarnation of this node matches
/// nothing (BUGS R5). All items have the same timeout, so they expire in the order of arrival. The table is a ring buffer, which needs no hashing and always
/// keeps that order.
/// </summary>
internal sealed class WaitingTable<T>(ulong firstId)
{
    private Slot[] _ring = new Slot[4];
    private ulong _first = firstId;
    private ulong _next = firstId;

    /// <summary>The number of waiting items.</summary>
    public int Count { get; private set; }

    /// <summary>The time at which the oldest item expires, or null if nothing is waiting.</summary>
    public TimeSpan? NextDeadline
    {
        get
        {
            SkipEmpty();
            return _first == _next ? null : _ring[Index(_first)].Deadline;
        }
    }

    public ulong Add(in T item, TimeSpan deadline)
    {
        if (_next - _first == (ulong)_ring.Length) Grow();
        ulong id = _next++;
        _ring[Index(id)] = new Slot(true, deadline, item);
        Count++;
        return id;
    }

    public bool TryFind(ulong id, out T item)
    {
        bool isWaiting = id - _first < _next - _first && _ring[Index(id)].IsWaiting;
        item = isWaiting ? _ring[Index(id)].Item : default!;
        return isWaiting;
    }

    public bool TryRemove(ulong id, out T item)
    {
        if (!TryFind(id, out item)) return false;
        Take(id);
        return true;
    }

    /// <summary>Removes the oldest item if it has expired at <paramref name="now"/>.</summary>
    public bool TryRemoveExpired(TimeSpan now, out T item)
    {
        if (NextDeadline is { } deadline && deadline <= now)
        {
            item = Take(_first);
            return true;
        }

        item = default!;
        return false;
    }

    /// <summary>Removes the oldest item, whether or not it has expired.</summary>
    public bool TryRemoveOldest(out T item) => TryRemoveExpired(TimeSpan.MaxValue, out item);

    private T Take(ulong id)
    {
        ref Slot slot = ref _ring[Index(id)];
        T item = slot.Item;
        slot = default;
        Count--;
        SkipEmpty();
        return item;
    }

    private void SkipEmpty()
    {
        while (_first != _next && !_ring[Index(_first)].IsWaiting) _first++;
    }

    private int Index(ulong id) => (int)(id & (ulong)(_ring.Length - 1));

    private void Grow()
    {
        var larger = new Slot[_ring.Length * 2];
        for (ulong id = _first; id != _next; id++) larger[id & (ulong)(larger.Length - 1)] = _ring[Index(id)];
        _ring = larger;
    }

    private readonly record struct Slot(bool IsWaiting, TimeSpan Deadline, T Item);
}
