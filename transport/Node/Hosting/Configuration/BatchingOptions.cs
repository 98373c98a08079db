namespace DEngine.Configuration;

/// <summary>How requests are batched (<c>[raft.batching]</c>).</summary>
public sealed class BatchingOptions
{
    /// <summary>The most requests taken from the queue in one pass. Default 1000, range 1 to 100000.</summary>
    public int MaxBatchSize { get; set; } = 1000;

    /// <summary>
    /// The longest that a leader holds a write, in microseconds, so that writes which arrive close together share one disk write and one message. A lone
    /// writer and reads are not held. Default 1000, range 0 to 10000; 0 turns it off. It has no effect on Windows.
    /// </summary>
    public int GatherIntervalUs { get; set; } = 1000;
}
