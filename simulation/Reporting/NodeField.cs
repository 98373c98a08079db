namespace DEngine.Simulation.Reporting;

/// <summary>
/// The recorded fields of a node. The HTML page refers to them by number. Times are true time in ticks, where 0 means none and -1 means forever.
/// </summary>
internal enum NodeField
{
    /// <summary>See <see cref="NodeFlags"/>.</summary>
    Flags,

    Role,
    Term,
    VotedFor,
    Leader,
    CommitIndex,
    AppliedIndex,
    LastIndex,
    DurableIndex,

    /// <summary>The time at which the lease expires, if the node is serving lease reads.</summary>
    LeaseUntil,

    PausedUntil,
    DiskHangsUntil,
    PendingWrites,
    PendingReads,
    TransferTarget,

    /// <summary>
    /// How much faster than true time the clock has run since <see cref="ClockSince"/>, in parts per billion. It is minus one billion while the clock is
    /// stopped.
    /// </summary>
    ClockRate,

    ClockSince,

    /// <summary>The clock's reading minus true time at <see cref="ClockSince"/>, in ticks.</summary>
    ClockOffset,
}

/// <summary>The Boolean properties of a node.</summary>
[Flags]
internal enum NodeFlags
{
    None = 0,
    Up = 1,
    DiskIsBusy = 2,
    DiskIsFull = 4,
    DiskHasRotted = 8,

    /// <summary>The node has found corruption in its log, and no longer starts.</summary>
    IsBroken = 16,
}
