namespace DEngine.Storage.Wal.Format;

/// <summary>The kind of a log record. These values are stored on disk, so never renumber them.</summary>
internal enum RecordKind : byte
{
    /// <summary>
    /// One entry. If its index already exists, it replaces that entry and discards the later ones, so that one record is both a truncation and an append.
    /// </summary>
    Entry = 1,

    /// <summary>Term and vote.</summary>
    HardState = 2,

    /// <summary>Every entry from the index on is forgotten.</summary>
    Truncate = 3,

    /// <summary>One entry that restarts the log at any index, because a snapshot covers the entries before it.</summary>
    Restart = 4,

    /// <summary>The entries before the index are no longer needed, nor are the segments before the given one.</summary>
    Drop = 5,

    /// <summary>The node's durability mode and recovery reason from this record on. See <see cref="LogIncarnation"/>.</summary>
    Life = 6,

    /// <summary>
    /// Replaces records that can no longer be read. The payload covers their space, and the term field holds the checksum to which the next record is chained.
    /// </summary>
    Lost = 7,

    /// <summary>One lost entry, restored at its index. It replaces the entry at that index, and keeps the later ones.</summary>
    Fill = 8,
}
