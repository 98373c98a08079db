using DEngine.Protocol.Identity;
using DEngine.Protocol.Log;
using DEngine.Storage.Wal;

namespace DEngine.Storage.Faster.Log;

/// <summary>Options for a <see cref="FasterLogStorage"/>. An existing log keeps the page and segment sizes that it was created with.</summary>
public sealed record FasterLogOptions
{
    /// <summary>The minimum value of <see cref="PageBytes"/>, 4 KiB. Pages this small are intended only for tests.</summary>
    public const int PageBytesMin = 4 << 10;

    /// <summary>
    /// Gets the size of the pages that FASTER allocates and writes, in bytes: a power of two from 4 KiB to 64 MiB. The default is 1 MiB. Larger entries are
    /// split into several records.
    /// </summary>
    public int PageBytes { get; init; } = 1 << 20;

    /// <summary>
    /// Gets the number of pages that are kept in memory, whether or not they have been written: a power of two from 4 to 1024. The default is 8.
    /// </summary>
    public int PagesInMemory { get; init; } = 8;

    /// <summary>
    /// Gets the size of each log file, in bytes: a power of two from one page to 1 GiB. The default is 64 MiB. Disk space is freed in whole files.
    /// </summary>
    public int SegmentBytes { get; init; } = 64 << 20;

    /// <summary>
    /// Gets the unique ID of the data directory. It is written with every FASTER commit, and a log that belongs to another directory is rejected. The default
    /// value disables this check.
    /// </summary>
    public NodeIdentity Owner { get; init; }

    /// <inheritdoc cref="WriteAheadLogOptions.Incarnation"/>
    public uint Incarnation { get; init; }

    /// <inheritdoc cref="WriteAheadLogOptions.LifeKnown"/>
    public uint LifeKnown { get; init; }

    /// <inheritdoc cref="WriteAheadLogOptions.KeepEntry"/>
    internal Func<Entry, Entry>? KeepEntry { get; init; }

    /// <summary>The total size of the pages in memory, in bytes.</summary>
    internal long MemoryBytes => (long)PageBytes * PagesInMemory;

    internal void Check()
    {
        ArgumentOutOfRangeException.ThrowIfLessThan(PageBytes, PageBytesMin);
        ArgumentOutOfRangeException.ThrowIfGreaterThan(PageBytes, 64 << 20);
        ArgumentOutOfRangeException.ThrowIfLessThan(PagesInMemory, 4);
        ArgumentOutOfRangeException.ThrowIfGreaterThan(PagesInMemory, 1024);
        ArgumentOutOfRangeException.ThrowIfLessThan(SegmentBytes, PageBytes);
        ArgumentOutOfRangeException.ThrowIfGreaterThan(SegmentBytes, 1 << 30);
        if (!int.IsPow2(PageBytes) || !int.IsPow2(PagesInMemory) || !int.IsPow2(SegmentBytes))
            throw new ArgumentException("PageBytes, PagesInMemory and SegmentBytes must be powers of two.");
    }
}
