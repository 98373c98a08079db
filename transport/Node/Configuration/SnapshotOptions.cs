namespace DEngine.Configuration;

/// <summary>Options for when a snapshot replaces old log entries, and for how snapshots are sent to other nodes (<c>[raft.snapshot]</c>).</summary>
public sealed class SnapshotOptions
{
    private int? _maxLogEntriesBeforeSnapshot;

    /// <summary>Gets or sets whether snapshots replace old log entries. The default is true.</summary>
    public bool Enable { get; set; } = true;

    /// <summary>
    /// Gets or sets the number of log entries after which the next snapshot is written. The default is 100,000, and the range is 1 to 100,000,000.
    /// </summary>
    /// <remarks>
    /// If this property is not set, the snapshot also waits until the new entries are twice the size of the last snapshot, or until there are ten times the
    /// default number of them. On a node with a durable state machine, 10,000 entries are enough if they are twice the size of the last snapshot.
    /// </remarks>
    public int MaxLogEntriesBeforeSnapshot
    {
        get => _maxLogEntriesBeforeSnapshot ?? 100_000;
        set => _maxLogEntriesBeforeSnapshot = value;
    }

    /// <summary>Gets or sets the log size that triggers a snapshot, in bytes. The default is 268,435,456 (256 MiB), and the range is 1 MiB to 1 TiB.</summary>
    /// <remarks>
    /// For a small state, the limit is lower: twice the size of the last snapshot, or just that size if <see cref="MaxLogEntriesBeforeSnapshot"/> is set. The
    /// limit is always at least a quarter of this value.
    /// </remarks>
    public long MaxLogBytesBeforeSnapshot { get; set; } = 256L << 20;

    /// <summary>
    /// Gets or sets the number of log entries from before the snapshot that are kept for slow followers. The default is 5,000, and the range is 0 to
    /// 100,000,000.
    /// </summary>
    public int RetainedLogEntries { get; set; } = 5_000;

    /// <summary>
    /// Gets or sets the maximum size of a snapshot chunk in one message, in bytes. The default is 1,048,576 (1 MiB), and the range is 1 KiB to 16 MiB.
    /// </summary>
    public int ChunkSizeBytes { get; set; } = 1 << 20;

    /// <summary>Gets or sets the number of snapshots that are kept on disk. The default is 2, and the range is 1 to 100.</summary>
    public int CleanupRetainCount { get; set; } = 2;

    /// <summary>
    /// Gets or sets the maximum network bandwidth for sending snapshots, in megabits per second. The default is 0, which means no limit, and the range is 0 to
    /// 1,000,000.
    /// </summary>
    public int MaxBandwidthMbps { get; set; }

    internal bool ScalesWithState => _maxLogEntriesBeforeSnapshot is null;
}
