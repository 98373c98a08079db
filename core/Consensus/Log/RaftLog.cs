using System.Numerics;
using System.Runtime.CompilerServices;
using DEngine.Protocol.Log;
using DEngine.Protocol.Primitives;

namespace DEngine.Core.Log;

/// <summary>
/// The entries that a node holds in memory: all entries after <see cref="Base"/>, without gaps. It is a ring buffer, so once it has grown, dropping a prefix
/// and appending neither allocate nor move entries. It does not track which entries are durable or committed.
/// </summary>
internal sealed class RaftLog
{
    private Entry[] _ring;
    private int _head;
    private int _count;

    /// <param name="capacity">The initial capacity in entries. It must be at least 1.</param>
    /// <param name="start">The position before the first entry.</param>
    public RaftLog(int capacity = 1024, LogPosition start = default)
    {
        Last = Base = start;
        Invariant.Holds(capacity > 0, "a log has capacity for at least one entry");
        _ring = new Entry[(int)BitOperations.RoundUpToPowerOf2((uint)capacity)];
    }

    /// <summary>The position just before the first entry held: where a snapshot ends, or the origin.</summary>
    public LogPosition Base { get; private set; }

    public long FirstIndex => Base.Index + 1;

    public long LastIndex => Last.Index;

    /// <summary>Position of the last entry, or <see cref="Base"/> when there is none.</summary>
    public LogPosition Last { get; private set; }

    /// <summary>The total size of the entries, as measured by <see cref="Entry.Size"/>.</summary>
    public long Bytes { get; private set; }

    /// <summary>The entry at <paramref name="index"/>, which must be held.</summary>
    public ref readonly Entry this[long index]
    {
        get
        {
            Invariant.Holds(index >= FirstIndex && index <= LastIndex, "the requested entry is in the log", index, LastIndex);
            return ref _ring[Slot(index)];
        }
    }

    /// <summary>
    /// Gets the term of an entry in the log, or of <see cref="Base"/>. Returns false for any other index, because a missing entry has no term at all, not term
    /// 0 (BUGS L13).
    /// </summary>
    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    public bool TryTermAt(long index, out long term)
    {
        if (index == Base.Index)
        {
            term = Base.Term;
            return true;
        }

        if (index > Base.Index && index <= LastIndex)
        {
            term = _ring[Slot(index)].Term;
            return true;
        }

        term = -1;
        return false;
    }

    public bool Contains(LogPosition position) => TryTermAt(position.Index, out long term) && term == position.Term;

    /// <summary>Holds the short commands that this node proposes.</summary>
    internal PayloadSlabs Slabs { get; } = new();

    /// <summary>
    /// Returns the payload to store for an entry that this node creates. A short command is copied into a slab, so that the caller's array is short-lived.
    /// </summary>
    internal ReadOnlyMemory<byte> Keep(EntryKind kind, ReadOnlyMemory<byte> payload) =>
        kind == EntryKind.Command && payload.Length < PayloadSlabs.OwnArrayBytesMin ? Slabs.Copy(payload.Span) : payload;

    public void Append(in Entry entry)
    {
        Invariant.Holds(entry.Index == LastIndex + 1, "entries are appended without gaps (L1)", entry.Index, LastIndex);
        Invariant.Holds(entry.Term >= Last.Term, "terms never decrease along a log (L1)", entry.Position, Last);
        if (_count == _ring.Length) Grow();
        _ring[(_head + _count) & (_ring.Length - 1)] = entry;
        _count++;
        Last = entry.Position;
        Bytes += entry.Size;
    }

    /// <summary>Removes the entry at <paramref name="index"/> and all later entries.</summary>
    public void TruncateFrom(long index)
    {
        Invariant.Holds(index >= FirstIndex && index <= LastIndex, "truncation starts at an entry that is in the log", index, LastIndex);
        while (LastIndex >= index)
        {
            ref Entry last = ref _ring[Slot(LastIndex)];
            Bytes -= last.Size;
            last = default;
            _count--;
            Last = _count == 0 ? Base : _ring[Slot(LastIndex - 1)].Position;
        }
    }

    /// <summary>Removes all entries up to and including <paramref name="index"/>, which must be in the log. Its position becomes the new base.</summary>
    public void DropThrough(long index)
    {
        Invariant.Holds(index >= FirstIndex && index <= LastIndex, "only entries that are in the log are dropped", index, LastIndex);
        LogPosition position = this[index].Position;
        while (FirstIndex <= index)
        {
            ref Entry first = ref _ring[_head];
            Bytes -= first.Size;
            Base = first.Position;
            first = default;
            _head = (_head + 1) & (_ring.Length - 1);
            _count--;
        }

        Invariant.Holds(Base == position, "the base is the last entry that was dropped", Base, position);
    }

    /// <summary>Removes all entries, because a snapshot that ends at <paramref name="position"/> has replaced them.</summary>
    public void Restart(LogPosition position)
    {
        if (_count > 0) TruncateFrom(FirstIndex);
        Last = Base = position;
    }

    /// <summary>
    /// Returns the last position at or below <paramref name="limit"/> whose term is not above <paramref name="term"/>. That is where a log that ends in that
    /// term may still match this one. Terms never decrease along a log, so a binary search finds it. For example, with the terms 1 1 4 4 6, limit 5 and term 5,
    /// the result is 4:4.
    /// </summary>
    public LogPosition LastAtOrBelow(long limit, long term)
    {
        long low = Base.Index;
        long high = Math.Min(limit, LastIndex);
        while (low < high)
        {
            long middle = low + ((high - low + 1) / 2);
            if (_ring[Slot(middle)].Term <= term) low = middle;
            else high = middle - 1;
        }

        return TryTermAt(low, out long found) ? new LogPosition(found, low) : Base;
    }

    /// <summary>
    /// Returns how many entries, starting at <paramref name="from"/>, fit within the limits. The byte limit never excludes the first entry, however large it
    /// is.
    /// </summary>
    public int CountFitting(long from, int entriesMax, long bytesMax, out long bytes)
    {
        int count = 0;
        bytes = 0;
        for (long index = from; index <= LastIndex && count < entriesMax; index++)
        {
            int size = _ring[Slot(index)].Size;
            if (count > 0 && bytes + size > bytesMax) break;
            bytes += size;
            count++;
        }

        return count;
    }

    /// <summary>
    /// Gets the entries starting at <paramref name="from"/> without copying them, as two spans because the ring buffer can wrap around. The spans are valid
    /// until the log changes.
    /// </summary>
    public void Range(long from, int count, out ReadOnlySpan<Entry> first, out ReadOnlySpan<Entry> second)
    {
        Invariant.Holds(from >= FirstIndex && from + count - 1 <= LastIndex, "the requested range is in the log", from, count);
        int start = Slot(from);
        int firstRun = Math.Min(count, _ring.Length - start);
        first = _ring.AsSpan(start, firstRun);
        second = _ring.AsSpan(0, count - firstRun);
    }

    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    private int Slot(long index) => (int)((_head + (index - FirstIndex)) & (_ring.Length - 1));

    private void Grow()
    {
        var larger = new Entry[_ring.Length * 2];
        int firstRun = Math.Min(_count, _ring.Length - _head);
        Array.Copy(_ring, _head, larger, 0, firstRun);
        Array.Copy(_ring, 0, larger, firstRun, _count - firstRun);
        _ring = larger;
        _head = 0;
    }
}
