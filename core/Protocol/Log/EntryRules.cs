using DEngine.Protocol.Identity;

namespace DEngine.Protocol.Log;

/// <summary>
/// Names the rules for applying a log entry that differ between feature levels. An entry is always applied under the rules of the level at which it was
/// written, even when an archive or a replay brings it back later. So these rules are part of the data format, and none of them can be deleted.
/// </summary>
/// <remarks>The rules for SQL are in the <c>RuleSet</c> of DEngine.Sqlite.</remarks>
internal readonly struct EntryRules
{
    private readonly FeatureLevel _level;

    private EntryRules(FeatureLevel level) => _level = level;

    /// <summary>Gets whether the store keeps a history, and has transactions and leases. Release 0.1.0 has only keys and values.</summary>
    public bool HasStoreHistory => _level >= FeatureLevel.Second;

    /// <summary>Gets whether users and roles decide which commands are applied. Release 0.1.0 applies every command.</summary>
    public bool HasAccessControl => _level >= FeatureLevel.Second;

    /// <summary>
    /// Gets whether each state machine is compared and halted separately. That needs a hash of its replies and a record of its size, which nodes that began
    /// from older snapshots could not agree on.
    /// </summary>
    public bool IsolatesStateMachines => _level >= FeatureLevel.Second;

    /// <summary>Gets whether a command, a reply or a state may have JSON that release 0.1.0 cannot read.</summary>
    public bool HasExtendedJson => _level >= FeatureLevel.Second;

    /// <summary>Gets whether a witness gets a no-op in full, so that it can pass the entry on to a candidate that lacks it.</summary>
    public bool WitnessesKeepNoops => _level >= FeatureLevel.Second;

    /// <summary>Gets whether the digest of users and roles is updated for each change. Release 0.2.0 hashes all of them again.</summary>
    public bool HashesAccessInParts => _level >= FeatureLevel.Third;

    /// <summary>Gets whether the limit on leases ignores those of keys with a time to live, which release 0.2.0 counts.</summary>
    public bool LimitsOnlyGrantedLeases => _level >= FeatureLevel.Third;

    /// <summary>Gets whether a save may be a checkpoint that references pages. Release 0.2.0 opens only a directory with a full snapshot.</summary>
    public bool HasCheckpoints => _level >= FeatureLevel.Third;

    /// <summary>Gets whether no-ops and membership entries record the date.</summary>
    public bool HasDates => _level >= FeatureLevel.Fourth;

    /// <summary>Gets whether a command's context names the branch of the log's history.</summary>
    public bool HasLineage => _level >= FeatureLevel.Fourth;

    /// <summary>Gets whether commands of services, and permissions for them, are recognized. The store of an earlier release rejects them as invalid.</summary>
    public bool HasServices => _level >= FeatureLevel.Fourth;

    /// <summary>Gets whether a new version counts as a change of the state, because the application's hook may have changed it.</summary>
    public bool ComparesAfterVersionUpgrade => _level >= FeatureLevel.Fourth;

    /// <summary>Gets whether a node announces its state machines again when their defaults or its heap have changed.</summary>
    public bool RenewsAnnouncements => _level >= FeatureLevel.Fourth;

    /// <summary>Gets whether the store runs the transactions that release 0.4.0 cannot parse, although it accepts them as a leader.</summary>
    public bool HasExtendedTransactions => _level >= FeatureLevel.Fifth;

    /// <summary>Gets whether the store applies a change of quotas, instead of rejecting it as invalid.</summary>
    public bool HasQuotas => _level >= FeatureLevel.Fifth;

    /// <summary>Gets whether a snapshot without a membership names the backup that it came from, so that it can be restored into pages.</summary>
    public bool RecordsOrigin => _level >= FeatureLevel.Fifth;

    /// <summary>Gets whether a lease records its caller, so that it counts toward a quota.</summary>
    public bool LeasesHaveOwners => _level >= FeatureLevel.Fifth;

    /// <summary>Gets whether a command fails if the state that it leaves could not be saved and loaded again.</summary>
    public bool RejectsUnsavableStates => _level >= FeatureLevel.Fifth;

    /// <summary>Gets whether a Native AOT program reads and validates JSON by the current rules, instead of those of release 0.4.0.</summary>
    public bool HasFullNativeJson => _level >= FeatureLevel.Fifth;

    /// <summary>Gets whether a command fails if it schedules a timer with an infinite delay, which would otherwise fire immediately.</summary>
    public bool RejectsInfiniteTimers => _level >= FeatureLevel.Fifth;

    /// <summary>Gets whether a timer or call whose handler has thrown is kept for an operator.</summary>
    public bool KeepsFailedTimers => _level >= FeatureLevel.Fifth;

    /// <summary>Gets whether a service records the names of its dropped events, so that a reader that has missed none can continue.</summary>
    public bool TracksDroppedEvents => _level >= FeatureLevel.Fifth;

    /// <summary>
    /// Gets whether a retry is recognized even if its idempotency key is quoted differently, or its command has other JSON with the same meaning.
    /// </summary>
    public bool MatchesRetriesByMeaning => _level >= FeatureLevel.Fifth;

    /// <summary>Gets whether the caller with the most idempotency keys loses one first, instead of the caller with the oldest.</summary>
    public bool SharesIdempotencyKeysFairly => _level >= FeatureLevel.Fifth;

    /// <summary>Gets whether a cluster's only member can accept edited code that has the same version.</summary>
    public bool AcceptsCodeEdits => _level >= FeatureLevel.Sixth;

    /// <summary>Gets whether an evicted idempotency key leaves a hash, so that a late retry is not applied twice.</summary>
    public bool RemembersEvictedKeys => _level >= FeatureLevel.Seventh;

    /// <summary>Gets whether a node's announcement identifies the build and the SQLite library of each state machine.</summary>
    public bool AnnouncesBuilds => _level >= FeatureLevel.Seventh;

    /// <summary>Gets whether a token must be signed with a key that is never stored. Release 0.8.0 signs it with the password hash alone.</summary>
    public bool SignsTokensWithKeys => _level >= FeatureLevel.Seventh;

    /// <summary>Gets whether fencing tokens and the etcd API's revisions jump at a new lineage, so that they never go back after a restore.</summary>
    public bool RevisionsJump => _level >= FeatureLevel.Seventh;

    /// <summary>Gets whether a database's commands pass through its write lock and its record of skipped migrations.</summary>
    public bool HasWriteLocks => _level >= FeatureLevel.Seventh;

    /// <summary>Gets whether a database runs its commands on its own thread. They then have late replies and a backlog, and can be canceled.</summary>
    public bool HasDatabaseThreads => _level >= FeatureLevel.Seventh;

    /// <summary>Gets whether the replicas of a database are compared whatever their versions are, because the engine writes their rows.</summary>
    public bool DatabasesShareOneShape => _level >= FeatureLevel.Seventh;

    /// <param name="level">The level of the entry, and never the cluster's current one.</param>
    public static EntryRules Of(FeatureLevel level) => new(level);
}
