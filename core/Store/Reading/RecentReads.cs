using DEngine.Protocol.Primitives;

namespace DEngine.Core.StateMachine.KeyValue;

/// <summary>
/// The records that gets have copied out of the slabs, so that the next get of a key needs neither a descent nor a copy. The writer only marks which keys it changes.
/// A record is current while its key's mark is not later than the state that it was read from (R6). Any thread reads and adds.
/// </summary>
/// <param name="marks">How many; a power of two. Keys that share a mark only cost each other a copy.</param>
/// <param name="bytesMax">Of the records.</param>
internal sealed class RecentReads(int marks, long bytesMax)
{
    /// <summary>A key has one of so many slots in a row, or none.</summary>
    private const int Ways = 4;

    private const int SlotsPerMark = 8;

    /// <summary>What a record takes beside key and value.</summary>
    private const int EntryBytes = 128;

    /// <summary>A full table is dropped after it has turned away so many records for each slot. So reads of very many keys rarely pay for adding one.</summary>
    private const int RefusalsPerSlot = 4;

    /// <summary>By the hash of a key, the revision of its last change.</summary>
    private readonly long[] _changedAt = new long[marks];

    /// <summary>Null until the first get.</summary>
    private volatile Table? _table;

    /// <summary>Lowers the bytes that it may take from now on.</summary>
    public void Limit(long bytes)
    {
        if (bytes < bytesMax) bytesMax = bytes;
    }

    /// <summary>The writer's thread, before it publishes the change.</summary>
    public void OnChanging(ReadOnlySpan<byte> key, long revision) => Volatile.Write(ref MarkOf(Crc32C.Compute(key)), revision);

    /// <returns>Null: the key has to be looked up.</returns>
    public KeyValueRecord? Find(ReadOnlySpan<byte> key)
    {
        if (_table is not { } table) return null;
        uint hash = Crc32C.Compute(key);
        long changedAt = Volatile.Read(ref MarkOf(hash));
        foreach (KeyValueRecord? recent in table.SlotsOf(hash))
        {
            if (recent is null) break;
            if (recent.Origin.Hash == hash && recent.KeyBytes.SequenceEqual(key)) return recent.Origin.AppliedIndex >= changedAt ? recent : null;
        }

        return null;
    }

#pragma warning disable RS0030 // Readers share the table.
    /// <param name="record">No other thread has it yet.</param>
    /// <param name="appliedIndex">Of the published state that it is from.</param>
    public void Add(KeyValueRecord record, long appliedIndex)
    {
        if (record.Value.Length >= SlabValues.LargeBytesMin || BytesOf(record) > bytesMax) return;
        Table table = _table ??= new Table(marks * SlotsPerMark);
        uint hash = Crc32C.Compute(record.KeyBytes);
        record.Origin = (hash, appliedIndex);
        foreach (ref KeyValueRecord? slot in table.SlotsOf(hash))
        {
            KeyValueRecord? old = slot;
            if (old is not null && old.Origin.Hash != hash) continue;
            long moreBytes = BytesOf(record) - (old is null ? 0 : BytesOf(old));
            if (Volatile.Read(ref table.Bytes) + moreBytes > bytesMax) break;
            if (Interlocked.CompareExchange(ref slot, record, old) == old && moreBytes != 0) Interlocked.Add(ref table.Bytes, moreBytes);
            return;
        }

        // A count that threads get wrong only moves the moment.
        if (++table.Refusals > marks * SlotsPerMark * RefusalsPerSlot) _table = null;
    }
#pragma warning restore RS0030

    private static long BytesOf(KeyValueRecord record) => EntryBytes + record.Key.Length + record.Value.Length;

    private ref long MarkOf(uint hash) => ref _changedAt[hash & (uint)(marks - 1)];

    private sealed class Table(int slots)
    {
        public long Bytes;
        public int Refusals;

        private readonly KeyValueRecord?[] _slots = new KeyValueRecord?[slots + Ways - 1];

        public Span<KeyValueRecord?> SlotsOf(uint hash) => _slots.AsSpan((int)(hash & (uint)(slots - 1)), Ways);
    }
}
