namespace DEngine.Protocol.Primitives;

/// <summary>
/// Identifies a limit on the work of one step, or a threshold that chooses between two ways to do it. The simulator may lower any of them, to the same value on
/// all nodes of a run.
/// </summary>
internal enum StepLimit : byte
{
    DroppedChanges,
    SlackChanges,
    PassWork,
    SearchVisits,
    SearchRevisions,
    RecentChanges,
    WatchWork,
    WatchBytes,
    ViewNotes,
    SlabCleaningBytes,
    PrefetchedValues,
    FetchedEntries,
    RepairedValues,
    SmallPages,
    MovedPages,
    ReadAheadVersions,
    WitnessEntries,
    FiredTimers,
    RunPieceBytes,
    ReplayedEntries,
    DeletedFiles,
    GateValues,
    GateBytes,

    // These limits affect replicated state, so a feature level fixes them, and the simulator's models take them into account.
    Expiries,
    IdempotencyBytes,
    IdempotencyMsMin,
    IdempotencyMsMax,

    // These thresholds distinguish a slow link from a fast one, and an outage from a few failures.
    UnprovenBytes,
    DownFailures,

    // This threshold distinguishes a state machine with a small state from one with a large state.
    HeldImageBytes,

    // This threshold decides whether a store stays in memory while a snapshot is installed, or is released first.
    KeptStoreBytes,

    // This threshold decides whether a copy of the durable state machines waits for free disk space.
    SmallCopyBytes,
}
