namespace DEngine.Storage.Faster.KeyValue;

/// <summary>Configures how a <see cref="FasterKeyValueStore"/> uses memory and files. The options may change from one startup to the next.</summary>
internal sealed record FasterKeyValueOptions
{
    /// <summary>
    /// The memory for values, in bytes: a power of two from 4 pages to 1 TiB. The default is 256 MiB. Twice as much is used while a snapshot is being loaded.
    /// In addition, the ordered keys are kept in memory (see docs/operating/sizing.md for the bytes per key).
    /// </summary>
    public long MemoryBytes { get; init; } = 256L << 20;

    /// <summary>
    /// The size of one write, in bytes: a power of two from 4 KiB to 64 MiB. The default is 1 MiB. Larger values are stored in several records.
    /// </summary>
    public int PageBytes { get; init; } = 1 << 20;

    /// <summary>Size of a file, in bytes: a power of two, one page to 1 GiB. Default 64 MiB.</summary>
    public int SegmentBytes { get; init; } = 64 << 20;

    /// <summary>Memory of the hash index that finds a value, in bytes: a power of two, 4 KiB to 64 GiB; about 16 for each key. Default 64 MiB.</summary>
    public long IndexBytes { get; init; } = 64L << 20;

    /// <summary>
    /// The files are compacted when they exceed twice the size of the values by this many bytes (see storage/Faster/README.md for their maximum size). It must
    /// be at least 1. The default is 64 MiB.
    /// </summary>
    public long GarbageBytes { get; init; } = 64L << 20;

    internal void Check()
    {
        ArgumentOutOfRangeException.ThrowIfLessThan(PageBytes, 4 << 10);
        ArgumentOutOfRangeException.ThrowIfGreaterThan(PageBytes, 64 << 20);
        ArgumentOutOfRangeException.ThrowIfLessThan(MemoryBytes, 4L * PageBytes);
        ArgumentOutOfRangeException.ThrowIfGreaterThan(MemoryBytes, 1L << 40);
        ArgumentOutOfRangeException.ThrowIfLessThan(SegmentBytes, PageBytes);
        ArgumentOutOfRangeException.ThrowIfGreaterThan(SegmentBytes, 1 << 30);
        ArgumentOutOfRangeException.ThrowIfLessThan(IndexBytes, 4 << 10);
        ArgumentOutOfRangeException.ThrowIfGreaterThan(IndexBytes, 64L << 30);
        ArgumentOutOfRangeException.ThrowIfLessThan(GarbageBytes, 1);
        if (!long.IsPow2(MemoryBytes) || !int.IsPow2(PageBytes) || !int.IsPow2(SegmentBytes) || !long.IsPow2(IndexBytes))
            throw new ArgumentException("MemoryBytes, PageBytes, SegmentBytes and IndexBytes must be powers of two.");
    }
}
