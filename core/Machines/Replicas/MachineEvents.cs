using DEngine.Core.Output;
using DEngine.Core.Snapshots;
using DEngine.Core.StateMachine.Control;

namespace DEngine.Core.StateMachine.Replicas;

/// <summary>A state machine serves nothing on this node any more.</summary>
/// <param name="Name">Of the state machine.</param>
/// <param name="Reason">What has happened, and what to do.</param>
/// <param name="Failure">What its code has thrown; null: nothing.</param>
internal sealed record MachineHalted(string Name, string Reason, Exception? Failure) : NodeEvent;

/// <summary>A state machine that had halted serves again, as of an entry.</summary>
internal sealed record MachineResumed(string Name, long Index) : NodeEvent;

/// <summary>A replica's state at an entry differs from the hash that another release recorded, which may or may not mean that their data differs.</summary>
internal sealed record MachineUnchecked(string Name, long Index) : NodeEvent;

/// <summary>Something about a state machine that an operator should look at. Nothing has halted for it.</summary>
internal sealed record MachineWarning(string Text) : NodeEvent
{
    public static MachineWarning OfLongPiece(string name, int bytes) => new(
        $"The state machine \"{name}\" has written {bytes >> 20} MiB in one call of WriteNext. "
        + $"It will halt if a single call writes {SnapshotFormat.ChunkBytesMax >> 20} MiB or more. Write about 64 KiB in each call.");

    /// <param name="name">Of the state machine.</param>
    /// <param name="work">What this node could not do with its state, such as "receive".</param>
    /// <param name="failure">Why.</param>
    public static MachineWarning OfFailedRepair(string name, string work, Exception failure) =>
        new($"This node could not {work} the state of the state machine \"{name}\" ({MachineFault.Quote(failure)}). The halted replica will retry.");

    public static MachineWarning OfFailedDeletion(string directory, Exception failure) => new(
        $"The directory {directory} could not be deleted ({MachineFault.Quote(failure)}). It is no longer used, but still takes disk space. "
        + "The node keeps trying. Check the directory's permissions, and whether another process has its files open.");
}

/// <summary>Told, on the loop, when a state machine stops serving reads and when it serves them again.</summary>
internal interface IOutageObserver
{
    /// <param name="reason">Null: it serves again. A reason is told before the state can be wrong or go back.</param>
    void OnOutage(string? reason);
}
