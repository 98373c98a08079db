namespace DEngine.Core.Nodes;

/// <summary>How much the key-value store keeps. The leader's settings count, and reach the others through the log.</summary>
internal sealed record StoreBounds
{
    /// <summary>Changes older than this are compacted; zero: age is no bound. Age is the cluster's time, which stands still while all nodes are stopped.</summary>
    public TimeSpan HistoryAgeMax { get; init; } = TimeSpan.FromHours(1);

    /// <summary>Bytes of memory that old versions may take; 0: no bound.</summary>
    public long HistoryBytesMax { get; init; } = 64 << 20;

    /// <summary>Takes the place of that default where all members with data have pages.</summary>
    public long PagedHistoryBytesMax { get; init; } = 2L << 30;

    /// <summary>The same while a client compacts for itself. There is still a bound, for the leader does not know the disks of its followers.</summary>
    public long ClientHistoryBytesMax { get; init; } = 8L << 30;

    /// <summary>Whether <see cref="HistoryBytesMax"/> is only a default, which a voter's memory budget or a short disk may lower.</summary>
    public bool YieldsToBudget { get; init; }

    /// <summary>Revisions with a change that are kept; 0: no bound.</summary>
    public long HistoryRevisionsMax { get; init; }

    /// <summary>That bound is applied only so often, as by etcd's revision mode; zero: all the time.</summary>
    public TimeSpan HistoryRevisionsInterval { get; init; }

    /// <summary>Changes younger than this are kept whatever the bounds say, so that watchers and transactions can read them.</summary>
    public TimeSpan HistoryAgeMin { get; init; } = TimeSpan.FromMilliseconds(500);

    /// <summary>Bytes of live keys and values beyond which puts are refused; 0: none.</summary>
    public long QuotaBytes { get; init; }
}
