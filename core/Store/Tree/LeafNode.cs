using System.Runtime.CompilerServices;

namespace DEngine.Core.StateMachine.KeyValue;

/// <summary>
/// A leaf, which holds the addresses of versions in ascending key order. The keys themselves are in the rows. A put replaces an address with a single memory
/// write.
/// </summary>
internal sealed class LeafNode(long stamp) : TreeNode(stamp)
{
    /// <summary>The result of <see cref="Find"/> if it encounters a newer version that its view cannot resolve.</summary>
    public const int Overtaken = int.MinValue;

    private AddressSlots _slots;

    private Span<long> Slots => _slots;

    /// <summary>The address in a slot. In a published leaf, it may be newer than the reader's view. See <see cref="TreeView.Resolve(long)"/>.</summary>
    internal long this[int position] => Volatile.Read(ref _slots[position]);

    /// <summary>Returns the position of a key, or the bitwise complement of its insertion point if it is absent.</summary>
    /// <param name="key">The key to find.</param>
    /// <param name="rows">The rows of the state.</param>
    /// <param name="view">The reader's view, or null for the writer.</param>
    internal int Find(ReadOnlySpan<byte> key, SlabTable rows, TreeView? view = null)
    {
        (int low, int high, bool isExact) = _heads.Locate(key, Count);
        if (isExact) return low;
        while (low < high)
        {
            int middle = (low + high) >>> 1;
            long address = view?.Resolve(this[middle]) ?? this[middle];
            if (address == 0) return Overtaken;
            int order = key.SequenceCompareTo(rows.KeyOf(address));
            if (order == 0) return middle;
            if (order > 0) low = middle + 1;
            else high = middle;
        }

        return ~low;
    }

    /// <returns>The address of the first version that may belong to the key, or 0 if there is none. No row is read to determine it.</returns>
    internal long Guess(ReadOnlySpan<byte> key) => _heads.Locate(key, Count) is var (low, high, _) && low < high ? this[low] : 0;

    internal void Replace(int position, long address) => Volatile.Write(ref Slots[..Count][position], address);

    internal void Insert(int position, long address, SlabTable rows)
    {
        Slots[position..Count].CopyTo(Slots[(position + 1)..]);
        Slots[position] = address;
        Count++;
        if (Count == 1 || !_heads.TryInsert(position, rows.KeyOf(address))) Reindex(rows);
    }

    internal void RemoveAt(int position)
    {
        Slots[(position + 1)..Count].CopyTo(Slots[position..]);
        Count--;
        _heads.RemoveAt(position);
    }

    internal override byte[] LowerBound(SlabTable rows) => rows.KeyOf(_slots[0]).ToArray();

    internal override TreeNode NewSibling(long stamp) => new LeafNode(stamp);

    internal override void AppendFrom(TreeNode right, int count)
    {
        ((LeafNode)right).Slots[..count].CopyTo(Slots[Count..]);
        Count += count;
    }

    internal override void PrependFrom(TreeNode left, int count)
    {
        Slots[..Count].CopyTo(Slots[count..]);
        ((LeafNode)left).Slots[(left.Count - count)..left.Count].CopyTo(Slots);
        Count += count;
    }

    internal override void DropFirst(int count)
    {
        Slots[count..Count].CopyTo(Slots);
        Count -= count;
    }

    internal override void DropLast(int count) => Count -= count;

    internal override void Reindex(SlabTable rows)
    {
        _heads.Reset(rows.KeyOf(_slots[0]), rows.KeyOf(_slots[Count - 1]));
        for (int i = 0; i < Count; i++) _heads.Set(i, rows.KeyOf(_slots[i]));
    }

    [InlineArray(Capacity)]
    private struct AddressSlots
    {
        private long _first;
    }
}
