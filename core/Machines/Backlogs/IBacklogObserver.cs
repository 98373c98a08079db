namespace DEngine.Core.StateMachine.Replicas;

/// <summary>Tells readers how far a state machine's thread is behind its node.</summary>
internal interface IBacklogObserver
{
    /// <summary>Called on the event loop, before any read that depends on the new steps is confirmed.</summary>
    /// <param name="acceptedIndex">The entry of the newest step that the replica has been given. A linearizable read must wait for it.</param>
    /// <param name="finishedIndex">The published state contains every step up to this entry.</param>
    void OnProgress(long acceptedIndex, long finishedIndex);
}
