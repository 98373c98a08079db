using DEngine.Simulation.World.Network;

namespace DEngine.Simulation.World;

/// <summary>
/// The kinds of simulation events. The last kinds are decisions: events of a random run that choose the next fault or client operation.
/// </summary>
internal enum EventKind : byte
{
    /// <summary>A frame from <c>From</c> arrives at <c>Node</c>. <c>Number</c> is the frame's id.</summary>
    Deliver,

    /// <summary>Like <see cref="Deliver"/>, but the frame was corrupted in transit, and must be rejected.</summary>
    DeliverCorrupted,

    /// <summary>The disk of <c>Node</c> has finished its current step.</summary>
    DiskDone,

    /// <summary>Deferred disk work on <c>Node</c> is ready to run: a sync, or the retry of a write that found the disk full.</summary>
    FlushDue,

    /// <summary><c>Node</c> asked to be called at this time.</summary>
    Wake,

    /// <summary>The pass of <c>Node</c> ends.</summary>
    Pump,

    /// <summary>A client's message arrives at <c>Node</c>; <c>Number</c> is the request.</summary>
    RequestArrives,

    /// <summary>A node's response arrives at a client. <c>Number</c> is the request.</summary>
    ResponseArrives,

    /// <summary>Client <c>Number</c> asked to be called at this time.</summary>
    ClientWake,

    /// <summary><c>Node</c> starts again.</summary>
    Restart,

    /// <summary>The cut numbered <c>Number</c> heals.</summary>
    Heal,

    /// <summary>The clock of node <c>Number</c> runs at its usual rate again.</summary>
    ClockHeals,

    /// <summary>The disk of node <c>Number</c> has free space again.</summary>
    DiskSpaceRestored,

    /// <summary><c>Node</c> has finished a step of snapshot work.</summary>
    SnapshotStep,

    /// <summary><c>Node</c> receives the result of its snapshot work.</summary>
    SnapshotResult,

    /// <summary><c>Node</c> scrubs the next piece of its log.</summary>
    LogScrub,

    /// <summary><c>Node</c> scrubs the next piece of its snapshots.</summary>
    SnapshotScrub,

    /// <summary>A client's connection attempt arrives at <c>Node</c>. <c>Number</c> is the connection.</summary>
    WireHandshake,

    /// <summary>A client learns that its connection <c>Number</c> is established.</summary>
    WireOpens,

    /// <summary>A client learns that its connection <c>Number</c> is closed.</summary>
    WireCloses,

    /// <summary>The router of client <c>Number</c> asked to be called at this time.</summary>
    RouterWakes,

    /// <summary><c>Node</c> is shutting down, and checks its progress.</summary>
    StopPoll,

    /// <summary>Another thread has checked the commands of a pass. <c>Number</c> identifies the job.</summary>
    Checked,

    /// <summary>An operator asks again for node <c>Number</c> to be replaced; <c>From</c> is the request's ordinal.</summary>
    OperatorAsks,

    /// <summary><c>Node</c> finds that its connection from <c>From</c> was reset, because that process has ended.</summary>
    PeerResets,

    /// <summary>Lock holder <c>Number</c> asked to be called at this time.</summary>
    HolderWakes,

    /// <summary>Job <c>Number</c> reaches the archive, regardless of what has happened to its node.</summary>
    ArchiveWorks,

    /// <summary><c>Node</c> receives the result of archive job <c>Number</c>.</summary>
    ArchiveResponds,

    /// <summary>The application in the process of <c>Node</c> performs action <c>Number</c>.</summary>
    ApplicationWakes,

    /// <summary>The database's thread on <c>Node</c> continues.</summary>
    DatabaseWorks,

    /// <summary>A decision that selects the next fault.</summary>
    Fault,

    /// <summary>A decision that injects a fault into node <c>Number</c>, the leader of term <c>From</c>.</summary>
    NewLeaderFault,

    /// <summary>A decision that injects a fault into node <c>Number</c> at a chosen moment. <c>From</c> is the ordinal of that fault.</summary>
    Strike,

    /// <summary>A decision that injects an ordinary fault during a lasting fault.</summary>
    BackgroundFault,

    /// <summary>A decision that begins the next operation of client <c>Number</c>.</summary>
    ClientBegins,

    /// <summary>A decision that makes one or many callers' threads read.</summary>
    ThreadReads,

    /// <summary>A decision that stops a node if its disk is full by now.</summary>
    FullStops,

    /// <summary>A decision that resets connection <c>Number</c>, or makes it go silent if <c>From</c> is 0.</summary>
    WireBreaks,

    /// <summary>A decision that makes an operator take a backup.</summary>
    BackupDue,

    /// <summary>A decision that restarts a client, in reaction to an event on node <c>Number</c>, or at a random time if <c>Number</c> is -1.</summary>
    ClientRestarts,

    /// <summary>A decision that makes an operator change a node's release, or request the newest feature level.</summary>
    UpdateDue,
}

/// <summary>A scheduled event.</summary>
/// <param name="Kind">The kind of event.</param>
/// <param name="Node">The position of the target node, or -1 if there is none.</param>
/// <param name="IncarnationNumber">The incarnation of the target node, so that no event reaches a node across a crash.
/// It is -1 if the incarnation does not matter.</param>
/// <param name="From">The position of the source node, or -1 if there is none.</param>
/// <param name="Number">A value whose meaning depends on the kind.</param>
/// <param name="Frame">The frame of a <see cref="EventKind.Deliver"/>.</param>
internal readonly record struct SimulationEvent(
    EventKind Kind, int Node = -1, int IncarnationNumber = -1, int From = -1, long Number = 0, SimulatedFrame? Frame = null)
{
    /// <summary>
    /// Whether the event is a decision, which selects the next step and occurs only in a random run. The resulting step is part of the run's trace. The
    /// decision is not, because a script performs the same step without one.
    /// </summary>
    public bool IsDecision => Kind >= EventKind.Fault;
}
