namespace DEngine.Protocol.Primitives;

/// <summary>Bounds on the work of one step, or on the choice between two ways to do it. None changes an answer, so the simulator may lower any.</summary>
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
}
