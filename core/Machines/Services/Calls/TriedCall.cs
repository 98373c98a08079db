using DEngine.Protocol.Primitives;
using DEngine.Protocol.Services;

namespace DEngine.Core.StateMachine.Services;

/// <summary>The stage of a call in a <see cref="CallQueue"/>.</summary>
internal enum CallStage : byte
{
    /// <summary>The call is waiting for an attempt.</summary>
    Waiting,

    /// <summary>An attempt is in progress, and occupies a slot.</summary>
    Asking,

    /// <summary>
    /// The attempt has an outcome, which is being proposed to the log for the first time. The attempt keeps its slot, so a slow log slows down the calls.
    /// </summary>
    Recording,

    /// <summary>The log has not accepted the outcome. The outcome waits to be proposed again, and occupies no slot.</summary>
    Rejected,

    /// <summary>A rejected outcome is being proposed to the log again.</summary>
    Offered,
}

/// <summary>What a leader knows of its own attempts at one call.</summary>
internal sealed class TriedCall(PendingCall call)
{
    public PendingCall Call => call;

    public CallStage Stage { get; private set; }

    /// <summary>
    /// The time at which the call entered its stage. In the stage <see cref="CallStage.Waiting"/>, it is the time at which the next attempt is due.
    /// </summary>
    public TimeSpan Since { get; private set; }

    /// <summary>Whether the call has been attempted before, either by this leader or possibly by an earlier one.</summary>
    public bool IsRetry { get; set; }

    /// <summary>Whether the call was made before this node's current period as leader began.</summary>
    public bool IsInherited { get; set; }

    public int Failures { get; set; }

    /// <summary>The reason why the last attempt failed, or why the log has not accepted the outcome. It is null if neither has happened.</summary>
    public string? Error { get; set; }

    /// <summary>The entry that ends the call, or null if there is no outcome yet or the handler's response cannot be stored.</summary>
    public ServiceCommand.EndCall? Outcome { get; set; }

    /// <summary>Whether a proposal of the outcome has ended without a response, so that the log may contain the outcome.</summary>
    public bool MayBeRecorded { get; set; }

    public bool IsRejected => Stage is CallStage.Rejected or CallStage.Offered;

    public void Enter(CallStage next, TimeSpan since)
    {
        bool mayFollow = next switch
        {
            CallStage.Waiting => Stage == CallStage.Asking,
            CallStage.Asking => Stage == CallStage.Waiting,
            CallStage.Recording => Stage == CallStage.Asking,
            CallStage.Rejected => Stage is CallStage.Recording or CallStage.Offered,
            CallStage.Offered => Stage == CallStage.Rejected,
            _ => false,
        };
        Invariant.Holds(mayFollow, "a call passes through its stages in order, and is not retried once it has an outcome (U12)", (long)Stage, (long)next);
        (Stage, Since) = (next, since);
    }
}
