using DEngine.Core.StateMachine.Services;

namespace DEngine;

/// <summary>A type of call that a <see cref="ReplicatedService{TState}"/> has added.</summary>
public sealed class CallRegistration
{
    private readonly CallType _type;

    internal CallRegistration(CallType type) => _type = type;

    /// <summary>
    /// Ends a call as <see cref="CallOutcome.Unknown"/> if it is still pending after so much of the cluster's elapsed time. Without this it is tried for ever. A
    /// release may change the time, also for the calls that are pending. A call whose answer the leader has is not given up, and a new leader makes one
    /// attempt before it gives a call up.
    /// </summary>
    /// <param name="time">Above zero, or <see cref="Timeout.InfiniteTimeSpan"/>.</param>
    public CallRegistration GiveUpAfter(TimeSpan time)
    {
        if (time != CommandScope.Infinite) ArgumentOutOfRangeException.ThrowIfLessThanOrEqual(time, TimeSpan.Zero);
        _type.Patience = time == CommandScope.Infinite ? null : time;
        return this;
    }
}
