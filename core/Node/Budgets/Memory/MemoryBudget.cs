using DEngine.Protocol.Messages;

namespace DEngine.Core.Memory;

/// <summary>
/// The memory that a node may use, and each component's share of it. The shares overlap, and <see cref="Heap"/> makes them fit together. A burst is data
/// that temporarily accumulates beyond its share, until a snapshot or a compaction frees it.
/// </summary>
/// <param name="Bytes">The total memory, in bytes.</param>
internal sealed record MemoryBudget(long Bytes)
{
    /// <summary>
    /// The memory that a deleted key takes, as a multiple of what history counts for it. A key of 16 bytes counts as 144 bytes, but its old version takes 192
    /// and its tombstone 224.
    /// </summary>
    public const int DeletedKeyFactor = 3;

    private const int Sixteenths = 16;

    /// <summary>The maximum size of the cache. The operating system also caches the files, and releases that memory when it is needed.</summary>
    private const long CacheBytesMax = 32 << 20;

    private const long CheckpointBurstBytesMax = 48 << 20;

    /// <summary>The minimum size to which the log or a burst shrinks. A smaller size would cause a checkpoint or a pause after nearly every write.</summary>
    private const long ShrunkBytesMin = 512 << 10;

    /// <summary>The plan that divides the heap, or null if no share shrinks.</summary>
    public HeapPlan? Heap { get; init; }

    /// <inheritdoc cref="HeapShares.BufferFactor"/>
    public double BufferFactor { get; init; } = 1;

    /// <summary>The budget for keys, values and leases.</summary>
    public long DataBytes { get; init; } = Bytes / Sixteenths * 6;

    /// <summary>The largest store, with its history, that stays in memory while a snapshot from the leader is built. A larger one is released first.</summary>
    public long KeptStoreBytes => Bytes / Sixteenths * 2;

    /// <summary>Whether values count against the budget. It is false if they are stored on disk.</summary>
    public bool CountsValues { get; init; } = true;

    /// <summary>Whether the node stores its values in pages, so that history takes no space in its snapshots.</summary>
    public bool HasPages { get; init; }

    /// <summary>The multiple of <see cref="DataBytes"/> that fits on a node without peers, which never builds a second state.</summary>
    public int DataFactorAlone { get; init; } = 1;

    /// <summary>The budget for caching the most recently written or read values that are stored in pages.</summary>
    public long CacheBytes => Math.Min(Bytes / Sixteenths, CacheBytesMax);

    /// <summary>The memory that the read views of long responses may retain in addition to the newest state.</summary>
    public long ViewBytes => Bytes / Sixteenths * 2;

    public long HistoryBytes => Bytes / Sixteenths;

    public long LogBytes => Bytes / Sixteenths * 2;

    /// <summary>
    /// The budget for the log while a snapshot is being sent to a peer. The log then borrows from the budget for an incoming store, which a leader does not
    /// need.
    /// </summary>
    public long LogBytesInTransfer => Bytes / Sixteenths * 6;

    /// <summary>The amount that may accumulate while a snapshot is written, or while history is too recent to be compacted.</summary>
    public long BurstBytes => Shrink(FullBurstBytes);

    /// <summary>
    /// The limit for the <see cref="DeletionCost"/> of one command, and of all commands in progress together. A deletion is a burst of history.
    /// </summary>
    public long DeletionBytes => FullBurstBytes;

    private long FullBurstBytes => Bytes / Sixteenths * 2;

    /// <summary>Applies <see cref="BufferFactor"/> to a full size. Without pages nothing shrinks, because every save writes the whole state.</summary>
    public long Shrink(long bytes) => HasPages && BufferFactor < 1 ? Math.Max(Math.Min(bytes, ShrunkBytesMin), (long)(bytes * BufferFactor)) : bytes;

    /// <summary>
    /// Returns the amount that may accumulate during one save. A checkpoint writes what accumulated during the previous one. If writers outpace the disk, each
    /// checkpoint would therefore take longer than the last, and a larger limit only delays the moment at which they have to wait.
    /// </summary>
    /// <param name="checkpointBytes">The bytes that the last checkpoint wrote in addition to its pages.</param>
    public long BurstBytesOfSave(long checkpointBytes) => HasPages
        ? Math.Min(FullBurstBytes, Math.Max(Shrink(Math.Min(FullBurstBytes, CheckpointBurstBytesMax)), 2 * checkpointBytes))
        : FullBurstBytes;

    /// <summary>
    /// Creates the notice that reports this budget. The size is rounded down to an even number, because release 0.8 reads an odd size as a report
    /// of a full disk.
    /// </summary>
    public MemoryNotice ToNotice(long term, bool isOutgrown) => new(term, Bytes & ~1L, DataBytes, CountsValues, isOutgrown, HasPages);

    /// <summary>
    /// Returns how much history deletions may keep beyond <see cref="HistoryBytes"/>. They borrow the memory that the data leaves free, some of which they have
    /// just freed. Otherwise, a large deletion would push itself out of the history, and could not be reverted.
    /// </summary>
    /// <param name="deleted">The history that deletions take.</param>
    /// <param name="freeBytes">The unused part of the limit on data.</param>
    public long BytesBorrowedBy(StoreSize deleted, long freeBytes)
    {
        long memoryBytes = BytesOf(deleted with { IndexBytes = deleted.IndexBytes * DeletedKeyFactor });
        return freeBytes <= 0 ? 0 : memoryBytes <= freeBytes ? BytesOf(deleted) : (long)((double)BytesOf(deleted) / memoryBytes * freeBytes);
    }

    public long BytesOf(StoreSize size) => size.IndexBytes + (CountsValues ? size.ValueBytes : 0);
}
