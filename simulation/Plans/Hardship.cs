namespace DEngine.Simulation.Plans;

/// <summary>A trouble that strikes when the other faults end, in a world that does not get better. See <see cref="Hardships.HardshipRun"/>.</summary>
internal enum Hardship : byte
{
    /// <summary>The run ends as most do: a quorum heals.</summary>
    None,

    /// <summary>A follower's disk is replaced by an empty one, so the whole state has to be read and sent.</summary>
    LostDisk,

    /// <summary>Clients write until the store has filled its disks.</summary>
    FullDisks,

    /// <summary>All nodes end, and most or all of them start without one of their pages. In most runs the operator still has those files.</summary>
    MissingPages,

    /// <summary>Reads fail on all disks for a while, and some nodes are restarted meanwhile.</summary>
    FailingReads,

    /// <summary>A follower's disk is replaced by an empty one that is too small for the state, until the operator has deleted keys.</summary>
    SmallerDisk,

    /// <summary>Fast commands fill the nodes' windows, and then suddenly become slow. See <see cref="Hardships.SlowdownRun"/>.</summary>
    SlowCommands,
}
