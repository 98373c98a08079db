using DEngine.Runtime.EventLoop;

namespace DEngine;

/// <summary>A node and its cluster as that node sees them, all of one instant. Order: applied &lt;= commit &lt;= last; durable &lt;= last.</summary>
public sealed record EngineStatus
{
    /// <summary>The <see cref="Standing"/> of a node that counts.</summary>
    public const string MemberStanding = "member";

    /// <summary>One for each of <see cref="NodeNumber.All"/>.</summary>
    internal IReadOnlyList<long> Numbers { get; init; } = [];

    internal IEnumerable<(string Name, long Number)> NamedNumbers => Named(NodeNumber.All.ToArray());

    /// <summary>Those that say how near the node is to refusing new data.</summary>
    internal IEnumerable<(string Name, long Number)> GrowthNumbers =>
        Named([NodeNumber.MemoryDataBytes, NodeNumber.MemoryDataLimitBytes, NodeNumber.DiskFreeBytes, NodeNumber.RefusesGrowth]);

    private IEnumerable<(string Name, long Number)> Named(NodeNumber[] numbers) => numbers.Select(number => (number.Name, Numbers[number.Position]));

    /// <summary>This node.</summary>
    public required uint NodeId { get; init; }

    /// <summary>Leader, follower, candidate or witness. A learner is a follower here; <see cref="Members"/> tells them apart.</summary>
    public required NodeRole Role { get; init; }

    /// <summary>Its term.</summary>
    public long Term => Numbers[NodeNumber.Term.Position];

    /// <summary>The leader, or null while none is known.</summary>
    public required uint? LeaderId { get; init; }

    /// <summary>Everything up to here is on a majority for good, as far as this node knows.</summary>
    public long CommitIndex => Numbers[NodeNumber.CommitIndex.Position];

    /// <summary>Everything up to here can be read here.</summary>
    public long AppliedIndex => Numbers[NodeNumber.AppliedIndex.Position];

    /// <summary>End of the log.</summary>
    public long LastIndex => Numbers[NodeNumber.LastIndex.Position];

    /// <summary>Everything up to here is on this node's own disk.</summary>
    public long DurableIndex => Numbers[NodeNumber.DurableIndex.Position];

    /// <summary>First index that the log still has; what comes before it is in a snapshot.</summary>
    public long FirstIndex => Numbers[NodeNumber.FirstIndex.Position];

    /// <summary>Last index in the newest snapshot; 0 without one.</summary>
    public long SnapshotIndex => Numbers[NodeNumber.SnapshotIndex.Position];

    /// <summary>What the cluster's log may hold, by the first version that reads it: see <see cref="EmbeddedEngine.UpgradeAsync(CancellationToken)"/>. Example: 0.1.</summary>
    public required string FeatureLevel { get; init; }

    /// <summary>Digest of everything applied up to <see cref="AppliedIndex"/>; equal on every node that has applied as far.</summary>
    public required ulong Digest { get; init; }

    /// <summary>The highest entry up to which a majority of the voters is known to have applied the same; 0 as long as none is.</summary>
    public long ConfirmedDigestIndex => Numbers[NodeNumber.ConfirmedDigestIndex.Position];

    /// <summary>
    /// The entry at which this node and another have found that they differ, while no majority has decided which is right; 0: there is none. While it is not 0
    /// this node serves nothing.
    /// </summary>
    public long DoubtIndex => Numbers[NodeNumber.DoubtIndex.Position];

    /// <summary>
    /// What this node's data directory is to the cluster: "member", or else "replaced", "older_image", "abandoned", "removed" or "other_cluster", and then the
    /// node counts for nothing and serves eventual reads only; "abandoned" nothing at all. <see cref="EmbeddedEngine.GetReadinessAsync"/> says what to do.
    /// </summary>
    public required string Standing { get; init; }

    /// <summary>"unsynced_lost" or "damaged" while this node lacks what it has acknowledged and does not count; else null.</summary>
    public required string? Recovering { get; init; }

    /// <summary>
    /// While this node is <see cref="Recovering"/>: members that have long been silent, and without which no leader can be elected to bring it up to date.
    /// Empty: it waits for none.
    /// </summary>
    public IReadOnlyList<uint> MissingMembers { get; init; } = [];

    /// <summary>All members, in order of id.</summary>
    public required IReadOnlyList<EngineMember> Members { get; init; }

    /// <summary>Writes that wait on this node.</summary>
    public int PendingWrites => (int)Numbers[NodeNumber.PendingWrites.Position];

    /// <summary>Reads that wait on this node.</summary>
    public int PendingReads => (int)Numbers[NodeNumber.PendingReads.Position];

    /// <summary>The key-value store's numbers; all 0 at a node without one.</summary>
    public KeyValueStoreStatus Store => new()
    {
        Revision = Numbers[NodeNumber.StoreRevision.Position],
        CompactRevision = Numbers[NodeNumber.StoreCompactRevision.Position],
        Keys = Numbers[NodeNumber.StoreKeys.Position],
        LiveBytes = Numbers[NodeNumber.StoreLiveBytes.Position],
        HistoryBytes = Numbers[NodeNumber.StoreHistoryBytes.Position],
        QuotaBytes = Numbers[NodeNumber.StoreQuotaBytes.Position],
        Leases = Numbers[NodeNumber.StoreLeases.Position],
    };
}

/// <summary>A member of the cluster as one node sees it.</summary>
public sealed record EngineMember
{
    internal const string Unreachable = "unreachable";
    internal const string Replaced = "replaced";

    /// <summary>The member.</summary>
    public required uint Id { get; init; }

    /// <summary>Where it is reached, HOST:PORT.</summary>
    public required string Address { get; init; }

    /// <summary>Leader, follower, learner or witness; unknown when this node has not heard from it lately.</summary>
    public required NodeRole Role { get; init; }

    /// <summary>
    /// Of a voter "active". Of a learner "promotable", "read_only", or "no_vote" when it waits for an operator or its replacement is not over. "replaced": it
    /// runs on another directory than the members know, which only the leader knows (<see cref="EmbeddedEngine.ReplaceMemberAsync(uint, CancellationToken)"/>).
    /// "not_joined": this node has no log yet, and shows a learner of its file.
    /// </summary>
    public required string Status { get; init; }

    /// <summary>Whether it counts towards a majority.</summary>
    public bool IsVoter { get; init; }

    /// <summary>
    /// What this node knows to be wrong with it, or null: "unreachable"; at the leader also "replaced", "abandoned", "recovering", "needs_snapshot" and
    /// "lagging"; at a candidate "replaced" of one on an empty directory; of the node itself "storage_full".
    /// </summary>
    public string? Problem { get; init; }

    /// <summary>
    /// How far a member has come that needs the leader's whole state: "awaits_state", "receives_state", "builds_state" or "receives_log". Null: it needs
    /// none, or this node does not lead.
    /// </summary>
    public string? CatchUpStage { get; init; }

    /// <summary>How long ago the member last answered this leader; null: it has not, or this node does not lead.</summary>
    public TimeSpan? LastHeard { get; init; }

    /// <summary>How long the member took to answer its last heartbeat; only the leader knows it.</summary>
    public TimeSpan? RoundTrip { get; init; }

    /// <summary>What the member is known to hold; only the leader knows it of others.</summary>
    public long? MatchIndex { get; init; }

    /// <summary>How many entries of the leader it is not known to hold; only the leader knows it of others.</summary>
    public long? Lag { get; init; }

    /// <summary>Digest of what the member had applied up to <see cref="DigestIndex"/>; only the leader knows it of others.</summary>
    public ulong? Digest { get; init; }

    /// <summary>The entry that <see cref="Digest"/> is of.</summary>
    public long? DigestIndex { get; init; }
}
