namespace DEngine.Core.StateMachine;

/// <summary>Is notified of each call into a state machine's code, so that the host can report a call that does not return. Thread-safe.</summary>
internal interface ICallObserver
{
    /// <param name="member">The name of the member that is being called.</param>
    /// <param name="index">The index of the entry that the call concerns, or 0 if there is none.</param>
    /// <returns>An object to dispose of when the call has returned, or null if this call is not monitored.</returns>
    IDisposable? Enter(string member, long index = 0);
}
