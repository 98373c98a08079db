namespace DEngine.Core.StateMachine;

/// <summary>Is told while the engine waits for a state machine's code, so that the host can name a call that does not return. Any thread.</summary>
internal interface ICallObserver
{
    /// <param name="member">What is called.</param>
    /// <param name="index">The entry that the call is about; 0: none.</param>
    /// <returns>To be disposed of when the call has returned; null: this call is not watched.</returns>
    IDisposable? Enter(string member, long index = 0);
}
