using DEngine.Core.Output;
using DEngine.Core.Snapshots;
using DEngine.Core.StateMachine.Control;

namespace DEngine.Core.StateMachine.Replicas;

/// <summary>Reports that a state machine has stopped serving requests on this node.</summary>
/// <param name="Name">The name of the state machine.</param>
/// <param name="Reason">What has happened, and what to do.</param>
/// <param name="Failure">The exception that the state machine's code threw, or null if there was none.</param>
/// <param name="Fault">The fault of this node's replica, or null if the replicas differ and no majority agrees.</param>
internal sealed record MachineHalted(string Name, string Reason, Exception? Failure, MachineFault? Fault = null) : NodeEvent
{
    /// <summary>Whether the node is known to be the cluster's only member, so that there is no peer to copy the state from.</summary>
    public bool IsAlone { get; init; }
}

/// <summary>Reports that the cluster has accepted additions to a state machine's code without a new version.</summary>
/// <param name="Name">The name of the state machine.</param>
/// <param name="Additions">The new commands, members and enum values, such as "command=Release" and "state.Limit".</param>
internal sealed record MachineEditAccepted(string Name, IReadOnlyList<string> Additions) : NodeEvent;

/// <summary>Reports that a halted state machine is serving requests again, as of an entry.</summary>
internal sealed record MachineResumed(string Name, long Index) : NodeEvent;

/// <summary>A replica's state at an entry differs from the hash that another release recorded, which may or may not mean that their data differs.</summary>
internal sealed record MachineUnchecked(string Name, long Index) : NodeEvent;

/// <summary>A warning about a state machine that an operator should investigate. Nothing has halted because of it.</summary>
internal sealed record MachineWarning(string Text) : NodeEvent
{
    public static MachineWarning OfLongPiece(string name, int bytes) => new(
        $"The state machine \"{name}\" has written {bytes >> 20} MiB in one call of WriteNext. "
        + $"It will halt if a single call writes {SnapshotFormat.ChunkBytesMax >> 20} MiB or more. Write about 64 KiB in each call.");

    /// <param name="name">The name of the state machine.</param>
    /// <param name="work">What this node could not do with its state, such as "receive".</param>
    /// <param name="failure">The exception that caused the failure.</param>
    public static MachineWarning OfFailedRepair(string name, string work, Exception failure) =>
        new($"This node could not {work} the state of the state machine \"{name}\" ({MachineFault.Quote(failure)}). The halted replica will retry.");

    public static MachineWarning OfLongCommand(string name, long index, TimeSpan time) => new(
        $"The write at entry {index} of the database \"{name}\" has been running for {time.TotalSeconds:0} s. The database's other writes and its linearizable "
        + $"queries wait for it. To stop it: `dengine machine cancel {name} {index}` (CancelCommandAsync).");

    public static MachineWarning OfFailedDeletion(string directory, Exception failure) => new(
        $"The directory {directory} could not be deleted ({MachineFault.Quote(failure)}). It is no longer used, but still takes disk space. "
        + "The node keeps trying. Check the directory's permissions, and whether another process has its files open.");
}

/// <summary>Is notified, on the event loop, when a state machine stops serving reads and when it serves them again.</summary>
internal interface IOutageObserver
{
    /// <param name="reason">
    /// The reason for the outage, or null if reads are served again. An outage is reported before the state can become wrong or go back to an earlier one.
    /// </param>
    void OnOutage(string? reason);
}
