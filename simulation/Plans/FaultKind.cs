using DEngine.Simulation.Plans.Generators;

namespace DEngine.Simulation.Plans;

/// <summary>The kinds of faults that are injected into a run, apart from the faults of individual frames.</summary>
internal enum FaultKind : byte
{
    /// <summary>A process crashes.</summary>
    Crash,

    /// <summary>A machine loses power, and with it any unsynced data.</summary>
    PowerLoss,

    /// <summary>All machines lose power at the same time.</summary>
    PowerLossOfAll,

    /// <summary>A process crashes between two effects of a pass.</summary>
    CrashInPass,

    /// <summary>A process crashes before, during or after a disk operation.</summary>
    CrashAtDisk,

    /// <summary>The nodes are partitioned into two groups.</summary>
    Partition,

    /// <summary>One node is isolated, possibly except for one link.</summary>
    Isolate,

    /// <summary>Two nodes cannot reach each other, while every other node can reach both.</summary>
    OneLink,

    /// <summary>One node cannot receive messages, or its own messages are not delivered.</summary>
    OneWay,

    /// <summary>An arbitrary set of links is cut, each direction independently.</summary>
    PartialMesh,

    /// <summary>Links start to hold back their frames one after another, and release them in a different order.</summary>
    Clog,

    /// <summary>A node's inbound links, outbound links or both hold back their frames, and release them after the cluster has moved on.</summary>
    Stall,

    /// <summary>Old frames are delivered again.</summary>
    Echo,

    /// <summary>A process is paused.</summary>
    Pause,

    /// <summary>A process is slow.</summary>
    Slow,

    /// <summary>A clock jumps ahead.</summary>
    ClockJump,

    /// <summary>A clock runs fast, runs slow or stops.</summary>
    ClockRate,

    /// <summary>A disk hangs for a while.</summary>
    DiskHang,

    /// <summary>A disk is full for a while.</summary>
    DiskFull,

    /// <summary>A write or another modification of the disk fails.</summary>
    WriteError,

    /// <summary>A sync fails.</summary>
    SyncError,

    /// <summary>A bit flips in data that was synced.</summary>
    BitRot,

    /// <summary>An operator transfers leadership.</summary>
    Transfer,

    /// <summary>
    /// A command has a different effect on one node than on the others. This kind is selected separately; see <see cref="WrongEffectGenerator"/>.
    /// </summary>
    WrongEffect,

    /// <summary>An operator changes the membership. This kind is selected separately; see <see cref="MembershipGenerator"/>.</summary>
    Membership,

    /// <summary>
    /// A disk is replaced by an empty one, on at most a minority of the nodes at a time.
    /// This kind is selected separately; see <see cref="MembershipGenerator"/>.
    /// </summary>
    Wipe,

    /// <summary>A process shuts down gracefully. This kind is selected separately; see <see cref="StopGenerator"/>.</summary>
    Stop,

    /// <summary>
    /// Part of a data directory is lost, truncated or overwritten with garbage while the process is down. This kind is selected separately; see
    /// <see cref="PartsGenerator"/>.
    /// </summary>
    PartLoss,

    /// <summary>
    /// A data directory is replaced by a stale copy, by another node's directory, or by one from another cluster. This kind is selected separately; see
    /// <see cref="DirectoriesGenerator"/>.
    /// </summary>
    Directory,

    /// <summary>A faulty node sends a message that no correct node would send. This kind is selected separately; see <see cref="ForgeGenerator"/>.</summary>
    Forge,

    /// <summary>A region of a data directory, chosen by its purpose, is corrupted, or a read fails.</summary>
    Damage,

    /// <summary>The process crashes between two operations on the file names in its data directory.</summary>
    CrashAtName,

    /// <summary>One node is down, others lose power, and an operator tells them to continue without that node.</summary>
    GiveUp,

    /// <summary>
    /// One data directory is harmed in several ways before its node starts, or gets lost files back. This kind and the following ones are selected separately;
    /// see <see cref="CombinedFaultGenerator"/>.
    /// </summary>
    SecondFault,

    /// <summary>Pages, snapshots or the files of a transfer are unreadable or corrupted while they are needed.</summary>
    Unreadable,

    /// <summary>A disk is full while its node has to truncate its log, or to send or receive a state.</summary>
    FullAtWork,
}
