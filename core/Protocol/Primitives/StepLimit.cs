namespace DEngine.Protocol.Primitives;

/// <summary>Bounds on the work of one step, or on the choice between two ways to do it. The simulator may lower any, alike on all nodes of a run.</summary>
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

    // These decide about replicated state, so a feature level fixes them, and the simulator's models know them.
    Expiries,
    IdempotencyBytes,
    IdempotencyMsMin,
    IdempotencyMsMax,

    // These tell a thin link from a wide one, and an outage from a few failures.
    UnprovenBytes,
    DownFailures,

    // This tells a small state of a state machine from a large one.
    HeldImageBytes,

    // This tells a store that stays in memory while a snapshot is installed from one that is released first.
    KeptStoreBytes,
}
