using DEngine.Core.StateMachine.Services;

namespace DEngine;

/// <summary>Configures a type of external call that a <see cref="ReplicatedService{TState}"/> has registered.</summary>
public sealed class CallRegistration
{
    private readonly CallType _type;

    internal CallRegistration(CallType type) => _type = type;

    /// <summary>
    /// Sets a timeout after which a call that is still pending ends with <see cref="CallOutcome.Unknown"/>. Without a timeout, a call is retried indefinitely.
    /// </summary>
    /// <param name="time">The timeout. It must be greater than zero, or <see cref="Timeout.InfiniteTimeSpan"/>.</param>
    /// <returns>This registration, so that calls can be chained.</returns>
    /// <remarks>
    /// A new release can change the timeout, and the change also applies to pending calls. A call does not time out if the leader already has its response.
    /// After a leader change, a call gets a grace period in which it is still attempted: one minute past its deadline, or <paramref name="time"/> if that is
    /// shorter. Further leader changes do not extend that period, and neither does an outage of the whole cluster.
    /// </remarks>
    public CallRegistration GiveUpAfter(TimeSpan time)
    {
        if (time != CommandScope.Infinite) ArgumentOutOfRangeException.ThrowIfLessThanOrEqual(time, TimeSpan.Zero);
        _type.GiveUpTimeout = time == CommandScope.Infinite ? null : time;
        return this;
    }
}
