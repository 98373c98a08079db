using DEngine.Core.Members;
using DEngine.Core.Raft;
using DEngine.Core.Replication;
using DEngine.Protocol.Identity;
using DEngine.Protocol.Messages;
using DEngine.Protocol.Primitives;

namespace DEngine.Core.Leaders;

/// <summary>
/// Decides whether a leader may count a follower's acknowledgments. The paper assumes that a disk never forgets. A follower here may have restarted, lost the
/// end of its log (Y1), come back on another data directory or on an older copy of its own (Z4), or hold entries that the cluster has given up (Y6).
/// </summary>
internal sealed class FollowerStatus(RaftState state, ILeaderHost host, ProgressTracker followers)
{
    /// <summary>The index from which the leader probes a follower about whose log it knows nothing.</summary>
    private long ProbeIndex => state.Log.LastIndex + 1;

    /// <summary>
    /// If the configuration names no data directory for a follower yet, adopts the first one that responds to a current round. A response to an older round may
    /// come from a node that had the same id before.
    /// </summary>
    public void LearnDirectory(PeerProgress follower, NodeIdentity directory, long round)
    {
        if (!state.Membership.IdentityOf(follower.Id).IsNone) return;
        if (follower.Identity.IsNone && round >= follower.FirstRound) follower.Identify(directory);

        // The entries that the first directory acknowledged are not on the disk that responds now.
        if (!follower.Identity.IsNone && follower.Identity != directory && !follower.IsReplaced) follower.BecomeReplaced(ProbeIndex, state.Rounds.Last);
    }

    /// <summary>Whether a response comes from the member's own data directory, and was sent after any other directory had responded in its place.</summary>
    public bool IsFromMember(PeerProgress follower, NodeIdentity directory, long round)
    {
        NodeIdentity known = state.Membership.IdentityOf(follower.Id) is { IsNone: false } named ? named : follower.Identity;
        return known == directory && !(follower.IsReplaced && round <= follower.ReplacedInRound);
    }

    /// <summary>The follower has restarted, so the leader finds the match index again instead of trusting the follower's disk.</summary>
    public void OnRestarted(NodeId from) => followers.Find(from)?.BeginLife(ProbeIndex);

    /// <summary>A copy of the follower's data directory is running, so the entries that the follower acknowledged may be gone.</summary>
    public void OnForked(NodeId from) => followers.Find(from)?.OnForked(ProbeIndex, state.Rounds.Last);

    /// <summary>
    /// A directory other than the member's has responded with its id, usually because the node was wiped. It gets only heartbeats until it is admitted.
    /// </summary>
    public void OnOtherDirectory(NodeId from)
    {
        if (followers.Find(from) is not { IsReplaced: false } follower) return;
        follower.BecomeReplaced(ProbeIndex, state.Rounds.Last);
        state.Report(new MembershipEvent(MembershipStage.PeerReplaced, state.Membership, state.MembershipIndex, state.Membership.IdentityOf(from), from));
    }

    /// <summary>A follower may have lost entries that it acknowledged. It does not count until it has reached the present end of the leader's log.</summary>
    public void OnRecoveryRequest(PeerProgress follower, in RecoveryNotice notice)
    {
        if (follower.Recovery?.Id != notice.Id) follower.BeginRecovery(new PeerRecovery(notice.Id, state.Log.Last, notice.Reason), ProbeIndex, state.Now);
        SendRecoveryTarget(follower);
    }

    /// <summary>Tells a recovering follower which entry it has to reach.</summary>
    public void SendRecoveryTarget(PeerProgress follower)
    {
        if (follower.Recovery is { } recovery) state.Effects.Outbox.Send(follower.Id, host.NewNotice(RecoveryStep.Target, recovery.Id, recovery.Target));
    }

    /// <summary>A follower claims a committed entry that the leader's log does not have. The leader tells it what its own log has instead.</summary>
    public void OnContradiction(PeerProgress follower, LogPosition claimed)
    {
        follower.AbandonedAt = state.Now;
        LogPosition own = state.Backlog.TryTermAt(claimed.Index, out long term) ? new LogPosition(term, claimed.Index) : state.Log.Last;
        state.Effects.Outbox.Send(follower.Id, host.NewNotice(RecoveryStep.Contradiction, 0, own));
    }
}
