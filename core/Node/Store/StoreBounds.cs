namespace DEngine.Core.Nodes;

/// <summary>The limits on how much the key-value store keeps. The leader's settings apply, and reach the other nodes through the log.</summary>
internal sealed record StoreBounds
{
    /// <summary>
    /// Changes older than this are compacted. Zero means no age limit. Age is measured in cluster time, which does not advance while all nodes are stopped.
    /// </summary>
    public TimeSpan HistoryAgeMax { get; init; } = TimeSpan.FromHours(1);

    /// <summary>The bytes of memory that old versions may use, or 0 for no limit.</summary>
    public long HistoryBytesMax { get; init; } = 64 << 20;

    /// <summary>Replaces the default of <see cref="HistoryBytesMax"/> if all members that store data have pages.</summary>
    public long PagedHistoryBytesMax { get; init; } = 2L << 30;

    /// <summary>
    /// Replaces <see cref="PagedHistoryBytesMax"/> while a client does its own compaction. There is still a limit, because the leader knows nothing about its
    /// followers' disks.
    /// </summary>
    public long ClientHistoryBytesMax { get; init; } = 8L << 30;

    /// <summary>Whether <see cref="HistoryBytesMax"/> is only a default, which a voter's memory budget or a lack of disk space may lower.</summary>
    public bool YieldsToBudget { get; init; }

    /// <summary>The number of revisions with a change that are kept, or 0 for no limit.</summary>
    public long HistoryRevisionsMax { get; init; }

    /// <summary>How often <see cref="HistoryRevisionsMax"/> is enforced, as in etcd's revision mode. Zero means continuously.</summary>
    public TimeSpan HistoryRevisionsInterval { get; init; }

    /// <summary>Changes younger than this are kept regardless of the limits, so that watchers and transactions can read them.</summary>
    public TimeSpan HistoryAgeMin { get; init; } = TimeSpan.FromMilliseconds(500);

    /// <summary>The total bytes of live keys and values beyond which puts are rejected, or 0 for no quota.</summary>
    public long QuotaBytes { get; init; }
}
