using System.Runtime.CompilerServices;

namespace DEngine.Core.StateMachine.KeyValue;

/// <summary>A leaf: records in ascending order of key, held inside the node itself so that copying it is one allocation.</summary>
internal sealed class LeafNode(long stamp) : TreeNode(stamp)
{
    private RecordSlots _slots;

    internal ReadOnlySpan<KeyValueRecord> Records => Slots[..Count];

    internal override byte[] LowerBound => _slots[0].KeyBytes.ToArray();

    private Span<KeyValueRecord> Slots => _slots;

    /// <summary>Where the key is, or the complement of where it would go.</summary>
    internal int Find(ReadOnlySpan<byte> key) => Search(key, Count);

    internal KeyValueRecord? RecordOf(ReadOnlySpan<byte> key) => Find(key) is >= 0 and int found ? _slots[found] : null;

    internal void Replace(int position, KeyValueRecord record) => Volatile.Write(ref Slots[..Count][position], record);

    internal void Insert(int position, KeyValueRecord record)
    {
        Slots[position..Count].CopyTo(Slots[(position + 1)..]);
        Slots[position] = record;
        Count++;
        if (Count == 1 || !_heads.TryInsert(position, record.KeyBytes)) Reindex(Count);
    }

    internal void RemoveAt(int position)
    {
        Slots[(position + 1)..Count].CopyTo(Slots[position..]);
        Slots[--Count] = null!;
        _heads.RemoveAt(position);
    }

    internal override TreeNode NewSibling(long stamp) => new LeafNode(stamp);

    internal override void AppendFrom(TreeNode right, int count)
    {
        ((LeafNode)right).Slots[..count].CopyTo(Slots[Count..]);
        Count += count;
        Reindex(Count);
    }

    internal override void PrependFrom(TreeNode left, int count)
    {
        Slots[..Count].CopyTo(Slots[count..]);
        ((LeafNode)left).Slots[(left.Count - count)..left.Count].CopyTo(Slots);
        Count += count;
        Reindex(Count);
    }

    internal override void DropFirst(int count)
    {
        Slots[count..Count].CopyTo(Slots);
        DropLast(count);
    }

    internal override void DropLast(int count)
    {
        Slots[(Count - count)..Count].Clear();
        Count -= count;
        Reindex(Count);
    }

    private protected override ReadOnlySpan<byte> KeyAt(int position) => _slots[position].KeyBytes;

    [InlineArray(Capacity)]
    private struct RecordSlots
    {
        private KeyValueRecord _first;
    }
}
