using DEngine.Core.StateMachine.Replicas;

namespace DEngine.Archive.Replay;

/// <summary>One state machine in a backup or at a point in an archive: a saved state, and the steps that its code has yet to execute.</summary>
internal interface IStoredMachine
{
    /// <summary>The state that the steps follow. It is older than the backup if the state machine was halted or lagging then.</summary>
    MachineImage Saved { get; }

    /// <summary>The entry at which an operator adopted a node's state, which the steps may not reproduce, or 0. It is final after <see cref="Read"/>.</summary>
    long AdoptedIndex { get; }

    /// <summary>Enumerates the steps, without the operator's decisions. Call it only once.</summary>
    IEnumerable<ArchivedStep> Read();
}
