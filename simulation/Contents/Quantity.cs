namespace DEngine.Simulation.Contents;

/// <summary>What is counted of a run, as it happens and not as it was planned.</summary>
internal enum Quantity : byte
{
    Nodes,
    Entries,

    /// <summary>The most at any time.</summary>
    Keys,

    /// <summary>Of the longest.</summary>
    EntryBytes,
    Elections,
    Starts,
    PowerLosses,

    /// <summary>The highest number of one.</summary>
    Segments,

    /// <summary>Of the largest.</summary>
    SnapshotBytes,
    Snapshots,

    /// <summary>States of a leader that have taken the place of a node's own.</summary>
    Transfers,

    /// <summary>Those that became pages and a checkpoint, because the disk could not hold them twice.</summary>
    StatesKeptAsPages,
    MemberChanges,

    /// <summary>Passes in which a witness has learned that entries are committed.</summary>
    WitnessPasses,

    /// <summary>Writes that were acknowledged before their sync.</summary>
    UnsyncedWrites,
    Damages,

    /// <summary>Nodes whose state has been wrong.</summary>
    WrongStates,
    Wipes,

    /// <summary>Times that a leader has begun to replace an empty member by itself.</summary>
    ReplacedEmpties,

    /// <summary>Attempts to move leadership to a preferred node.</summary>
    PreferredTransfers,

    /// <summary>Passes over a whole log.</summary>
    Scrubs,
    FullDisks,
    CleanStops,
    AcceptedLosses,

    /// <summary>Jobs that had to wait for a disk that hangs.</summary>
    DiskWaits,

    /// <summary>Times that a node has found itself with entries that were given up.</summary>
    Abandonments,

    /// <summary>The most of the store's tree at any time.</summary>
    TreeLevels,

    /// <summary>Times that the tree has lost a level.</summary>
    TreeShrinks,

    /// <summary>The most that a session has had under way.</summary>
    SessionCommands,

    /// <summary>Commands that were beyond the window of their session.</summary>
    WindowsExceeded,
    SessionsClosed,

    /// <summary>The most in one snapshot.</summary>
    SessionPieces,

    /// <summary>Comparisons that a leader has concluded by one of the spaced digests.</summary>
    OldDigests,

    /// <summary>Rounds that were confirmed when their start was forgotten.</summary>
    OldRounds,

    /// <summary>The most on one disk.</summary>
    KeptSnapshots,

    /// <summary>The most on one disk that wait to be used again, when a snapshot is saved.</summary>
    SpareSegments,

    /// <summary>The most operations of its disk that one start has taken.</summary>
    StartOperations,

    OnlineBackups,
    DirectoryBackups,

    /// <summary>Times that a restored node has run beside one of the old history.</summary>
    MixedHistories,

    /// <summary>Applied by a <c>JsonStateMachine</c>.</summary>
    JsonCommands,

    /// <summary>Clean stops after which the log has noted its end.</summary>
    StopNotes,

    /// <summary>Clean stops of a leader that has seen another node take over.</summary>
    StopHandOvers,

    /// <summary>Operations that a client has given up without knowing their outcome.</summary>
    GiveUps,
    ClientRestarts,

    /// <summary>Operations that were under way when their client restarted.</summary>
    LostOperations,

    /// <summary>Times that a leader has proposed a higher feature level.</summary>
    Upgrades,

    /// <summary>Starts that have refused their data as too new.</summary>
    OutdatedStarts,

    /// <summary>Messages that were refused because the program of the sender or the receiver is too old.</summary>
    OutdatedMessages,

    /// <summary>Times that a node's own state machine has halted.</summary>
    HaltedMachines,

    /// <summary>Times that one has run again in the same process.</summary>
    ResumedMachines,

    /// <summary>Orders to leave out a command that fails everywhere.</summary>
    SkippedCommands,

    /// <summary>Orders to go on with one node's state.</summary>
    AdoptedStates,

    /// <summary>Runs in which commands were written under a second version of the own state machine.</summary>
    RaisedVersions,

    /// <summary>Those that were carried out and answered.</summary>
    Transactions,

    /// <summary>Commands of feature level 0.2 that the quota has refused.</summary>
    QuotaRefusals,

    /// <summary>Commands that a leader has refused for the memory budget.</summary>
    MemoryRefusals,

    /// <summary>Commands that a leader has refused for the quota of a prefix or a user.</summary>
    TenantRefusals,

    /// <summary>Those of them that were grants of leases.</summary>
    RefusedGrants,

    Checkpoints,

    /// <summary>Steps of saves that have moved live values to a new page.</summary>
    Cleanings,

    /// <summary>The most bytes of slabs that a node has cleaned before a checkpoint.</summary>
    CleanedSlabBytes,

    /// <summary>Entries that have waited for values from pages.</summary>
    ValueFetches,

    /// <summary>Blocks that a leader has read back for a follower that was away.</summary>
    BacklogReads,

    /// <summary>Paged states that a leader has made ready for a transfer.</summary>
    OfferedStates,

    /// <summary>States with damaged pages that a peer's has replaced.</summary>
    MendedStates,

    /// <summary>Stores that a node has released in order to build the leader's.</summary>
    ReleasedStores,

    /// <summary>Released stores that a node has read back from its own snapshot.</summary>
    ReloadedStores,

    /// <summary>Values that a node has read for a peer that had lost them.</summary>
    DonatedValues,

    /// <summary>Entries that have raised the oldest revision that can be read.</summary>
    Compactions,

    /// <summary>Reads of a watch that have brought events.</summary>
    WatchDeliveries,

    ExpiredLeases,

    /// <summary>Times that a client has got the lock.</summary>
    HeldLocks,

    /// <summary>Times that a holder with a lease keeper has got its lock.</summary>
    KeptLocks,

    /// <summary>Times that a holder has found by a read, and not by its watch, that its key was deleted.</summary>
    PolledDeletions,

    /// <summary>Times that a holder has kept its lock while its follower was frozen.</summary>
    FrozenFollowers,

    /// <summary>Committed commands whose caller lacked the login or the right when their turn came.</summary>
    AccessRefusals,

    /// <summary>Orders that a node has taken from an administrator whose right had ended.</summary>
    FormerAdministrators,

    /// <summary>Passes in which a leader has proposed to fire timers.</summary>
    ProposedTimers,

    /// <summary>Committed entries for timers.</summary>
    FiredTimers,

    /// <summary>Outcomes of calls that a node has proposed.</summary>
    ProposedResults,

    /// <summary>Outcomes that a leader has proposed again, because the log had not taken them.</summary>
    OfferedOutcomes,

    /// <summary>Passes in which a leader with the hold has had a timer that was due.</summary>
    HeldTimers,

    /// <summary>Orders to retry or drop a timer or a result that has thrown.</summary>
    ResolvedFailures,

    /// <summary>Times that a service's handler has handled an event.</summary>
    HandledEvents,

    /// <summary>Events that a handler has passed on to another service.</summary>
    RelayedEvents,

    /// <summary>Reads of a service's events that have brought some.</summary>
    EventPages,

    /// <summary>Calls of a service that a user without the role root has made by a permission.</summary>
    GrantedCalls,

    /// <summary>Calls of a service whose caller lacked the login or the right when their turn came.</summary>
    RefusedCalls,

    /// <summary>Pieces that a slow reader has got of a revision which its node had compacted by then.</summary>
    ReadsAcrossCompactions,

    /// <summary>Pieces that a slow reader has got from history after its view was revoked.</summary>
    ReadsAfterRevocations,

    /// <summary>Slow readers that have lost their view, and then found their revision compacted.</summary>
    CompactedReaders,

    ArchiveRuns,

    ArchiveBackups,

    ArchiveListings,

    /// <summary>Jobs on the archive that their leader has seen fail.</summary>
    ArchiveFailures,

    /// <summary>States that a replay of the archive has built, and the model has confirmed.</summary>
    RestoredPoints,

    /// <summary>Folders of the archive for which a leader has taken a backup.</summary>
    ArchiveHistories,

    /// <summary>Stretches of entries that the archive has never got.</summary>
    ArchiveGaps,

    /// <summary>Full backups that were deleted from the archive for their age.</summary>
    ExpiredBackups,

    /// <summary>Merged files for which runs were deleted.</summary>
    ArchiveMerges,

    /// <summary>Full backups that were kept without their log.</summary>
    MonthlyBackups,

    /// <summary>Merged files that the archive has stored damaged, and reads of a merge that it has answered with damaged bytes.</summary>
    GarbledMerges,

    /// <summary>Restores from an archive with a damaged or missing file that were refused.</summary>
    RefusedRestores,

    /// <summary>Ordinary faults during a hardship.</summary>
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

    /// <summary>Commands whose reply a restarted node has taken from a receipt.</summary>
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

    /// <summary>The most commands that a leader had not applied, in a run whose commands suddenly become slow.</summary>
    CommandBacklog,

    /// <summary>The most at any time; see <see cref="Invariants.FloodChecker"/>.</summary>
    UnexplainedEntries,
}
