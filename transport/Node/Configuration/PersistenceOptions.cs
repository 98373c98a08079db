namespace DEngine.Configuration;

/// <summary>Options for write durability (<c>[raft.persistence]</c>).</summary>
public sealed class PersistenceOptions
{
    /// <summary>
    /// Gets or sets whether a write is acknowledged before or after it is flushed to disk (fsync). The default is <see cref="PersistenceStrategy.DiskFirst"/>.
    /// </summary>
    /// <remarks>
    /// With <see cref="PersistenceStrategy.MemFirst"/>, no acknowledged write is lost if a minority of the nodes loses power. If a majority loses power at the
    /// same time, acknowledged writes can be lost, and the cluster reports this. See docs/operating/recovery.md.
    /// </remarks>
    public PersistenceStrategy Strategy { get; set; } = PersistenceStrategy.DiskFirst;

    /// <summary>
    /// Gets or sets when the log is flushed to disk under the <see cref="PersistenceStrategy.MemFirst"/> strategy, which acknowledges writes before the flush.
    /// The default is <see cref="FlushPolicy.Immediate"/>. The setting has no effect with <see cref="PersistenceStrategy.DiskFirst"/>.
    /// </summary>
    public FlushPolicy FlushPolicy { get; set; } = FlushPolicy.Immediate;

    /// <summary>
    /// Gets or sets the maximum number of acknowledged entries that are not yet flushed to disk under the <see cref="PersistenceStrategy.MemFirst"/> strategy.
    /// At this limit, acknowledgments wait for the flush. The default is 10,000, and the range is 1 to 10,000,000.
    /// </summary>
    /// <remarks>If the <see cref="BatchFlush.Threshold"/> of the flush policy is higher, that threshold is the limit instead.</remarks>
    public int MaxBufferedEntries { get; set; } = 10_000;

    /// <summary>
    /// Has no effect in this version, because only one flush runs at a time. Gets or sets the number of threads that flush the log in the background. The
    /// default is 1, and the range is 1 to 64.
    /// </summary>
    public int FlushWorkers { get; set; } = 1;
}

/// <summary>Specifies what a majority of the voters must have done with a write before it is acknowledged.</summary>
public enum PersistenceStrategy
{
    /// <summary>A write is acknowledged after a majority has flushed it to disk (fsync).</summary>
    DiskFirst,

    /// <summary>A write is acknowledged after a majority has passed it to the operating system. It is flushed to disk in the background.</summary>
    MemFirst,
}

/// <summary>
/// Specifies when the log is flushed to disk (fsync) under the <see cref="PersistenceStrategy.MemFirst"/> strategy, which acknowledges writes before the flush.
/// </summary>
public sealed class FlushPolicy
{
    /// <summary>Gets a policy that flushes immediately (<c>flush_policy = "Immediate"</c>).</summary>
    public static FlushPolicy Immediate => new();

    /// <summary>
    /// Gets or sets the limits at which a batch of entries is flushed, or null to flush immediately. In a configuration file, write <c>flush_policy = { Batch =
    /// { threshold = 100, interval_ms = 20 } }</c>.
    /// </summary>
    public BatchFlush? Batch { get; set; }
}

/// <summary>The limits of a batched flush policy. The log is flushed to disk as soon as either limit is reached.</summary>
public sealed class BatchFlush
{
    /// <summary>Gets or sets the number of unflushed entries that triggers a flush. The default is 100, and the range is 1 to 1,000,000.</summary>
    public int Threshold { get; set; } = 100;

    /// <summary>Gets or sets the maximum time that an entry waits for a flush, in milliseconds. The default is 20, and the range is 1 to 60,000.</summary>
    public int IntervalMs { get; set; } = 20;
}
