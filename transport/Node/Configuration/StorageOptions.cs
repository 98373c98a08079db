namespace DEngine.Configuration;

/// <summary>
/// Options for the storage backends of the Raft log and the key-value store, and for the scrub, a background check for disk corruption (<c>[storage]</c>).
/// </summary>
public sealed class StorageOptions
{
    /// <summary>Gets or sets the storage backend for the Raft log. The default is <see cref="LogStorageKind.Wal"/>.</summary>
    public LogStorageKind Log { get; set; } = LogStorageKind.Wal;

    /// <summary>Gets or sets the storage backend for the key-value store. The default is <see cref="StateMachineKind.Paged"/>.</summary>
    public StateMachineKind StateMachine { get; set; } = StateMachineKind.Paged;

    /// <summary>
    /// Gets or sets the memory that the <see cref="StateMachineKind.Faster"/> storage backend uses for its newest values, in bytes, rounded down to a power of
    /// two. The default is 256 MiB, and the range is 4 MiB to 1 TiB.
    /// </summary>
    public long FasterMemoryBytes { get; set; } = 256L << 20;

    /// <summary>
    /// Gets or sets the memory that the <see cref="StateMachineKind.Faster"/> storage backend uses for its index, in bytes, rounded down to a power of two. The
    /// default is 64 MiB, and the range is 4 KiB to 64 GiB.
    /// </summary>
    public long FasterIndexBytes { get; set; } = 64L << 20;

    /// <summary>
    /// Gets or sets when the files of the <see cref="StateMachineKind.Faster"/> storage backend are compacted: once they exceed twice the size of the current
    /// values, plus this number of bytes. The default is 64 MiB, and the range is 4 MiB to 1 TiB. See docs/operating/storage.md.
    /// </summary>
    public long FasterGarbageBytes { get; set; } = 64L << 20;

    /// <summary>
    /// Gets or sets the rate at which the background scrub checks for disk corruption, in MB (1,000,000 bytes) per second. The default is 4, and the range is 0
    /// to 10,000. 0 disables the scrub.
    /// </summary>
    /// <remarks>The rate applies separately to the log and to snapshots. See docs/operating/recovery.md.</remarks>
    public int ScrubMbPerSecond { get; set; } = 4;

    /// <summary>
    /// Gets or sets the minimum time from the start of one scrub (a background check for disk corruption) to the start of the next, in seconds. The default is
    /// 3,600, and the range is 1 to 31,536,000.
    /// </summary>
    public int ScrubIntervalSecs { get; set; } = 3_600;
}

/// <summary>Specifies the storage backend for the Raft log.</summary>
public enum LogStorageKind
{
    /// <summary>The log is stored on disk, in a write-ahead log (WAL).</summary>
    Wal,

    /// <summary>The log is kept only in memory. A node that stops loses its votes and log entries, so use this only for tests.</summary>
    Memory,

    /// <summary>The log is stored on disk, with Microsoft's FASTER storage library.</summary>
    Faster,
}

/// <summary>Specifies the storage backend for the key-value store.</summary>
public enum StateMachineKind
{
    /// <summary>Keys and values are kept in memory, and are rebuilt from the snapshot and the log at startup.</summary>
    Memory,

    /// <summary>
    /// Keys are kept in memory, and values on disk with Microsoft's FASTER storage library, so the store can be larger than memory. Both are rebuilt from the
    /// snapshot and the log at startup.
    /// </summary>
    Faster,

    /// <summary>The key-value store is disabled, and the node runs only the application's state machines.</summary>
    None,

    /// <summary>
    /// Keys are kept in memory, and values in immutable files (pages) on disk and in a cache. A snapshot writes only new data. If the node has no disk or
    /// snapshots are disabled, everything is kept in memory.
    /// </summary>
    Paged,
}
