namespace DEngine.Core.Raft;

/// <summary>The application's services that run on the leader only. An order that takes leadership away has them end first.</summary>
public sealed partial class RaftNode
{
    private readonly List<object> _services = [];
    private (long Term, TimeSpan Until) _servicesBarred;

    /// <inheritdoc cref="Replication.Commitment.TermStartIndex"/>
    internal long TermStartIndex => _commitment.TermStartIndex;

    /// <summary>Until when a service may run: within the tenure (E5), unless leadership is being handed over. Null: not now.</summary>
    /// <param name="service">If it may run, it holds up orders from now on, until <see cref="OnServiceEnded"/>.</param>
    /// <param name="now">The instant of the question.</param>
    internal TimeSpan? RenewService(object service, TimeSpan now)
    {
        bool isBarred = _servicesBarred.Term == Term && now < _servicesBarred.Until;
        if (isBarred || !TakesProposals || !Membership.IsVoter(Id) || TenureUntil(now) is not { } until) return null;
        if (!_services.Contains(service)) _services.Add(service);
        return until;
    }

    /// <summary>A service has ended, or its host no longer waits for that.</summary>
    internal void OnServiceEnded(object service) => _services.Remove(service);

    /// <summary>Denies all services their renewal for a while. An order asks again and again; if it is given up, they start anew.</summary>
    /// <returns>Whether all have ended.</returns>
    internal bool EndServices(TimeSpan now)
    {
        _servicesBarred = (Term, now + _options.ElectionTimeoutMax);
        return _services.Count == 0;
    }
}
