using DEngine.Core.Raft;
using DEngine.Core.Replication;
using DEngine.Protocol.Primitives;

namespace DEngine.Core.Leaders;

/// <summary>How suitable a voter is as the next leader, from best to worst.</summary>
internal enum SuccessorFitness : byte
{
    Healthy,

    /// <summary>As leader, the voter could not serve one of the application's state machines.</summary>
    StateMachineUnavailable,

    /// <summary>As leader, the voter would reject all new data.</summary>
    DiskFull,

    /// <summary>The voter may not catch up before the transfer times out.</summary>
    Behind,

    /// <summary>The voter is not responding, or has just failed to take over.</summary>
    Unreachable,
}

/// <summary>
/// Chooses the next leader for every transfer whose target an operator has not named (E8). The policy ranks voters and excludes none for its health, because
/// an unhealthy successor is better than none. Among equally fit voters, the one with the highest match index wins.
/// </summary>
internal sealed class SuccessorPolicy(RaftState state, ILeaderHost host, ProgressTracker followers, MembershipChanger members)
{
    private (NodeId Target, TimeSpan Until) _failed;

    /// <summary>In a joint configuration, a successor must be a voter of the new half, because the change may complete before it has caught up.</summary>
    public bool IsEligible(PeerProgress follower) => follower.Counts && state.Membership.Find(follower.Id) is { IsVoter: true, IsWitness: false };

    /// <summary>Returns the best eligible voter, or none if there is no eligible voter.</summary>
    /// <param name="isCandidate">Selects the followers to consider. Null selects all.</param>
    public NodeId Choose(Func<NodeId, bool>? isCandidate = null)
    {
        PeerProgress? best = null;
        foreach (PeerProgress follower in followers.Peers)
        {
            if (!IsEligible(follower) || isCandidate?.Invoke(follower.Id) == false) continue;

            // With equal logs, the follower that responded last wins, because the other one may be down.
            if (best is null || (RankOf(follower), -follower.Match, -follower.LastContact).CompareTo((RankOf(best), -best.Match, -best.LastContact)) < 0)
                best = follower;
        }

        return best?.Id ?? NodeId.None;
    }

    /// <summary>Whether a candidate is fitter than the given follower, and not merely a few entries ahead of it.</summary>
    public bool HasFitterThan(NodeId follower, Func<NodeId, bool> isCandidate) =>
        followers.Find(Choose(isCandidate)) is { } best && RankOf(best).CompareTo(RankOf(followers.Find(follower)!)) < 0;

    public SuccessorFitness FitnessOf(PeerProgress follower) => RankOf(follower).Fitness;

    /// <summary>A voter can look healthy and still fail to take over, for example if its disk hangs. The next attempt then tries another one.</summary>
    public void OnTransferTimedOut(NodeId target) => _failed = (target, state.Now + (state.Options.ElectionTimeoutMax * 2));

    private (SuccessorFitness Fitness, int UnavailableMachines) RankOf(PeerProgress follower)
    {
        if (!IsReachable(follower)) return (SuccessorFitness.Unreachable, 0);
        if (!CanCatchUp(follower)) return (SuccessorFitness.Behind, 0);
        PeerHealth health = host.HealthOf(follower.Id);
        if (health.IsDiskFull) return (SuccessorFitness.DiskFull, health.UnavailableMachines);
        return (health.UnavailableMachines > 0 ? SuccessorFitness.StateMachineUnavailable : SuccessorFitness.Healthy, health.UnavailableMachines);
    }

    private bool IsReachable(PeerProgress follower) => state.Now - follower.HeardAt < state.Options.ElectionTimeoutMin
        && !host.HealthOf(follower.Id).IsDisconnected && (follower.Id != _failed.Target || state.Now >= _failed.Until);

    /// <summary>
    /// Whether a follower can get all entries before a transfer to it times out. A leader that has been removed steps down without sending any more
    /// entries, so its successor must already be as up to date as every other reachable voter. The same test applies to a follower that is not
    /// keeping up.
    /// </summary>
    private bool CanCatchUp(PeerProgress follower)
    {
        if (follower.Stage.NeedsSnapshot()) return false;
        if (state.Membership.IsVoter(state.Id) && members.IsKeepingUp(follower)) return true;
        foreach (PeerProgress other in followers.Peers)
        {
            if (other.Match > follower.Match && IsEligible(other) && IsReachable(other)) return false;
        }

        return true;
    }
}
