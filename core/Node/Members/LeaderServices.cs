using DEngine.Core.Raft;

namespace DEngine.Core.Orders;

/// <summary>The application's services that run on the leader only. An order that takes leadership away has them end first.</summary>
/// <param name="raft">Knows for how long this node is certain to lead.</param>
/// <param name="barredTime">So long no service may run after an order has asked them to end.</param>
internal sealed class LeaderServices(RaftNode raft, TimeSpan barredTime)
{
    private readonly List<object> _running = [];
    private (long Term, TimeSpan Until) _barred;

    /// <summary>Until when a service may run: within the tenure (E5), unless leadership is being handed over. Null: not now.</summary>
    /// <param name="service">If it may run, it holds up orders from now on, until <see cref="OnEnded"/>.</param>
    /// <param name="now">The instant of the question.</param>
    public TimeSpan? Renew(object service, TimeSpan now)
    {
        bool isBarred = _barred.Term == raft.Term && now < _barred.Until;
        bool staysLeader = raft.TakesProposals && raft.Membership.IsVoter(raft.Id);
        if (isBarred || !staysLeader || raft.TenureUntil(now) is not { } until) return null;
        if (!_running.Contains(service)) _running.Add(service);
        return until;
    }

    /// <summary>A service has ended, or its host no longer waits for that.</summary>
    public void OnEnded(object service) => _running.Remove(service);

    /// <summary>Denies all services their renewal for a while. An order asks again and again. If the order is given up, the services start anew.</summary>
    /// <returns>Whether all have ended.</returns>
    public bool EndAll(TimeSpan now)
    {
        _barred = (raft.Term, now + barredTime);
        return _running.Count == 0;
    }
}
