namespace DEngine.Core.Memory;

/// <summary>The size of a part of the store. The overheads are those of a 64-bit process.</summary>
/// <param name="IndexBytes">The size of the keys, the leases and their supporting objects, which are always in memory.</param>
/// <param name="ValueBytes">The size of the values, which may be on disk.</param>
internal readonly record struct StoreSize(long IndexBytes, long ValueBytes)
{
    /// <summary>
    /// The overhead of a key: its row, and its share of the tree, of a page and of the dead rows that remain in slabs. Every release must use the same number,
    /// because a leader checks the limits on behalf of its followers.
    /// </summary>
    public const int KeyOverheadBytes = 176;

    /// <summary>The size of a lease, including its entries in the indexes by ID and by deadline.</summary>
    public const int LeaseBytes = 256;

    /// <summary>
    /// Returns the cost of attaching a key to a lease: a second copy of the key in the lease's set, plus the additional memory that deleting the key needs. An
    /// expiry cannot be rejected, so its memory is charged when the key gets its lease.
    /// </summary>
    public static long AttachmentBytesOf(int keyLength) => (2L * keyLength) + 240;

    /// <summary>Returns the additional memory that deleting a key uses until a compaction: a tombstone, and its entries in a tree and in the history.</summary>
    public static long DeletionBytesOf(int keyLength) => (2L * keyLength) + 192;

    public static StoreSize operator +(StoreSize left, StoreSize right) => new(left.IndexBytes + right.IndexBytes, left.ValueBytes + right.ValueBytes);

    public static StoreSize operator -(StoreSize left, StoreSize right) => new(left.IndexBytes - right.IndexBytes, left.ValueBytes - right.ValueBytes);
}
