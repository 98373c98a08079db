using DEngine.Protocol.Primitives;

namespace DEngine.Core.StateMachine.KeyValue;

/// <summary>
/// Caches the records that gets have copied out of the slabs, so that the next get of a key needs neither a tree descent nor a copy. The writer does not
/// update the cache. It only sets a mark: it stores the revision of each change in a table that is indexed by the key's hash. A cached record is current as
/// long as its key's mark is not later than the state that the record was read from (R6). Any thread may read and add records.
/// </summary>
/// <param name="marks">The number of marks, which must be a power of two. Keys that share a mark only cause each other extra copies.</param>
/// <param name="bytesMax">The limit on the total size of the records.</param>
internal sealed class RecentReads(int marks, long bytesMax)
{
    /// <summary>The number of consecutive slots in which a key's record may be stored.</summary>
    private const int Ways = 4;

    private const int SlotsPerMark = 8;

    /// <summary>The overhead of a record, in addition to its key and value.</summary>
    private const int EntryBytes = 128;

    /// <summary>
    /// A full table is discarded after it has rejected this many records per slot. Reads that cover very many keys therefore rarely pay for adding a record.
    /// </summary>
    private const int RejectionsPerSlot = 4;

    /// <summary>The marks: the revision of the last change, indexed by key hash.</summary>
    private readonly long[] _changedAt = new long[marks];

    /// <summary>The table, which is null until a record is added.</summary>
    private volatile Table? _table;

    /// <summary>Lowers the size limit for records that are added from now on.</summary>
    public void Limit(long bytes)
    {
        if (bytes < bytesMax) bytesMax = bytes;
    }

    /// <summary>Marks a key as changed. Call it on the writer's thread, before the change is published.</summary>
    public void OnChanging(ReadOnlySpan<byte> key, long revision) => Volatile.Write(ref MarkOf(Crc32C.Compute(key)), revision);

    /// <returns>The cached record, or null if the key has to be looked up in the tree.</returns>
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
    /// <param name="record">A record that has not been shared with another thread yet.</param>
    /// <param name="appliedIndex">The applied index of the published state that the record was read from.</param>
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

        // A race on this counter only changes when the table is discarded.
        if (++table.Rejections > marks * SlotsPerMark * RejectionsPerSlot) _table = null;
    }
#pragma warning restore RS0030

    private static long BytesOf(KeyValueRecord record) => EntryBytes + record.Key.Length + record.Value.Length;

    private ref long MarkOf(uint hash) => ref _changedAt[hash & (uint)(marks - 1)];

    private sealed class Table(int slots)
    {
        public long Bytes;
        public int Rejections;

        private readonly KeyValueRecord?[] _slots = new KeyValueRecord?[slots + Ways - 1];

        public Span<KeyValueRecord?> SlotsOf(uint hash) => _slots.AsSpan((int)(hash & (uint)(slots - 1)), Ways);
    }
}
