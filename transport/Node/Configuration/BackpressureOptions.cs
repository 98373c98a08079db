namespace DEngine.Configuration;

/// <summary>Limits on pending requests (<c>[raft.backpressure]</c>). When a limit is reached, the node rejects further requests as overloaded.</summary>
public sealed class BackpressureOptions
{
    /// <summary>
    /// Gets or sets the maximum number of writes that are accepted but not yet completed. The default is 10,000, and the range is 1 to 10,000,000.
    /// </summary>
    public int MaxPendingWrites { get; set; } = 10_000;

    /// <summary>
    /// Gets or sets the maximum total size of the writes that are accepted but not yet completed, in bytes. The default is 16,777,216 (16 MiB), and the range
    /// is 1 MiB to 1 TiB.
    /// </summary>
    public long MaxPendingWriteBytes { get; set; } = 16 << 20;

    /// <summary>
    /// Gets or sets the maximum number of reads that are accepted but not yet completed. The default is 10,000, and the range is 1 to 10,000,000.
    /// </summary>
    public int MaxPendingReads { get; set; } = 10_000;
}
