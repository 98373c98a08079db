using System.ComponentModel;

namespace DEngine.Storage.Faster.KeyValue;

/// <summary>How a <see cref="FasterKeyValueStore"/> uses memory and files. May differ from one start to the next.</summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed record FasterKeyValueOptions
{
    /// <summary>
    /// Memory for values, in bytes: a power of two, 4 pages to 1 TiB; while a snapshot is taken in, as much again. Beside it the order of keys is in memory
    /// (docs/operating/storage.md has the bytes per key). Default 256 MiB.
    /// </summary>
    public long MemoryBytes { get; init; } = 256L << 20;

    /// <summary>What is written at a time, in bytes: a power of two, 4 KiB to 64 MiB. Larger values are kept in several records. Default 1 MiB.</summary>
    public int PageBytes { get; init; } = 1 << 20;

    /// <summary>Size of a file, in bytes: a power of two, one page to 1 GiB. Default 64 MiB.</summary>
    public int SegmentBytes { get; init; } = 64 << 20;

    /// <summary>Memory of the hash index that finds a value, in bytes: a power of two, 4 KiB to 64 GiB; about 16 for each key. Default 64 MiB.</summary>
    public long IndexBytes { get; init; } = 64L << 20;

    /// <summary>
    /// The files are compacted when they exceed twice the values by so many bytes (docs/operating/storage.md has their bound). 1 and up; default 64 MiB.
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
