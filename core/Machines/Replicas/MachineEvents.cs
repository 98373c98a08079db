using DEngine.Core.Output;

namespace DEngine.Core.StateMachine.Replicas;

/// <summary>A state machine serves nothing on this node any more.</summary>
/// <param name="Name">Of the state machine.</param>
/// <param name="Reason">What has happened, and what to do.</param>
/// <param name="Failure">What its code has thrown; null: nothing.</param>
internal sealed record MachineHalted(string Name, string Reason, Exception? Failure) : NodeEvent;

/// <summary>A state machine that had halted serves again, as of an entry.</summary>
internal sealed record MachineResumed(string Name, long Index) : NodeEvent;

/// <summary>Told, on the loop, when a state machine stops serving reads and when it serves them again.</summary>
internal interface IOutageObserver
{
    /// <param name="reason">Null: it serves again. A reason is told before the state can be wrong or go back.</param>
    void OnOutage(string? reason);
}
