using System.Runtime.InteropServices;
using DEngine.Core.Nodes;

namespace DEngine.Runtime.EventLoop;

/// <summary>
/// A numeric value that a node reports to operators. One definition in this class is enough to add a value to both <c>GET /cluster</c> and <c>/metrics</c>.
/// </summary>
internal sealed class NodeNumber
{
    private static readonly List<NodeNumber> Defined = [];

    /// <summary>The node's term.</summary>
    public static readonly NodeNumber Term = new("term", "Current term", static node => node.Raft.Term);

    /// <summary>The highest index that this node knows to be committed.</summary>
    public static readonly NodeNumber CommitIndex = new("commit_index", "Highest committed index", static node => node.Raft.CommitIndex);

    /// <summary>The highest applied index. Everything up to it can be read on this node.</summary>
    public static readonly NodeNumber AppliedIndex = new("applied_index", "Highest applied index", static node => node.AppliedIndex);

    /// <summary>The last index of the log.</summary>
    public static readonly NodeNumber LastIndex = new("last_index", "Last index of the log", static node => node.Raft.Log.LastIndex);

    /// <summary>The highest index that is durable on this node's own disk.</summary>
    public static readonly NodeNumber DurableIndex = new("durable_index", "Highest index on this node's disk", static node => node.Raft.DurableIndex);

    /// <summary>First index that the log still has.</summary>
    public static readonly NodeNumber FirstIndex = new("first_index", "First index that the log still has", static node => node.Raft.Log.FirstIndex);

    /// <summary>Last index in the newest snapshot; 0 without one.</summary>
    public static readonly NodeNumber SnapshotIndex = new("snapshot_index", "Last index in the newest snapshot", static node => node.Raft.Snapshot.Last.Index);

    /// <summary>Size of the newest snapshot in bytes; 0 without one.</summary>
    public static readonly NodeNumber SnapshotBytes = new("snapshot_bytes", "Size of the newest snapshot", static node => node.Raft.Snapshot.Bytes, unit: "By");

    /// <summary>The highest index up to which a majority of the voters is known to have the same applied state, or 0 if there is none yet.</summary>
    public static readonly NodeNumber ConfirmedDigestIndex = new(
        "confirmed_digest_index", "Highest index up to which a majority is confirmed to have the same state", static node => node.ConfirmedDigestIndex,
        metric: "state_confirmed_index");

    /// <summary>
    /// The index at which this node's state differs from another node's while no majority has decided which is correct, or 0 if there is no such mismatch.
    /// While it is not 0, nothing may be served.
    /// </summary>
    public static readonly NodeNumber DoubtIndex = new(
        "doubt_index", "Index at which this node's state differs from another node's, until a majority resolves it; 0 if none",
        static node => node.DoubtIndex, metric: "state_doubt_index");

    /// <summary>The number of the application's state machines that have halted on this node.</summary>
    public static readonly NodeNumber HaltedStateMachines = new(
        "halted_state_machines", "State machines of the application that have halted on this node", static node => node.Machines?.HaltedCount ?? 0);

    /// <summary>1 on a witness, and 0 otherwise.</summary>
    public static readonly NodeNumber Witness = new("witness", "1 if this node is a witness", static node => node.Raft.IsWitness ? 1 : 0);

    /// <summary>1 on a leader that may hold the only full copy of new writes, and 0 otherwise.</summary>
    public static readonly NodeNumber ReliesOnWitness = new(
        "relies_on_witness", "1 while this leader's quorum relies on a witness in place of a server", static node => node.Raft.ReliesOnWitness ? 1 : 0);

    /// <summary>The number of pending writes.</summary>
    public static readonly NodeNumber PendingWrites = new("pending_writes", "Pending writes", static node => node.PendingWrites);

    /// <summary>The size of the pending writes, in bytes.</summary>
    public static readonly NodeNumber PendingWriteBytes = new(
        "pending_write_bytes", "Size of the pending writes", static node => node.PendingWriteBytes, unit: "By");

    /// <summary>Bytes of the entries that are in memory.</summary>
    public static readonly NodeNumber LogBytes = new("log_bytes", "Size of the entries in memory", static node => node.Raft.Log.Bytes, unit: "By");

    /// <summary>The number of open client sessions.</summary>
    public static readonly NodeNumber Sessions = new("sessions", "Open client sessions", static node => node.Sessions);

    /// <summary>The number of pending reads.</summary>
    public static readonly NodeNumber PendingReads = new("pending_reads", "Pending reads", static node => node.PendingReads);

    /// <summary>The number of voters in the current membership.</summary>
    public static readonly NodeNumber Voters = new("voters", "Members that vote", static node => node.Raft.Membership.Voters.Length);

    /// <summary>The number of members without a vote in the current membership.</summary>
    public static readonly NodeNumber Learners = new(
        "learners", "Members without a vote", static node => node.Raft.Membership.Members.Length - node.Raft.Membership.Voters.Length);

    internal static readonly NodeNumber StoreRevision = new(
        "store_revision", "Revision of the store's last change; 0 below feature level 0.2", static node => node.Store?.Header.Revision ?? 0);

    internal static readonly NodeNumber StoreCompactRevision = new(
        "store_compact_revision", "Oldest revision that can be read or watched from", static node => node.Store?.Header.CompactRevision ?? 0);

    internal static readonly NodeNumber StoreOldestChange = new(
        "store_oldest_change", "Revision of the oldest change in history; 0 if there is none",
        static node => node.Store?.Keys.Changes is { Count: > 0 } changes ? changes.FirstRevision : 0);

    internal static readonly NodeNumber StoreKeys = new("store_keys", "Number of keys in the store", static node => node.Store?.Keys.Live.Count ?? 0);

    internal static readonly NodeNumber StoreLiveBytes = new(
        "store_live_bytes", "Size of the current keys and values", static node => node.Store?.Keys.LiveBytes ?? 0, unit: "By");

    internal static readonly NodeNumber StoreHistoryBytes = new(
        "store_history_bytes", "Size of the old versions that are kept", static node => node.Store?.Keys.HistoryBytes ?? 0, unit: "By");

    internal static readonly NodeNumber StoreQuotaBytes = new(
        "store_quota_bytes", "The cluster's size quota for keys and values; 0 if there is none", static node => node.Store?.Header.QuotaBytes ?? 0, unit: "By");

    internal static readonly NodeNumber StoreQuotaRejectionIndex = new(
        "store_quota_refusal_index", "Index of the last entry that the quota rejected; 0 if none is known",
        static node => node.Store?.QuotaRejectionIndex ?? 0);

    internal static readonly NodeNumber StoreLeases = new("store_leases", "Number of leases in the store", static node => node.Store?.Leases.Count ?? 0);

    internal static readonly NodeNumber TimedCommits = new(
        "timed_commits", "Entries sampled to measure the time from append to apply, one at a time",
        static node => node.Commits.Count, metric: "timed_commits_total", counterScale: 1);

    internal static readonly NodeNumber TimedCommitMicroseconds = new(
        "timed_commit_us", "Total time from append to apply of the sampled entries", static node => node.Commits.Total.Ticks / TimeSpan.TicksPerMicrosecond,
        unit: "s", metric: "timed_commit_seconds_total", counterScale: 1e-6);

    internal static readonly NodeNumber MemoryBudgetBytes = new(
        "memory_budget_bytes", "Memory that the node may use", static node => node.Memory.Budget?.Bytes ?? 0, unit: "By");

    internal static readonly NodeNumber MemoryDataBytes = new(
        "memory_data_bytes", "Memory used by keys, values and leases", static node => node.Memory.DataBytes, unit: "By");

    internal static readonly NodeNumber MemoryDataLimitBytes = new(
        "memory_data_limit_bytes", "Data memory usage above which new data is rejected", static node => node.Memory.RejectionThresholdBytes, unit: "By");

    internal static readonly NodeNumber LargestMachineBytes = new(
        "largest_state_machine_bytes", "Serialized size of the application's largest state machine",
        static node => node.Machines?.LargestBytes ?? 0, unit: "By");

    internal static readonly NodeNumber MemoryRejections = new(
        "memory_refusals", "Writes that this node rejected as leader because a voter's memory was full", static node => node.Memory.Rejections,
        metric: "memory_refusals_total", counterScale: 1);

    internal static readonly NodeNumber MemoryFullNode = new(
        "memory_full_node", "ID of the voter whose full memory caused the last rejected write", static node => node.Memory.FullNode.Value);

    internal static readonly NodeNumber DiskFreeBytes = new(
        "disk_free_bytes", "Free space on the volume of the data directory; -1 if unknown", static node => node.DiskFreeBytes ?? -1, unit: "By");

    internal static readonly NodeNumber DiskPressure = new(
        "disk_pressure", "Disk space pressure: 0 if none, 1 if new data is rejected, 2 if all writes are rejected, 3 if the leader's state does not fit",
        static node => (long)node.DiskPressure);

    internal static readonly NodeNumber RejectsGrowth = new(
        "refuses_growth", "1 while new data is rejected because a disk, the memory budget, the quota, or a service's heap or event queue is full",
        static node => node.RejectsGrowth ? 1 : 0);

    internal static readonly NodeNumber PageBytes =
        new("page_bytes", "Size of the store's pages on disk", static node => node.Pages?.DiskBytes ?? 0, unit: "By");

    internal static readonly NodeNumber PageCacheBytes = new(
        "page_cache_bytes", "Memory used to cache values that are stored in pages", static node => node.Pages?.CacheBytes ?? 0, unit: "By");

    internal static readonly NodeNumber PagesCorrupted = new(
        "pages_damaged", "1 while a value in the pages cannot be read", static node => node.Raft.Resources.IsStateCorrupted ? 1 : 0);

    internal static readonly NodeNumber BacklogBytes = new(
        "backlog_bytes", "Size of the entries that this leader keeps on disk for lagging followers", static node => node.Raft.Backlog.Bytes, unit: "By");

    internal static readonly NodeNumber BackupAgeSeconds = new(
        "backup_age_seconds", "Age of the oldest write that the archive cannot restore yet; 0 if it has all writes; -1 if this node has no archive",
        static node => node.Archive is { } archive && !node.Raft.IsWitness ? archive.Age.Ticks / TimeSpan.TicksPerSecond : -1, unit: "s");

    internal static readonly NodeNumber BackupRevision = new(
        "backup_revision", "Last revision that the archive can restore; 0 if none is known", static node => node.Archive?.RestorableIndex ?? 0);

    internal static readonly NodeNumber BackupFullAgeSeconds = new(
        "backup_full_age_seconds",
        "Age of the newest full backup from which the archived log continues; -1 if there is none, or this node does not write the archive",
        static node => (long?)node.Archive?.Writer.Duties.FullAge?.TotalSeconds ?? -1, unit: "s");

    internal static readonly NodeNumber BackupFullOverdueSeconds = new(
        "backup_full_overdue_seconds", "How long a full backup has been overdue on this leader",
        static node => (long?)node.Archive?.Writer.Duties.FullOverdue.TotalSeconds ?? 0, unit: "s");

    internal static readonly NodeNumber BackupListingOverdueSeconds = new(
        "backup_listing_overdue_seconds", "How long this leader has been trying to list the archive to verify that its files exist",
        static node => (long?)node.Archive?.Writer.Duties.ListingOverdue.TotalSeconds ?? 0, unit: "s");

    internal static readonly NodeNumber BackupGaps = new(
        "backup_gaps", "Gaps that this node has recorded in the archive",
        static node => node.Archive?.Writer.Gaps ?? 0, metric: "backup_gaps_total", counterScale: 1);

    internal static readonly NodeNumber BackupFailures = new(
        "backup_failures", "Writes, listings and deletions in the archive that have failed", static node => node.Archive?.Writer.Failures ?? 0,
        metric: "backup_failures_total", counterScale: 1);

    private readonly Func<Node, long> _read;

    private NodeNumber(string name, string help, Func<Node, long> read, string? unit = null, string? metric = null, double? counterScale = null)
    {
        CounterScale = counterScale;
        Name = name;
        Help = help;
        Unit = unit;
        Metric = $"dengine_{metric ?? name}";
        Position = Defined.Count;
        _read = read;
        Defined.Add(this);
    }

    /// <summary>All the defined numbers.</summary>
    public static ReadOnlySpan<NodeNumber> All => CollectionsMarshal.AsSpan(Defined);

    /// <summary>The number's name in JSON.</summary>
    public string Name { get; }

    /// <summary>A one-line description of the number.</summary>
    public string Help { get; }

    /// <summary>The metric's unit in UCUM notation, or null for a count or an index.</summary>
    public string? Unit { get; }

    /// <summary>Name of the metric.</summary>
    public string Metric { get; }

    /// <summary>The number's position in <see cref="All"/>.</summary>
    public int Position { get; }

    /// <summary>The factor by which the number is multiplied if the metric is a counter, or null if the metric is a gauge.</summary>
    internal double? CounterScale { get; }

    /// <summary>Returns the number's current value. Call it only on the event loop.</summary>
    public long Of(Node node) => _read(node);
}
