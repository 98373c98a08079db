namespace DEngine.Simulation.Plans;

/// <summary>
/// The lasting faults of a run, which begin when its other faults end. A run has at most two, and <see cref="SlowCommands"/> only by itself.
/// See <see cref="LastingFaults.LastingFaultRun"/>.
/// </summary>
[Flags]
internal enum LastingFault : byte
{
    /// <summary>The run has no lasting fault. As in most runs, a quorum is healed at the end.</summary>
    None = 0,

    /// <summary>A follower's disk is replaced by an empty one, so the whole state has to be read and sent.</summary>
    LostDisk = 1,

    /// <summary>Clients write until the store has filled its disks.</summary>
    FullDisks = 2,

    /// <summary>
    /// All nodes are terminated, and most or all of them restart with one of their pages missing. In most runs the operator still has those files.
    /// </summary>
    MissingPages = 4,

    /// <summary>Reads fail on all disks for a while, and some nodes are restarted meanwhile.</summary>
    FailingReads = 8,

    /// <summary>A follower's disk is replaced by an empty one that is too small for the state, until the operator has deleted keys.</summary>
    SmallerDisk = 16,

    /// <summary>
    /// The nodes send as many fast commands as they may have in flight, and then the commands suddenly become slow. See
    /// <see cref="LastingFaults.SlowdownRun"/>.
    /// </summary>
    SlowCommands = 32,

    /// <summary>One member stays down until all the others have recovered.</summary>
    MemberDown = 64,

    /// <summary>The stored state of one member is corrupted: values in its pages or, in a store without pages, its snapshots.</summary>
    CorruptedState = 128,
}
