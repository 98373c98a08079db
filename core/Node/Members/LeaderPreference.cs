using DEngine.Core.Divergence;
using DEngine.Core.Leaders;
using DEngine.Core.Members;
using DEngine.Core.Nodes;
using DEngine.Core.Raft;
using DEngine.Core.Replication;
using DEngine.Protocol.Members;
using DEngine.Protocol.Primitives;

namespace DEngine.Core.Orders;

/// <summary>
/// Moves leadership to one of <see cref="NodeOptions.PreferredLeaders"/> (E7). This is a policy of the current leader, built on ordinary leadership transfer.
/// Elections ignore it, so it cannot prevent one.
/// </summary>
internal sealed class LeaderPreference(RaftNode raft, LeaderServices services, NodeOptions options)
{
    /// <summary>A preferred node must be healthy for this many election timeouts without interruption.</summary>
    private const int HealthyTimeouts = 5;

    /// <summary>With the default election timeout, the longest delay between two attempts is 43 minutes.</summary>
    private const int DoublingsMax = 8;

    private const int FrequentAttempts = 3;

    /// <summary>The preferred nodes that are healthy in <see cref="_term"/>, each with the time since which it has been healthy.</summary>
    private readonly Dictionary<NodeId, TimeSpan> _healthySince = [];
    private readonly HashSet<NodeId> _reportedUnknown = [];
    private long _term;
    private TimeSpan _suspendedUntil;
    private TimeSpan _trackedAt;

    /// <summary>The target of the attempt that is waiting for the leader services to stop, or none.</summary>
    private NodeId _target;

    /// <summary>The backoff outlives the term, because a transfer that is soon reversed has still ended one.</summary>
    private (TimeSpan NextAttemptAt, int Doublings) _backoff;

    public required DigestComparison Digests { private get; init; }

    private IReadOnlyList<NodeId> Preferred => options.PreferredLeaders;

    private TimeSpan HealthyTime => options.Raft.ElectionTimeoutMax * HealthyTimeouts;

    private bool WantsToTransfer => raft.IsLeader && !Preferred.Contains(raft.Id);

    /// <summary>Returns a member's current preference status, and the time that remains of a suspension or of the wait for a healthy member.</summary>
    public (PreferenceStatus Status, TimeSpan? Delay) StatusOf(NodeId member, TimeSpan now)
    {
        if (!Preferred.Contains(member)) return (PreferenceStatus.NotPreferred, null);
        if (!WantsToTransfer) return (PreferenceStatus.Preferred, null);
        TimeSpan? suspension = _term == raft.Term && now < _suspendedUntil ? _suspendedUntil - now : null;
        if (FindObstacle(member) is { } obstacle) return (obstacle, suspension);
        if (suspension is not null) return (PreferenceStatus.Suspended, suspension);
        TimeSpan dueAt = DueAt(_term == raft.Term ? _healthySince.GetValueOrDefault(member, now) : now);
        return (PreferenceStatus.Waiting, dueAt > now ? dueAt - now : TimeSpan.Zero);
    }

    /// <summary>
    /// Called when this leader completes an admin request. A transfer request is retried until the new leader completes it, which is how that leader learns
    /// that it was chosen on purpose.
    /// </summary>
    public void OnAdminRequestDone(AdminRequest adminRequest, TimeSpan now)
    {
        if (adminRequest.Kind is not (AdminRequestKind.Transfer or AdminRequestKind.StepDown) || Preferred.Count == 0) return;
        ForgetEarlierTerm();
        (_suspendedUntil, _target) = (now + options.PreferenceSuspension, NodeId.None);
        if (WantsToTransfer) raft.Effects.Events.Add(new PreferenceSuspended(options.PreferenceSuspension));
    }

    /// <summary>Marks a peer as unhealthy. A peer that requests values has corrupted pages, which no other message shows.</summary>
    public void OnValueRequest(NodeId from)
    {
        _healthySince.Remove(from);
        if (_target == from) _target = NodeId.None;
    }

    /// <summary>Called once in each pass. A leader has a pass at least once per heartbeat, so the preference needs no deadline of its own.</summary>
    /// <param name="isServing">
    /// False while the node is stopping, while its state may differ from the cluster's, or while it leads with a released store.
    /// </param>
    /// <param name="applied">The last applied entry.</param>
    /// <param name="now">The time of the pass.</param>
    public void Tick(bool isServing, LogPosition applied, TimeSpan now)
    {
        if (Preferred.Count == 0) return;
        ForgetEarlierTerm();

        // Until it has applied an entry of the current term, the node may see an old membership or old reports of halts.
        if (applied.Term != raft.Term || raft.Leader.IsNone) return;
        ReportUnknownNodes();
        if (!WantsToTransfer) return;
        TrackHealth(now);

        // A new leader would restart a snapshot transfer, and could delay a membership change.
        bool isIdle = isServing && !raft.Pin.IsAdvancing && raft.MayChangeMembership() == MembershipStatus.Proposed;
        if (!isIdle || !_healthySince.ContainsKey(_target)) _target = NodeId.None;
        if (isIdle && _target.IsNone && now >= _suspendedUntil) BeginAttemptIfDue(now);
        if (_target.IsNone || !services.EndAll(now)) return;
        bool hasBegun = raft.TransferLeadership(_target, now);
        Invariant.Holds(hasBegun, "a healthy voter can be the target of a transfer (E7)", _target, raft.Term);
        _target = NodeId.None;
    }

    private void ForgetEarlierTerm()
    {
        if (_term == raft.Term) return;
        (_term, _suspendedUntil, _target) = (raft.Term, TimeSpan.Zero, NodeId.None);
        _healthySince.Clear();
    }

    private void ReportUnknownNodes()
    {
        for (int i = 0; i < Preferred.Count; i++)
        {
            NodeId node = Preferred[i];
            if (raft.Membership.Find(node) is { IsWitness: false }) _reportedUnknown.Remove(node);
            else if (_reportedUnknown.Add(node)) raft.Effects.Events.Add(new PreferredLeaderUnknown(node));
        }
    }

    private void TrackHealth(TimeSpan now)
    {
        // A leader that was paused knows nothing about that time.
        if (now - _trackedAt > options.Raft.ElectionTimeoutMax) _healthySince.Clear();
        _trackedAt = now;
        for (int i = 0; i < Preferred.Count; i++)
        {
            if (FindObstacle(Preferred[i]) is null) _healthySince.TryAdd(Preferred[i], now);
            else _healthySince.Remove(Preferred[i]);
        }
    }

    /// <summary>
    /// Returns the reason why a node cannot be the target, or null if it can. This transfer is optional, so its target must be a healthy successor, and must
    /// also have applied the log with the same result.
    /// </summary>
    private PreferenceStatus? FindObstacle(NodeId node)
    {
        if (raft.Membership.Find(node) is not { IsVoter: true, IsWitness: false } || raft.ProgressOf(node) is not { } peer) return PreferenceStatus.NotVoter;
        SuccessorFitness fitness = raft.FitnessOf(peer);
        if (fitness == SuccessorFitness.Unreachable) return PreferenceStatus.Unreachable;
        if (raft.HealthOfPeer!(node).IsDiskFull) return PreferenceStatus.DiskFull;
        if (peer is not { Counts: true, Stage: PeerStage.Replicating } || !raft.IsKeepingUp(peer) || !Digests.IsUpToDate(node)) return PreferenceStatus.Behind;
        return fitness == SuccessorFitness.StateMachineUnavailable ? PreferenceStatus.StateMachineUnavailable : null;
    }

    /// <summary>Starts an attempt if one is due. The backoff starts here, because even an attempt that only stops the leader services has a cost.</summary>
    private void BeginAttemptIfDue(TimeSpan now)
    {
        for (int i = 0; i < Preferred.Count && _target.IsNone; i++)
        {
            if (_healthySince.TryGetValue(Preferred[i], out TimeSpan since) && now >= DueAt(since)) _target = Preferred[i];
        }

        if (_target.IsNone) return;
        bool wasLongQuiet = now - _backoff.NextAttemptAt > HealthyTime * (1 << DoublingsMax);
        int doublings = wasLongQuiet ? 1 : Math.Min(_backoff.Doublings + 1, DoublingsMax);
        _backoff = (now + (HealthyTime * (1 << doublings)), doublings);
        raft.Effects.Events.Add(new MovingToPreferredLeader(_target, IsFrequent: doublings >= FrequentAttempts));
    }

    private TimeSpan DueAt(TimeSpan healthySince) => new(Math.Max((healthySince + HealthyTime).Ticks, _backoff.NextAttemptAt.Ticks));
}
