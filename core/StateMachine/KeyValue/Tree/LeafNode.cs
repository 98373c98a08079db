using System.Buffers;
using System.Runtime.CompilerServices;

namespace DEngine.Core.StateMachine.KeyValue;

/// <summary>
/// A leaf: versions in ascending order of key, held inside the node itself so that copying it is one allocation. A slot has a record, or is null and has a
/// packed row. So a put replaces either with one store, and a packed version is another object each time that it is found.
/// </summary>
internal sealed class LeafNode(long stamp) : TreeNode(stamp)
{
    /// <summary>A new block is worth its copy if it spares two objects, or a quarter of the old block.</summary>
    private const int PackedMin = 2, UnusedShare = 4;

    private RecordSlots _slots;
    private PackedRows _rows;
    private LeafCopies? _copies;

    /// <summary>For <see cref="KeyHints"/>. The writer's thread, and a leaf of its tree.</summary>
    internal LeafCopies Copies => _copies ??= new LeafCopies(this);

    /// <summary>Null where a version is packed.</summary>
    internal ReadOnlySpan<KeyValueRecord?> Objects => Slots[..Count];

    internal override byte[] LowerBound => KeyAt(0).ToArray();

    private Span<KeyValueRecord?> Slots => _slots;

    internal KeyValueRecord this[int position] => _slots[position] ?? _rows.Unpack(position);

    /// <summary>One load, so the writer may be changing the leaf. Null: the slot is free, or its version is packed.</summary>
    internal KeyValueRecord? ObjectAt(int position) => _slots[position];

    /// <summary>Where the key is, or the complement of where it would go.</summary>
    internal int Find(ReadOnlySpan<byte> key) => Search(key, Count);

    internal KeyValueRecord? RecordOf(ReadOnlySpan<byte> key) => Find(key) is >= 0 and int found ? this[found] : null;

    internal void Replace(int position, KeyValueRecord record) => Volatile.Write(ref Slots[..Count][position], record);

    internal void Insert(int position, KeyValueRecord record)
    {
        Shift(position, position + 1, Count - position);
        Slots[position] = record;
        Count++;
        if (Count == 1 || !_heads.TryInsert(position, record.KeyBytes)) Reindex(Count);
    }

    internal void RemoveAt(int position)
    {
        Shift(position + 1, position, Count - position - 1);
        Slots[--Count] = null;
        _heads.RemoveAt(position);
    }

    /// <param name="firstKept">The revision of the oldest change in history.</param>
    internal bool IsWorthPacking(long firstKept)
    {
        (int packable, int used) = (0, 0);
        foreach (KeyValueRecord? record in Objects) KeyValueRecord.PrefetchFields(record);
        for (int i = 0; i < Count; i++)
        {
            if (_slots[i] is not { } record) used += _rows.RowAt(i).Length;
            else if (MayPack(record, firstKept)) packable++;
        }

        return packable >= PackedMin || (_rows.Block is { } block && block.Length - used > block.Length / UnusedShare);
    }

    /// <summary>Makes a new block of the rows that are in use, and of the records that can do without their objects. The leaf is the writer's own.</summary>
    /// <param name="firstKept">The revision of the oldest change in history.</param>
    /// <param name="block">For the work.</param>
    internal void Pack(long firstKept, ArrayBufferWriter<byte> block)
    {
        block.ResetWrittenCount();
        for (int i = 0; i < Count; i++)
        {
            int start = block.WrittenCount;
            if (_slots[i] is not { } record) block.Write(_rows.RowAt(i));
            else if (MayPack(record, firstKept)) PackedRows.Write(block, record);
            else continue;
            (_slots[i], _rows.Starts[i]) = (null, checked((ushort)start));
        }

        _rows.Block = block.WrittenCount == 0 ? null : block.WrittenSpan.ToArray();
    }

    internal override TreeNode NewSibling(long stamp) => new LeafNode(stamp);

    internal override void AppendFrom(TreeNode right, int count) => Take((LeafNode)right, from: 0, to: Count, count);

    internal override void PrependFrom(TreeNode left, int count)
    {
        Shift(0, count, Count);
        Take((LeafNode)left, from: left.Count - count, to: 0, count);
    }

    internal override void DropFirst(int count)
    {
        Shift(count, 0, Count - count);
        DropLast(count);
    }

    internal override void DropLast(int count)
    {
        Slots[(Count - count)..Count].Clear();
        Count -= count;
        Reindex(Count);
    }

    internal override void OnReplaced(TreeNode? copy) => _copies?.Newest = (LeafNode?)copy;

    internal override ReadOnlySpan<byte> KeyAt(int position) => _slots[position] is { } record ? record.KeyBytes : _rows.KeyAt(position);

    /// <summary>History points to its records, and a long value in memory is found through its record.</summary>
    private static bool MayPack(KeyValueRecord record, long firstKept) =>
        record.ModifyRevision < firstKept && record.KeyLength <= PackedRows.KeyBytesMax && !(record.HasLongValue && record.ResidentArray is not null);

    private void Shift(int from, int to, int count)
    {
        Slots.Slice(from, count).CopyTo(Slots[to..]);
        if (_rows.Block is not null) _rows.Starts.Slice(from, count).CopyTo(_rows.Starts[to..]);
    }

    /// <summary>Rows of another block than this leaf's become records, until it is packed again.</summary>
    private void Take(LeafNode source, int from, int to, int count)
    {
        _rows.Block ??= source._rows.Block;
        source._rows.Starts.Slice(from, count).CopyTo(_rows.Starts[to..]);
        for (int i = 0; i < count; i++) _slots[to + i] = _rows.Block == source._rows.Block ? source._slots[from + i] : source[from + i];
        Count += count;
        Reindex(Count);
    }

    [InlineArray(Capacity)]
    private struct RecordSlots
    {
        private KeyValueRecord? _first;
    }
}
