using System.Numerics;
using DEngine.Protocol.Primitives;

namespace DEngine.Core.StateMachine.KeyValue;

/// <summary>
/// The newest records of a small tree by the hash of their keys, so that a get needs no descent (R6). A key may be missing here, but none has an older record than the
/// tree. So a record that is found is that of every view which is not older than the record. One thread writes, and any may read.
/// </summary>
/// <remarks>A table that has been replaced stays right for the views that have it: it was kept up until after they were made.</remarks>
internal sealed class KeyHints
{
    /// <summary>The table of a larger tree would not stay in the processor's cache, and would count in the memory of each key.</summary>
    private const int KeysMax = 1 << 16;

    /// <summary>A hash has one of so many slots in a row, or none. At most half of all are taken.</summary>
    private const int Ways = 4, SlotsMin = 16;

    /// <summary>A short key ends within so many bytes of its array, behind the headers of its put.</summary>
    private const int KeyReachBytes = 64;

    private readonly Slot[] _slots;
    private readonly int _mask;

    private KeyHints(int slots) => (_slots, _mask) = (new Slot[slots + Ways - 1], slots - 1);

    /// <summary>The table for a tree that has grown to so many keys; null: it is too large, or has been and is not much smaller yet.</summary>
    public static KeyHints? For(long keys, KeyHints? present)
    {
        if (keys > (present is null ? KeysMax / 2 : KeysMax)) return null;
        if (present is not null && 2 * keys <= present._mask + 1) return present;
        var grown = new KeyHints(Math.Max(SlotsMin, (int)BitOperations.RoundUpToPowerOf2((uint)(2 * keys))));
        foreach (Slot slot in present?._slots ?? [])
        {
            if (slot.Record is { } record) grown.Set(slot.Hash, record);
        }

        return grown;
    }

    /// <returns>Null: the tree has to be asked.</returns>
    public KeyValueRecord? Find(ReadOnlySpan<byte> key)
    {
        uint hash = HashOf(key);
        foreach (ref Slot slot in SlotsOf(hash))
        {
            if (slot.Hash != hash) continue;
            if (Volatile.Read(ref slot.Record) is not { } record) return null;
            KeyValueRecord.PrefetchFields(record);
            Prefetch.Beside(record, slot.DistanceOfBytes, KeyReachBytes);
            if (record.DistanceOfBytes is var distance && distance != slot.DistanceOfBytes) slot.DistanceOfBytes = distance;

            // The fields may be of different writes, so the key has the last word.
            return record.KeyBytes.SequenceEqual(key) ? record : null;
        }

        return null;
    }

    public void Set(KeyValueRecord record) => Set(HashOf(record.KeyBytes), record);

    public void PrefetchSlot(ReadOnlySpan<byte> key) => Prefetch.Element(ref SlotsOf(HashOf(key))[0]);

    public void Remove(ReadOnlySpan<byte> key)
    {
        uint hash = HashOf(key);
        foreach (ref Slot slot in SlotsOf(hash))
        {
            if (slot.Hash == hash) slot = default;
        }
    }

    /// <summary>Never 0, which is that of a free slot.</summary>
    private static uint HashOf(ReadOnlySpan<byte> key) => Crc32C.Compute(key) | (1u << 31);

    private Span<Slot> SlotsOf(uint hash) => _slots.AsSpan((int)hash & _mask, Ways);

    /// <summary>Takes the place of whatever has the same hash.</summary>
    private void Set(uint hash, KeyValueRecord record)
    {
        Span<Slot> slots = SlotsOf(hash);
        int way = -1;
        for (int i = 0; i < Ways; i++)
        {
            if (slots[i].Hash == hash || (slots[i].Hash == 0 && way < 0)) way = i;
        }

        if (way < 0) return;
        Volatile.Write(ref slots[way].Record, record);
        slots[way].Hash = hash;
    }

    private struct Slot
    {
        public KeyValueRecord? Record;
        public uint Hash;

        /// <summary>Where a reader last found the record's bytes, so that the next one waits for both at once. A wrong value only wastes a prefetch.</summary>
        public int DistanceOfBytes;
    }
}
