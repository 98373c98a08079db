namespace DEngine.Configuration;

/// <summary>Options for read consistency (<c>[raft.read_consistency]</c>).</summary>
public sealed class ReadConsistencyOptions
{
    /// <summary>Gets or sets the consistency level of reads that do not specify one. The default is <see cref="ReadPolicy.LinearizableRead"/>.</summary>
    public ReadPolicy DefaultPolicy { get; set; } = ReadPolicy.LinearizableRead;

    /// <summary>
    /// Gets or sets how long the leader serves lease reads after a quorum has confirmed its leadership, in milliseconds. The default is 500, and the range is 1
    /// to 60,000.
    /// </summary>
    /// <remarks>
    /// Allowing for 5% drift on each of two clocks, the duration must be less than <see cref="ElectionOptions.ElectionTimeoutMinMs"/>, so that no other leader
    /// can be elected while the lease is valid.
    /// </remarks>
    public int LeaseDurationMs { get; set; } = 500;

    /// <summary>Gets or sets whether a request may specify a consistency level other than <see cref="DefaultPolicy"/>. The default is true.</summary>
    public bool AllowClientOverride { get; set; } = true;
}

/// <summary>Specifies the consistency level of a read. The values are ordered from strongest to weakest.</summary>
public enum ReadPolicy
{
    /// <summary>The read sees every write that was acknowledged before it began. The leader confirms its leadership with a quorum (ReadIndex).</summary>
    LinearizableRead,

    /// <summary>
    /// The read sees every write that was acknowledged before it began, provided that clocks drift by less than 5%. While its lease is valid, the leader
    /// responds without contacting a quorum.
    /// </summary>
    LeaseRead,

    /// <summary>The read returns the state that the receiving node has applied, which may be stale.</summary>
    EventualConsistency,
}
