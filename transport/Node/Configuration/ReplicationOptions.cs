namespace DEngine.Configuration;

/// <summary>Options for heartbeats and log replication (<c>[raft.replication]</c>).</summary>
public sealed class ReplicationOptions
{
    /// <summary>
    /// Gets or sets the interval between the leader's heartbeats, in milliseconds. It must be less than half of
    /// <see cref="ElectionOptions.ElectionTimeoutMinMs"/>, so that one lost heartbeat does not start an election. The default is 100, and the range is 1 to
    /// 30,000.
    /// </summary>
    public int HeartbeatIntervalMs { get; set; } = 100;

    /// <summary>Gets or sets the maximum number of entries in one message to a follower. The default is 1,000, and the range is 1 to 100,000.</summary>
    public int AppendEntriesMaxEntries { get; set; } = 1000;
}
