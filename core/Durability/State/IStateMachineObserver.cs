namespace DEngine.Core.StateMachine.Named;

/// <summary>Receives notifications from one named state machine. Its methods are called on the event loop, and must not block.</summary>
internal interface IStateMachineObserver
{
    /// <summary>Called for an event that a command has emitted, after the command's effect has been published (U3).</summary>
    void OnEvent(StateMachineEvent emitted);

    /// <summary>Called when a snapshot has replaced the state. The events of the commands in the snapshot are not delivered.</summary>
    void OnRestored();

    /// <summary>Called when the command at an index has thrown an exception, and has changed nothing.</summary>
    void OnFailed(long index, Exception failure);
}
