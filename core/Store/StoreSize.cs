namespace DEngine.Core.Memory;

/// <summary>What a part of the store takes. The overheads are those of a 64-bit process.</summary>
/// <param name="IndexBytes">Keys, leases and the objects around them, which are always in memory.</param>
/// <param name="ValueBytes">Values, which may lie on a disk.</param>
internal readonly record struct StoreSize(long IndexBytes, long ValueBytes)
{
    /// <summary>A row, its share of the tree and of a page, and of the dead rows that wait in slabs. Every release charges the same, for a leader judges its followers.</summary>
    public const int KeyOverheadBytes = 176;

    /// <summary>A lease, and its places among the ids and the deadlines.</summary>
    public const int LeaseBytes = 256;

    /// <summary>
    /// A second copy of the key in its lease's set, and what deleting the key takes beyond that copy. An expiry cannot be refused, so its memory is charged when
    /// the key gets its lease.
    /// </summary>
    public static long AttachmentBytesOf(int keyLength) => (2L * keyLength) + 240;

    /// <summary>
    /// What deleting a key takes beyond the key's share of the data, until a compaction: a tombstone, and its places in a tree and in history.
    /// </summary>
    public static long DeletionBytesOf(int keyLength) => (2L * keyLength) + 192;

    public static StoreSize operator +(StoreSize left, StoreSize right) => new(left.IndexBytes + right.IndexBytes, left.ValueBytes + right.ValueBytes);

    public static StoreSize operator -(StoreSize left, StoreSize right) => new(left.IndexBytes - right.IndexBytes, left.ValueBytes - right.ValueBytes);
}
