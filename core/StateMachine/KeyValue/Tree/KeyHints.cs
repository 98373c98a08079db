using System.Numerics;
using System.Runtime.CompilerServices;
using DEngine.Protocol.Primitives;

namespace DEngine.Core.StateMachine.KeyValue;

/// <summary>
/// The leaves of a small tree by the hash of their keys, so that a get needs no descent (R6). A hint may be missing or wrong, but it leads only to the newest copy of
/// a leaf. So a record that is found is that of every view which is not older than the record. One thread writes, and any may read.
/// </summary>
/// <remarks>
/// It names leaves and not records, so that replacing a record does not touch it. A table with young objects all over it would be searched in every collection.
/// </remarks>
internal sealed class KeyHints
{
    /// <summary>The table of a larger tree would not stay in the processor's cache, and would count in the memory of each key.</summary>
    private const int KeysMax = 1 << 16;

    /// <summary>A hash has one of so many slots in a row, or none. At most half of all are taken.</summary>
    private const int Ways = 4, SlotsMin = 16;

    private readonly Slot[] _slots;
    private readonly int _mask;

    private KeyHints(int slots) => (_slots, _mask) = (new Slot[slots + Ways - 1], slots - 1);

    /// <summary>The table for a tree that has grown to so many keys; null: it is too large, or has been and is not much smaller yet.</summary>
    public static KeyHints? For(TreeNode root, long keys, KeyHints? present)
    {
        if (keys > (present is null ? KeysMax / 2 : KeysMax)) return null;
        if (present is not null && 2 * keys <= present._mask + 1) return present;
        var grown = new KeyHints(Math.Max(SlotsMin, (int)BitOperations.RoundUpToPowerOf2((uint)(2 * keys))));
        grown.SetAll(root);
        return grown;
    }

    /// <returns>Null: the tree has to be asked.</returns>
    public KeyValueRecord? Find<TSteps>(TreeView view, ReadOnlySpan<byte> key)
        where TSteps : struct, ISteps
    {
        foreach (ref Slot slot in SlotsOf(key, out byte tag))
        {
            if (slot.Tag != tag) continue;
            if (slot.Leaf is not { } copies) return null;
            slot.PrefetchRecord(copies);
            if (copies.Newest is not { } leaf) return null;
            TSteps.Step();

            // The fields may be of different writes, so the key has the last word.
            if (leaf.ObjectAt(slot.Position) is { } record && record.KeyBytes.SequenceEqual(key))
            {
                slot.OnFound(copies, record);
                return record;
            }

            // A later leaf may be changing, so it cannot be searched.
            if (view.IsLater(leaf) || leaf.Find(key) is not (>= 0 and int found)) return null;
            if (slot.Position != found) slot.Position = (byte)found;
            return leaf[found];
        }

        return null;
    }

    /// <summary>For the keys of a node that they have moved to.</summary>
    public void SetAll(TreeNode node)
    {
        for (int position = 0; position < node.Count; position++)
        {
            if (node is LeafNode leaf) Set(leaf, position);
            else SetAll(((BranchNode)node).Children[position]);
        }
    }

    /// <summary>Takes the place of whatever has the same hash.</summary>
    public void Set(LeafNode leaf, int position)
    {
        Span<Slot> slots = SlotsOf(leaf.KeyAt(position), out byte tag);
        int way = -1;
        for (int i = 0; i < Ways; i++)
        {
            if (slots[i].Tag == tag || (slots[i].Tag == 0 && way < 0)) way = i;
        }

        if (way >= 0) (slots[way].Leaf, slots[way].Tag, slots[way].Position) = (leaf.Copies, tag, (byte)position);
    }

    public void Remove(ReadOnlySpan<byte> key)
    {
        foreach (ref Slot slot in SlotsOf(key, out byte tag))
        {
            if (slot.Tag == tag) slot = default;
        }
    }

    private Span<Slot> SlotsOf(ReadOnlySpan<byte> key, out byte tag)
    {
        uint hash = Crc32C.Compute(key);
        tag = (byte)Math.Max(1, hash >> 24);
        return _slots.AsSpan((int)hash & _mask, Ways);
    }

    /// <summary>Sixteen bytes. Readers correct position and distances without a lock: whatever comes of a race is only a wrong hint.</summary>
    private struct Slot
    {
        /// <summary>A short key ends within so many bytes of its array, behind the headers of its put.</summary>
        private const int KeyReachBytes = 64;

        public LeafCopies? Leaf;

        /// <summary>Where a reader last found the record, and from there its bytes, so that the next one waits for both and for the leaf at once.</summary>
        private int _distanceOfRecord;
        private short _distanceOfBytes;

        /// <summary>The top of the hash; 0: the slot is free.</summary>
        public byte Tag;

        /// <summary>In the leaf, until the key's neighbours come or go.</summary>
        public byte Position;

        [MethodImpl(MethodImplOptions.AggressiveInlining)]
        public readonly void PrefetchRecord(LeafCopies copies)
        {
            Prefetch.Beside(copies, _distanceOfRecord, KeyValueRecord.FieldBytes);
            Prefetch.Beside(copies, _distanceOfRecord + _distanceOfBytes, KeyReachBytes);
        }

        [MethodImpl(MethodImplOptions.AggressiveInlining)]
        public void OnFound(LeafCopies copies, KeyValueRecord record)
        {
            (int ofRecord, short ofBytes) = (Prefetch.Distance(copies, record), (short)record.DistanceOfBytes);
            if (ofRecord != _distanceOfRecord || ofBytes != _distanceOfBytes) (_distanceOfRecord, _distanceOfBytes) = (ofRecord, ofBytes);
        }
    }
}

/// <summary>Follows a leaf from copy to copy, so that a copy changes one pointer and not the hints of all its keys.</summary>
internal sealed class LeafCopies(LeafNode leaf)
{
    private volatile LeafNode? _newest = leaf;

    /// <summary>Set before a view with that copy is published; null: the leaf has left the tree.</summary>
    public LeafNode? Newest
    {
        get => _newest;
        set => _newest = value;
    }
}
