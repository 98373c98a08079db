namespace DEngine.Protocol.Messages;

/// <summary>
/// The reason why a command is not appended to the log. Each member's comment says which properties of <see cref="Rejection"/> go with it: "the subject",
/// "the amount", "the limit" and "the node" are its Subject, Amount, Limit and Node. The values are sent on the wire, and must never change.
/// </summary>
internal enum RejectionCause : byte
{
    /// <summary>Only the status is known, because no node has responded, or the cause did not fit in the response.</summary>
    Unstated = 0,

    /// <summary>The node is stopping, knows no leader, or is a leader that cannot reach a majority or is transferring leadership.</summary>
    NoLeader = 1,

    /// <summary>The leader cannot check the command until it has applied the entries of earlier leaders.</summary>
    LeaderCatchingUp = 2,

    /// <summary>The command needs a value that a lone node cannot read. The subject is its key.</summary>
    LostValue = 3,

    /// <summary>The node's limit on pending writes is reached. If no node is named, it is the limit of the caller's own session.</summary>
    TooManyWrites = 4,

    /// <summary>The commands that are queued for a state machine would take too long to apply.</summary>
    SlowMachine = 5,

    /// <summary>A snapshot, a compaction or an earlier deletion is about to free memory.</summary>
    MemoryInUse = 6,

    /// <summary>The node's memory budget has no space for more data.</summary>
    MemoryBudget = 7,

    /// <summary>The command deletes more keys than a voter's memory can handle in one command.</summary>
    LargeDeletion = 8,

    /// <summary>The node's disk accepts no new data, but still accepts deletions.</summary>
    DiskFull = 9,

    /// <summary>The node's disk accepts no command at all.</summary>
    DiskExhausted = 10,

    /// <summary>The command requires a higher feature level. The amount is the value of that level, and the subject names the feature.</summary>
    LevelTooLow = 11,

    /// <summary>The command exceeds a limit of the node, which the subject names.</summary>
    BeyondLimits = 12,

    /// <summary>The node cannot read the command.</summary>
    Unreadable = 13,

    /// <summary>The node has no key-value store.</summary>
    NoStore = 14,

    /// <summary>The node's application does not have the state machine.</summary>
    MachineMissing = 15,

    /// <summary>The node has not announced its state machines yet.</summary>
    MachinesUnannounced = 16,

    /// <summary>The state machine has halted, for the reason that the subject gives.</summary>
    Halted = 17,

    /// <summary>
    /// The command requires a newer version of the state machine. The amount is that version, and the limit is the cluster's version. The subject, if known, is
    /// the name in the command that requires it.
    /// </summary>
    VersionNotRaised = 18,

    /// <summary>
    /// The command uses a name that was added to the code without a new version. The subject is that name, and the limit is the cluster's version.
    /// </summary>
    VersionNotDeclared = 19,

    /// <summary>The command uses a name that the node's code does not know. The subject is that name.</summary>
    MemberOutdated = 20,

    /// <summary>The node's heap is nearly full, and it is measuring the state machine.</summary>
    HeapBeingMeasured = 21,

    /// <summary>The state machine has filled the node's heap. The limit is the size of the heap in bytes.</summary>
    HeapFull = 22,

    /// <summary>The log does not name the service's event handlers yet.</summary>
    HandlersUnregistered = 23,

    /// <summary>A handler's unhandled events have reached the limit in bytes. The subject is the handler, and the amount is the number of events.</summary>
    EventBound = 24,

    /// <summary>The service's idempotency keys have reached the limit in bytes or, if the amount is not 0, the limit on their number.</summary>
    IdempotencyKeys = 25,

    /// <summary>The node exposes no such service.</summary>
    UnknownService = 26,

    /// <summary>The service has no such command for this caller. The subject lists those that it has.</summary>
    UnknownMessage = 27,

    /// <summary>The JSON does not match the command's type. The subject gives the reason.</summary>
    UnfitJson = 28,

    /// <summary>
    /// The leader cannot read the command, and the node runs newer code that may. The subject says what the leader could not read, if that is known.
    /// </summary>
    LeaderOutdated = 29,

    /// <summary>
    /// The state machine's handlers send commands to another state machine, which has reached its limit on events or has filled a heap. The subject is that
    /// other state machine.
    /// </summary>
    FedMachineFull = 30,

    /// <summary>
    /// A user has used up its share of the capacity for leases. The subject is the user, and the amount is its number of leases. An empty subject stands for
    /// the leases that have no owner.
    /// </summary>
    LeaseShare = 31,

    /// <summary>A user has reached its limit of requests per second on the node. The subject is the user.</summary>
    RateQuota = 32,

    /// <summary>A user has reached its lease quota. The subject is the user, the amount is its number of leases, and the limit is the quota.</summary>
    LeaseQuota = 33,

    /// <summary>
    /// The command would exceed a prefix's byte quota. The subject is the prefix, the amount is its current size in bytes, and the limit is the quota.
    /// </summary>
    BytesQuota = 34,

    /// <summary>
    /// The command would exceed a prefix's key quota. The subject is the prefix, the amount is its current number of keys, and the limit is the quota.
    /// </summary>
    KeysQuota = 35,

    /// <summary>Entries that are not applied yet may use up or change the quota of the user or prefix in the subject.</summary>
    QuotaUndecided = 36,
}
