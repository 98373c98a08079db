namespace DEngine.Core.StateMachine.Services;

/// <summary>What the engine keeps beside the application's state. It is replicated, saved, compared and halted together with that state. Immutable.</summary>
/// <param name="Timers">That have not fired yet.</param>
/// <param name="Events">And the positions of their handlers.</param>
/// <param name="Calls">By idempotency key.</param>
/// <param name="Digest">A chain over all timers that were set or cancelled and all events, so that replicas are compared by these after each command.</param>
internal sealed record ServiceData(TimerSet Timers, EventLog Events, RememberedCalls Calls, ulong Digest)
{
    /// <summary>Of a state machine that has used none of this. It adds nothing to a snapshot, which earlier releases can therefore read.</summary>
    public static ServiceData Blank { get; } = new(TimerSet.Empty, EventLog.Empty, RememberedCalls.Empty, 0);

    public bool IsBlank => ReferenceEquals(this, Blank);
}
