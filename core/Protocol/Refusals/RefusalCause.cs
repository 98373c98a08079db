namespace DEngine.Protocol.Messages;

/// <summary>Why a command does not enter the log. The comments name the facts of <see cref="Refusal"/> that go with it. On the wire: never renumber.</summary>
internal enum RefusalCause : byte
{
    /// <summary>A release before 0.5 has refused, and only the status is known.</summary>
    Unstated = 0,

    /// <summary>The node stops, knows no leader, or is a leader that reaches no majority or hands over.</summary>
    NoLeader = 1,

    /// <summary>The leader cannot judge the command before it has applied the entries of earlier leaders.</summary>
    LeaderCatchingUp = 2,

    /// <summary>The command reads a value that a lone node cannot read. The subject is its key.</summary>
    LostValue = 3,

    /// <summary>The node's limit of waiting writes is reached. Without a node: the limit of the caller's own session.</summary>
    TooManyWrites = 4,

    /// <summary>The commands that wait for a state machine would take it too long.</summary>
    SlowMachine = 5,

    /// <summary>A snapshot, a compaction or an earlier deletion is about to free memory.</summary>
    MemoryInUse = 6,

    /// <summary>The node's memory budget has no room for more data.</summary>
    MemoryBudget = 7,

    /// <summary>The command deletes more keys than a voter's memory takes at once.</summary>
    LargeDeletion = 8,

    /// <summary>The node's disk takes no new data, and still takes deletions.</summary>
    DiskFull = 9,

    /// <summary>The node's disk takes no command at all.</summary>
    DiskExhausted = 10,

    /// <summary>The command needs the feature level whose value is the amount. The subject names the feature.</summary>
    LevelTooLow = 11,

    /// <summary>The command exceeds a limit of the node, which the subject names.</summary>
    BeyondLimits = 12,

    /// <summary>The node cannot read the command.</summary>
    Unreadable = 13,

    /// <summary>The node has no key-value store.</summary>
    NoStore = 14,

    /// <summary>The node's program lacks the state machine.</summary>
    MachineMissing = 15,

    /// <summary>The node has not said yet which state machines it has.</summary>
    MachinesUnannounced = 16,

    /// <summary>The state machine has halted, for the reason that the subject gives.</summary>
    Halted = 17,

    /// <summary>The command needs the version in the amount, and the limit is the cluster's. The subject is the word that needs it, if that is known.</summary>
    VersionNotRaised = 18,

    /// <summary>The command uses the word in the subject, which the code has gained without a new version. The limit is the cluster's version.</summary>
    VersionNotDeclared = 19,

    /// <summary>The command uses the word in the subject, which the node's code lacks.</summary>
    MemberOutdated = 20,

    /// <summary>The node's heap is nearly full, and it is measuring the state machine.</summary>
    HeapBeingMeasured = 21,

    /// <summary>The state machine fills the node's heap, whose bytes are the limit.</summary>
    HeapFull = 22,

    /// <summary>The log does not name the service's event handlers yet.</summary>
    HandlersUnregistered = 23,

    /// <summary>The handler in the subject has not handled an amount of events, and their bytes have reached the limit.</summary>
    EventBound = 24,

    /// <summary>The service's idempotency keys have reached the limit in bytes.</summary>
    IdempotencyKeys = 25,

    /// <summary>The node exposes no such service.</summary>
    UnknownService = 26,

    /// <summary>The service has no such command for this caller. The subject lists those that it has.</summary>
    UnknownMessage = 27,

    /// <summary>The JSON does not fit the command's type, for the reason that the subject gives.</summary>
    UnfitJson = 28,

    /// <summary>The leader cannot read the command, and the node runs newer code that may. The subject says what the leader could not read, if that is known.</summary>
    LeaderOutdated = 29,

    /// <summary>The state machine's handlers feed the one in the subject, which has reached its bound of events or fills a heap.</summary>
    FedMachineFull = 30,

    /// <summary>The user in the subject has an amount of leases, which is its share of the room for them. Without a subject: the leases that have no owner.</summary>
    LeaseShare = 31,

    /// <summary>The user in the subject has sent the node its limit of requests a second.</summary>
    RateQuota = 32,

    /// <summary>The user in the subject has an amount of leases, and its quota is the limit.</summary>
    LeaseQuota = 33,

    /// <summary>The prefix in the subject has an amount of bytes, and the command would take it beyond the limit.</summary>
    BytesQuota = 34,

    /// <summary>The same for its number of keys.</summary>
    KeysQuota = 35,

    /// <summary>Entries that are not applied yet may use up or change the quota of the user or prefix in the subject.</summary>
    QuotaUndecided = 36,
}
