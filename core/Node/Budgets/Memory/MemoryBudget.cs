using DEngine.Protocol.Messages;

namespace DEngine.Core.Memory;

/// <summary>The memory that a node may use, and each part's share of it. The shares overlap, and <see cref="Heap"/> makes them fit together.</summary>
/// <param name="Bytes">All of it.</param>
internal sealed record MemoryBudget(long Bytes)
{
    private const int Sixteenths = 16;

    /// <summary>The system caches the files too, and gives that memory back when it is needed.</summary>
    private const long CacheBytesMax = 32 << 20;

    private const long CheckpointBurstBytesMax = 48 << 20;

    /// <summary>A smaller log or burst would cause a checkpoint or a pause after nearly every write.</summary>
    private const long ShrunkBytesMin = 512 << 10;

    /// <summary>Null: no share shrinks.</summary>
    public HeapPlan? Heap { get; init; }

    /// <inheritdoc cref="HeapShares.BufferFactor"/>
    public double BufferFactor { get; init; } = 1;

    /// <summary>For keys, values and leases.</summary>
    public long DataBytes { get; init; } = Bytes / Sixteenths * 6;

    /// <summary>The largest store, with its history, that stays in memory while a snapshot from the leader is built. A larger one is released first.</summary>
    public long KeptStoreBytes => Bytes / Sixteenths * 2;

    /// <summary>False: values lie on a disk, and do not count.</summary>
    public bool CountsValues { get; init; } = true;

    /// <summary>Its values lie in pages, so history takes no room in its snapshots.</summary>
    public bool HasPages { get; init; }

    /// <summary>So many times <see cref="DataBytes"/> fit on a node without peers, which builds no second state.</summary>
    public int DataFactorAlone { get; init; } = 1;

    /// <summary>For values that are in pages, and were written or read last.</summary>
    public long CacheBytes => Math.Min(Bytes / Sixteenths, CacheBytesMax);

    /// <summary>What the views of long answers may retain beyond the newest state.</summary>
    public long ViewBytes => Bytes / Sixteenths * 2;

    public long HistoryBytes => Bytes / Sixteenths;

    public long LogBytes => Bytes / Sixteenths * 2;

    /// <summary>While a snapshot is on its way to a peer, the log borrows from the room of an incoming store, which a leader does not need.</summary>
    public long LogBytesInTransfer => Bytes / Sixteenths * 6;

    /// <summary>What may gather while a snapshot is written, or while history is too young to be compacted.</summary>
    public long BurstBytes => Shrink(FullBurstBytes);

    /// <summary>For the <see cref="DeletionCost"/> of one command, and of all that are under way together. A deletion is a burst of history.</summary>
    public long DeletionBytes => FullBurstBytes;

    private long FullBurstBytes => Bytes / Sixteenths * 2;

    /// <summary>Applies <see cref="BufferFactor"/> to a full size. Without pages nothing shrinks, because every save writes the whole state.</summary>
    public long Shrink(long bytes) => HasPages && BufferFactor < 1 ? Math.Max(Math.Min(bytes, ShrunkBytesMin), (long)(bytes * BufferFactor)) : bytes;

    /// <summary>
    /// What may gather during one save. A checkpoint writes what has gathered during the one before it. So under writers that outrun the disk each would be longer
    /// than the last, and more room only delays the moment at which they wait.
    /// </summary>
    /// <param name="checkpointBytes">What the last checkpoint wrote beside its pages.</param>
    public long BurstBytesOfSave(long checkpointBytes) => HasPages
        ? Math.Min(FullBurstBytes, Math.Max(Shrink(Math.Min(FullBurstBytes, CheckpointBurstBytesMax)), 2 * checkpointBytes))
        : FullBurstBytes;

    /// <summary>The size is even, because releases before 0.5 give an odd one a meaning (<see cref="MemoryNotice.OfFullDisk"/>).</summary>
    public MemoryNotice ToNotice(long term, bool isOutgrown) => new(term, Bytes & ~1L, DataBytes, CountsValues, isOutgrown, HasPages);

    public long BytesOf(StoreSize size) => size.IndexBytes + (CountsValues ? size.ValueBytes : 0);
}
