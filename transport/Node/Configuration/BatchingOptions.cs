namespace DEngine.Configuration;

/// <summary>Options for request batching (<c>[raft.batching]</c>).</summary>
public sealed class BatchingOptions
{
    /// <summary>Gets or sets the maximum number of requests in one batch. The default is 1,000, and the range is 1 to 100,000.</summary>
    public int MaxBatchSize { get; set; } = 1000;

    /// <summary>
    /// Gets or sets the maximum time that the leader delays a write, in microseconds, so that writes that arrive close together share one disk write and one
    /// message. The default is 1,000, and the range is 0 to 10,000. 0 disables the delay.
    /// </summary>
    /// <remarks>Reads, and writes from a single writer, are not delayed. The setting has no effect on Windows.</remarks>
    public int GatherIntervalUs { get; set; } = 1000;
}
