using DEngine.Runtime.EventLoop;

namespace DEngine;

/// <summary>
/// The status of a node, and its view of the cluster, at a single point in time. The indexes satisfy applied &lt;= commit &lt;= last, and durable &lt;= last.
/// </summary>
public sealed record EngineStatus
{
    /// <summary>The value of <see cref="MembershipState"/> for a node that the cluster recognizes as a member.</summary>
    public const string MemberStanding = "member";

    /// <summary>The node's numeric status values, one for each item of <see cref="NodeNumber.All"/>.</summary>
    internal IReadOnlyList<long> Numbers { get; init; } = [];

    internal IEnumerable<(string Name, long Number)> NamedNumbers => Named(NodeNumber.All.ToArray());

    /// <summary>The values that show how close the node is to rejecting new data.</summary>
    internal IEnumerable<(string Name, long Number)> GrowthNumbers =>
        Named([NodeNumber.MemoryDataBytes, NodeNumber.MemoryDataLimitBytes, NodeNumber.DiskFreeBytes, NodeNumber.RejectsGrowth]);

    private IEnumerable<(string Name, long Number)> Named(NodeNumber[] numbers) => numbers.Select(number => (number.Name, Numbers[number.Position]));

    /// <summary>Gets the ID of this node.</summary>
    public required uint NodeId { get; init; }

    /// <summary>
    /// Gets the role of this node: leader, follower, candidate or witness. A learner is reported as a follower here; use <see cref="Members"/> to tell them
    /// apart.
    /// </summary>
    public required NodeRole Role { get; init; }

    /// <summary>Gets the node's current Raft term.</summary>
    public long Term => Numbers[NodeNumber.Term.Position];

    /// <summary>Gets the ID of the leader, or null if no leader is known.</summary>
    public required uint? LeaderId { get; init; }

    /// <summary>Gets the highest log index that this node knows to be committed, which means permanently stored on a majority.</summary>
    public long CommitIndex => Numbers[NodeNumber.CommitIndex.Position];

    /// <summary>Gets the highest log index that this node has applied. Everything up to this index can be read on this node.</summary>
    public long AppliedIndex => Numbers[NodeNumber.AppliedIndex.Position];

    /// <summary>Gets the index of the last entry in this node's log.</summary>
    public long LastIndex => Numbers[NodeNumber.LastIndex.Position];

    /// <summary>Gets the highest log index that is stored on this node's disk.</summary>
    public long DurableIndex => Numbers[NodeNumber.DurableIndex.Position];

    /// <summary>Gets the first index that is still in the log. Earlier entries have been compacted into a snapshot.</summary>
    public long FirstIndex => Numbers[NodeNumber.FirstIndex.Position];

    /// <summary>Gets the last log index that the latest snapshot includes, or 0 if there is no snapshot.</summary>
    public long SnapshotIndex => Numbers[NodeNumber.SnapshotIndex.Position];

    /// <summary>
    /// Gets the cluster's feature level (its data format version), such as 0.1. It is also the number of the oldest DEngine release that can read everything
    /// the log may contain. See <see cref="EmbeddedEngine.UpgradeAsync(CancellationToken)"/>.
    /// </summary>
    public required string FeatureLevel { get; init; }

    /// <summary>Gets a hash of everything applied up to <see cref="AppliedIndex"/>. It is equal on all nodes that have the same applied index.</summary>
    public required ulong Digest { get; init; }

    /// <summary>Gets the highest log index up to which a majority of the voters is known to have identical state, or 0 if there is none yet.</summary>
    public long ConfirmedDigestIndex => Numbers[NodeNumber.ConfirmedDigestIndex.Position];

    /// <summary>
    /// Gets the log index at which this node's applied data was found to differ from another node's, or 0 if there is no unresolved difference. A majority
    /// resolves a difference by confirming which data is correct. The node serves no requests while this is not 0.
    /// </summary>
    public long DoubtIndex => Numbers[NodeNumber.DoubtIndex.Position];

    /// <summary>
    /// Gets how the cluster regards this node's data directory: "member", "replaced" (wiped or swapped), "older_image" (an outdated copy), "abandoned" (it
    /// holds entries that the cluster discarded after a data loss), "removed" or "other_cluster" (it belongs to a different cluster). Unless it is "member",
    /// the node does not count toward the quorum, and serves only eventually consistent reads. An "abandoned" node serves no requests at all.
    /// <see cref="EmbeddedEngine.GetReadinessAsync"/> says what to do.
    /// </summary>
    public required string MembershipState { get; init; }

    /// <summary>
    /// Gets the reason why this node is recovering: "unsynced_lost" (entries were lost before an fsync) or "damaged" (disk corruption). It is null if the node
    /// is not recovering. A recovering node has lost entries that it acknowledged, and does not count toward the quorum.
    /// </summary>
    public required string? Recovering { get; init; }

    /// <summary>
    /// Gets the IDs of the members that this node is waiting for while it is <see cref="Recovering"/>. They have not responded for a long time, and without
    /// them no leader can be elected to bring this node up to date. The list is empty if there are none.
    /// </summary>
    public IReadOnlyList<uint> MissingMembers { get; init; } = [];

    /// <summary>Gets all members of the cluster, sorted by ID.</summary>
    public required IReadOnlyList<EngineMember> Members { get; init; }

    /// <summary>Gets the number of writes that are pending on this node.</summary>
    public int PendingWrites => (int)Numbers[NodeNumber.PendingWrites.Position];

    /// <summary>Gets the number of reads that are pending on this node.</summary>
    public int PendingReads => (int)Numbers[NodeNumber.PendingReads.Position];

    /// <summary>Gets the statistics of the key-value store. They are all 0 on a node without a store.</summary>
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

/// <summary>A member of the cluster, as seen by one node.</summary>
public sealed record EngineMember
{
    internal const string Unreachable = "unreachable";
    internal const string Replaced = "replaced";

    /// <summary>Gets the node ID of the member.</summary>
    public required uint Id { get; init; }

    /// <summary>Gets the address of the member, as HOST:PORT.</summary>
    public required string Address { get; init; }

    /// <summary>Gets the role of the member: leader, follower, learner or witness, or unknown if this node has not heard from it recently.</summary>
    public required NodeRole Role { get; init; }

    /// <summary>
    /// Gets the membership status: "active" for a voter; "promotable" (promoted automatically), "read_only" (never promoted) or "no_vote" (waiting for an
    /// operator, or for its replacement to complete) for a learner; "replaced" if the cluster does not recognize the member's data directory; or "not_joined"
    /// for a learner that this node knows only from its configuration.
    /// </summary>
    /// <remarks>
    /// "no_vote" means that the learner is waiting for an operator, or that its replacement is not complete. "replaced", which only the leader reports, means
    /// that the member runs on a data directory that the cluster does not recognize (see
    /// <see cref="EmbeddedEngine.ReplaceMemberAsync(uint, CancellationToken)"/>). "not_joined" means that this node has no log yet, and is showing a learner
    /// from its configuration file.
    /// </remarks>
    public required string Status { get; init; }

    /// <summary>Gets a value indicating whether the member counts toward the quorum.</summary>
    public bool IsVoter { get; init; }

    /// <summary>Gets the problem that this node knows the member to have, or null if it knows of none.</summary>
    /// <remarks>
    /// Any node can report "unreachable". The leader can also report "replaced", "abandoned", "recovering", "needs_snapshot" and "lagging". A candidate reports
    /// "replaced" for a member with an empty data directory. A node reports "storage_full" about itself, and the leader about any member.
    /// </remarks>
    public string? Problem { get; init; }

    /// <summary>
    /// Gets the progress of a member that needs a snapshot from the leader: "awaits_state" (the leader is preparing the snapshot), "receives_state",
    /// "builds_state" (the member is loading it) or "receives_log" (the member is receiving the entries that follow it). It is null if the member does not need
    /// one, or if this node is not the leader.
    /// </summary>
    public string? CatchUpStage { get; init; }

    /// <summary>
    /// Gets whether the member is in this node's <c>cluster.preferred_leaders</c>: null if it is not, and otherwise "preferred". A leader that is not preferred
    /// itself reports why it still leads instead: "waiting", "suspended", "not_voter", "unreachable", "storage_full", "behind" or "state_machine_unavailable".
    /// </summary>
    public string? Preference { get; init; }

    /// <summary>
    /// Gets the minimum time until leadership moves to the member, while it is "waiting" or a transfer has suspended the preference. Otherwise, it is null.
    /// </summary>
    public TimeSpan? PreferenceDelay { get; init; }

    /// <summary>Gets the time since the member last responded to this leader, or null if it has not responded or this node is not the leader.</summary>
    public TimeSpan? LastHeard { get; init; }

    /// <summary>Gets the round-trip time of the last heartbeat to the member. Only the leader reports this.</summary>
    public TimeSpan? RoundTrip { get; init; }

    /// <summary>Gets the highest log index that the member is known to have. Only the leader reports this for other members.</summary>
    public long? MatchIndex { get; init; }

    /// <summary>Gets the number of the leader's log entries that the member is not known to have. Only the leader reports this for other members.</summary>
    public long? Lag { get; init; }

    /// <summary>
    /// Gets a hash of everything that the member had applied up to <see cref="DigestIndex"/>. Only the leader reports this for other members.
    /// </summary>
    public ulong? Digest { get; init; }

    /// <summary>Gets the log index that <see cref="Digest"/> refers to.</summary>
    public long? DigestIndex { get; init; }
}
