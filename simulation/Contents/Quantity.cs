namespace DEngine.Simulation.Contents;

/// <summary>The quantities that are counted for a run. They record what actually happened, not what was planned.</summary>
internal enum Quantity : byte
{
    Nodes,
    Entries,

    /// <summary>The highest number of keys at any time.</summary>
    Keys,

    /// <summary>The size of the largest entry payload, in bytes.</summary>
    EntryBytes,
    Elections,
    Starts,
    PowerLosses,

    /// <summary>The highest sequence number of any log segment.</summary>
    Segments,

    /// <summary>The size of the largest snapshot, in bytes.</summary>
    SnapshotBytes,
    Snapshots,

    /// <summary>State transfers in which a leader's state replaced a node's own.</summary>
    Transfers,

    /// <summary>Transferred states that were stored as pages and a checkpoint, because the disk could not hold them twice.</summary>
    StatesKeptAsPages,
    MemberChanges,

    /// <summary>Passes in which a witness learned that entries are committed.</summary>
    WitnessPasses,

    /// <summary>Writes that were acknowledged before they were synced to disk.</summary>
    UnsyncedWrites,
    Damages,

    /// <summary>Nodes whose state was incorrect at some time.</summary>
    WrongStates,
    Wipes,

    /// <summary>Automatic replacements of an empty member that a leader started.</summary>
    ReplacedEmpties,

    /// <summary>Attempts to move leadership to a preferred node.</summary>
    PreferredTransfers,

    /// <summary>Scrubs of a whole log.</summary>
    Scrubs,
    FullDisks,
    CleanStops,
    AcceptedLosses,

    /// <summary>Jobs that had to wait for a hanging disk.</summary>
    DiskWaits,

    /// <summary>Times that a node found that it holds entries which were discarded in an accepted data loss.</summary>
    Abandonments,

    /// <summary>The greatest height of the store's tree at any time.</summary>
    TreeLevels,

    /// <summary>Times that the store's tree lost a level.</summary>
    TreeShrinks,

    /// <summary>The highest number of commands that one session had in progress.</summary>
    SessionCommands,

    /// <summary>Commands that were too far ahead in their session's sequence: beyond the window of commands whose replies it remembers.</summary>
    WindowsExceeded,
    SessionsClosed,

    /// <summary>The highest number of session chunks in one snapshot.</summary>
    SessionPieces,

    /// <summary>Digest comparisons that a leader concluded by using one of the older, periodically spaced digests.</summary>
    OldDigests,

    /// <summary>Confirmation rounds that were confirmed after the leader had forgotten their start time.</summary>
    OldRounds,

    /// <summary>The highest number of snapshots on one disk.</summary>
    KeptSnapshots,

    /// <summary>The highest number of segments that were waiting for reuse on one disk when a snapshot was saved.</summary>
    SpareSegments,

    /// <summary>The highest number of disk operations in one startup.</summary>
    StartOperations,

    OnlineBackups,
    DirectoryBackups,

    /// <summary>Times that a restored node ran together with a node of the old history.</summary>
    MixedHistories,

    /// <summary>Commands applied by a <c>JsonStateMachine</c>.</summary>
    JsonCommands,

    /// <summary>Clean shutdowns after which the log had recorded its end.</summary>
    StopNotes,

    /// <summary>Clean shutdowns of a leader that saw another node take over.</summary>
    StopHandOvers,

    /// <summary>Operations that a client abandoned without knowing their outcome.</summary>
    GiveUps,
    ClientRestarts,

    /// <summary>Operations that were in progress when their client restarted.</summary>
    LostOperations,

    /// <summary>Times that a leader proposed a higher feature level.</summary>
    Upgrades,

    /// <summary>Startups that rejected their data as too new.</summary>
    OutdatedStarts,

    /// <summary>Messages that were rejected because the sender or the receiver runs a release that is too old.</summary>
    OutdatedMessages,

    /// <summary>Times that an application state machine halted on a node.</summary>
    HaltedMachines,

    /// <summary>Times that a halted state machine resumed in the same process.</summary>
    ResumedMachines,

    /// <summary>Admin requests to skip a command that fails on every node.</summary>
    SkippedCommands,

    /// <summary>Admin requests to adopt one node's state.</summary>
    AdoptedStates,

    /// <summary>Is 1 if commands were written under a second version of the application state machine.</summary>
    RaisedVersions,

    /// <summary>Transactions that were executed and received a response.</summary>
    Transactions,

    /// <summary>Commands of feature level 0.2 that were rejected because of the quota.</summary>
    QuotaRefusals,

    /// <summary>Commands that a leader rejected because of the memory budget.</summary>
    MemoryRefusals,

    /// <summary>Commands that a leader rejected because of the quota of a prefix or a user.</summary>
    TenantRefusals,

    /// <summary>The <see cref="TenantRefusals"/> that were lease grants.</summary>
    RefusedGrants,

    Checkpoints,

    /// <summary>Save steps that moved live values to a new page.</summary>
    Cleanings,

    /// <summary>The highest number of slab bytes that a node cleaned before a checkpoint.</summary>
    CleanedSlabBytes,

    /// <summary>Entries that waited for values to be read from pages.</summary>
    ValueFetches,

    /// <summary>Backlog blocks that a leader read from disk for a follower that had been unreachable.</summary>
    BacklogReads,

    /// <summary>Paged states that a leader prepared for a transfer.</summary>
    OfferedStates,

    /// <summary>States with corrupted pages that were replaced by a peer's state.</summary>
    MendedStates,

    /// <summary>Stores that a node released in order to build the leader's store.</summary>
    ReleasedStores,

    /// <summary>Released stores that a node reloaded from its own snapshot.</summary>
    ReloadedStores,

    /// <summary>Values that a node read for a peer that had lost them.</summary>
    DonatedValues,

    /// <summary>Entries that raised the oldest readable revision.</summary>
    Compactions,

    /// <summary>Watch reads that returned events.</summary>
    WatchDeliveries,

    ExpiredLeases,

    /// <summary>Times that a client acquired the lock.</summary>
    HeldLocks,

    /// <summary>Times that a process which renews its lease automatically acquired its lock.</summary>
    KeptLocks,

    /// <summary>Times that a lock holder learned from a read, and not from its watch, that its key was deleted.</summary>
    PolledDeletions,

    /// <summary>Times that a lock holder kept its lock while its follower was frozen.</summary>
    FrozenFollowers,

    /// <summary>Committed commands whose caller lacked valid credentials or the permission when they were applied.</summary>
    AccessRefusals,

    /// <summary>Admin requests that a node accepted from a user who was no longer an administrator.</summary>
    FormerAdministrators,

    /// <summary>Passes in which a leader proposed to fire timers.</summary>
    ProposedTimers,

    /// <summary>Committed entries for timers.</summary>
    FiredTimers,

    /// <summary>Outcomes of external calls that a node proposed.</summary>
    ProposedResults,

    /// <summary>Outcomes of external calls that a leader proposed again, because they had not reached the log.</summary>
    OfferedOutcomes,

    /// <summary>Passes in which a leader had a timer that was due while timers were on hold.</summary>
    HeldTimers,

    /// <summary>Admin requests to retry or drop a timer or a call result that threw an exception.</summary>
    ResolvedFailures,

    /// <summary>Events that a service's event handler handled.</summary>
    HandledEvents,

    /// <summary>Events that an event handler forwarded to another service.</summary>
    RelayedEvents,

    /// <summary>Reads of a service's events that returned at least one event.</summary>
    EventPages,

    /// <summary>Service calls that a user without the root role was allowed to make by a permission.</summary>
    GrantedCalls,

    /// <summary>Service calls whose caller lacked valid credentials or the permission when they were applied.</summary>
    RefusedCalls,

    /// <summary>Partial results of a long read that a slow reader received from a revision that its node had already compacted.</summary>
    ReadsAcrossCompactions,

    /// <summary>Partial results of a long read that a slow reader received from the store's history after its read view was revoked.</summary>
    ReadsAfterRevocations,

    /// <summary>Slow readers that lost their read view, and then found their revision compacted.</summary>
    CompactedReaders,

    ArchiveRuns,

    ArchiveBackups,

    ArchiveListings,

    /// <summary>Archive jobs that their leader saw fail.</summary>
    ArchiveFailures,

    /// <summary>States that a replay of the archive built, and that matched the model.</summary>
    RestoredPoints,

    /// <summary>Archive folders for which a leader took a backup.</summary>
    ArchiveHistories,

    /// <summary>Ranges of entries that never reached the archive.</summary>
    ArchiveGaps,

    /// <summary>Full backups that were deleted from the archive because of their age.</summary>
    ExpiredBackups,

    /// <summary>Merged files that replaced archived log files.</summary>
    ArchiveMerges,

    /// <summary>Full backups that were kept without their log.</summary>
    MonthlyBackups,

    /// <summary>Merges in which the archive stored corrupted bytes, or could return corrupted bytes from reads.</summary>
    GarbledMerges,

    /// <summary>Restores that were rejected because an archive file was corrupted or missing.</summary>
    RefusedRestores,

    /// <summary>Ordinary faults during a lasting fault.</summary>
    HardshipFaults,

    /// <summary>Members that stayed down while the others had to recover.</summary>
    MembersKeptDown,

    /// <summary>Members whose stored state was corrupted as a lasting fault.</summary>
    CorruptedMembers,

    /// <summary>Is 1 if a healthy quorum had to make progress during two lasting faults, before the operator acted.</summary>
    UnattendedFaultPairs,

    /// <summary>Calls of a state machine that have blocked the event loop.</summary>
    SlowMachineCalls,

    /// <summary>Commands that were rejected because their state machine would not have applied them in time.</summary>
    SlowMachineRefusals,

    /// <summary>Times that a host has restarted its leader services within one term.</summary>
    HostRestartsInTerm,

    /// <summary>Attempts at an external call that were cancelled because their tenure had ended.</summary>
    CancelledAttempts,

    /// <summary>States that a node has restored from pieces in other than the default <see cref="Machines.MachineForms"/>.</summary>
    VariedRestores,

    /// <summary>Times that a durable state machine has opened its files, at a start or after a halt.</summary>
    OpenedMachineFiles,

    /// <summary>Commands whose reply a restarted node has taken from a receipt, the record of an applied entry in the state machine's own files.</summary>
    ReplayedReceipts,

    /// <summary>Starts before which the files of a durable state machine were lost, replaced or corrupted.</summary>
    MachineFileFaults,

    /// <summary>Batches of commands that have reached a replica, counted on each node.</summary>
    CommandBatches,

    /// <summary>Commands that a second custom state machine has applied, counted on each node.</summary>
    SecondMachineCommands,

    /// <summary>Fenced operations that were applied.</summary>
    FencedOperations,

    /// <summary>Passes before which a caller canceled an operation that the node had not finished.</summary>
    CanceledOperations,

    /// <summary>Database transactions whose callers were told that they have committed.</summary>
    CommittedTransactions,

    /// <summary>Entries that carry more than one database transaction.</summary>
    SharedCommits,

    /// <summary>Requests to end the turn of a silent holder of the write lock.</summary>
    LockExpirations,

    /// <summary>Database transactions that were rolled back because they were idle while others waited.</summary>
    IdleTransactions,

    /// <summary>Times that a write outside a transaction has waited for the write lock.</summary>
    BlockedWrites,

    /// <summary>Rounds in which all callers have competed for the write lock in an undisturbed cluster, so that none was allowed to fail.</summary>
    CalmLockRounds,

    /// <summary>Linearizable and lease reads of a database that has a thread.</summary>
    DatabaseReads,

    /// <summary>Copies of a database's state that were captured while its thread had a batch.</summary>
    CapturesDuringBatches,

    /// <summary>Online backups that contain steps which a database's thread had not finished.</summary>
    LaggingBackups,

    /// <summary>Times that a node has applied the decision to skip a database's command because every member had stopped it.</summary>
    CanceledCommands,

    /// <summary>Times that a node has applied a vote that keeps a database's command from being canceled.</summary>
    FinishedVotes,

    /// <summary>Times that a node has applied a request for the reply to a database's command.</summary>
    RequestedReplies,

    /// <summary>Times that a node has applied a report that a database's backlog is full.</summary>
    FullBacklogs,

    /// <summary>The most commands that a leader had not applied, in a run whose commands suddenly become slow.</summary>
    CommandBacklog,

    /// <summary>Entries that a settled cluster has added to its log by itself. See <see cref="Runs.SettledClusterChecker"/>.</summary>
    UnexplainedEntries,
}
