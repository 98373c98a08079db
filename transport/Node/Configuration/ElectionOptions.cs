namespace DEngine.Configuration;

/// <summary>
/// Options for the election timeout, which is how long a follower waits without a leader before it starts an election (<c>[raft.election]</c>). Each timeout is
/// chosen at random between the minimum and the maximum, so that split votes are rare (Raft paper, section 5.2).
/// </summary>
public sealed class ElectionOptions
{
    /// <summary>
    /// Gets or sets the minimum election timeout, in milliseconds. It must be more than twice <see cref="ReplicationOptions.HeartbeatIntervalMs"/>. The default
    /// is 1,000, and the range is 10 to 60,000.
    /// </summary>
    public int ElectionTimeoutMinMs { get; set; } = 1000;

    /// <summary>
    /// Gets or sets the maximum election timeout, in milliseconds. It must be greater than <see cref="ElectionTimeoutMinMs"/>. The default is 2,000, and the
    /// range is 11 to 120,000.
    /// </summary>
    public int ElectionTimeoutMaxMs { get; set; } = 2000;
}
