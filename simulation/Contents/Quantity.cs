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
    MemberChanges,

    /// <summary>Writes that were acknowledged before their sync.</summary>
    UnsyncedWrites,
    Damages,

    /// <summary>Nodes whose state has been wrong.</summary>
    WrongStates,
    Wipes,

    /// <summary>Passes over a whole log.</summary>
    Scrubs,
    FullDisks,
    CleanStops,
    AcceptedLosses,

    /// <summary>Jobs that had to wait for a disk that hangs.</summary>
    DiskWaits,

    /// <summary>Times that a node has found itself with entries that were given up.</summary>
    Abandonments,
}
