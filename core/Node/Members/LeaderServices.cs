using DEngine.Core.Raft;

namespace DEngine.Core.Orders;

/// <summary>Tracks the application's services that run only on the leader. An admin request that takes leadership away stops them first.</summary>
/// <param name="raft">Provides the time for which this node is certain to lead.</param>
/// <param name="barredTime">How long no service may run after an admin request has asked them to stop.</param>
internal sealed class LeaderServices(RaftNode raft, TimeSpan barredTime)
{
    private readonly List<object> _running = [];
    private (long Term, TimeSpan Until) _barred;

    /// <summary>
    /// Returns the time until which a service may run, which is within the tenure (E5). Returns null if it may not run now, for example during a leadership
    /// transfer.
    /// </summary>
    /// <param name="service">The service. If it may run, it delays admin requests that take leadership away until <see cref="OnEnded"/> is called.</param>
    /// <param name="now">The current time.</param>
    public TimeSpan? Renew(object service, TimeSpan now)
    {
        bool isBarred = _barred.Term == raft.Term && now < _barred.Until;
        bool staysLeader = raft.TakesProposals && raft.Membership.IsVoter(raft.Id);
        if (isBarred || !staysLeader || raft.TenureUntil(now) is not { } until) return null;
        if (!_running.Contains(service)) _running.Add(service);
        return until;
    }

    /// <summary>Called when a service has stopped, or when its host no longer waits for it to stop.</summary>
    public void OnEnded(object service) => _running.Remove(service);

    /// <summary>
    /// Denies renewal to all services for a while. An admin request calls this repeatedly, so the services start again if the request is abandoned.
    /// </summary>
    /// <returns>True if all services have stopped.</returns>
    public bool EndAll(TimeSpan now)
    {
        _barred = (raft.Term, now + barredTime);
        return _running.Count == 0;
    }
}
