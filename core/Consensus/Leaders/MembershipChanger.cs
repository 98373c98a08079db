using DEngine.Core.Elections;
using DEngine.Core.Members;
using DEngine.Core.Raft;
using DEngine.Core.Replication;
using DEngine.Protocol.Identity;
using DEngine.Protocol.Log;
using DEngine.Protocol.Primitives;

namespace DEngine.Core.Leaders;

/// <summary>
/// Appends a leader's configuration entries (paper §6, thesis §4). Only one change is in progress at a time, and none starts before the leader has committed an
/// entry of its term (Z1). A change of several voters goes through joint consensus, which the leader completes automatically.
/// </summary>
internal sealed class MembershipChanger(
    RaftState state, ILeaderHost host, LeaderLog log, ProgressTracker followers, LeaderReads reads, LeadershipTransfer transfer, Timekeeper time)
{
    /// <summary><see cref="MembershipStatus.Proposed"/> if a change can start now, and otherwise the reason why it cannot.</summary>
    public MembershipStatus Readiness =>
        !log.HasCommittedInTerm || log.HasOldLevel ? MembershipStatus.NotReady : IsBusy ? MembershipStatus.Busy : MembershipStatus.Proposed;

    private bool IsBusy => state.MembershipIndex > state.CommitIndex || Membership.IsJoint || transfer.IsInProgress;

    private Membership Membership => state.Membership;

    /// <inheritdoc cref="RaftNode.ChangeMembership"/>
    public MembershipStatus Change(ReadOnlySpan<MembershipChange> changes)
    {
        MembershipStatus status = Readiness;
        if (status != MembershipStatus.Proposed) return status;
        status = MembershipChanges.Apply(Membership, changes, out Membership next);
        if (status != MembershipStatus.Proposed) return status;
        foreach (NodeId voter in next.Voters)
        {
            if (!Membership.IsVoter(voter) && !HasCaughtUp(voter)) return MembershipStatus.NotCaughtUp;
        }

        if (!next.IsQuorum(voter => followers.IsAlive(voter, state.Now))) return MembershipStatus.WouldStop;
        Append(next);
        return status;
    }

    /// <summary>Raises the feature level to the newest that every member knows (Z14). See <see cref="RaftNode.RaiseFeatureLevel"/> for the results.</summary>
    public MembershipStatus RaiseFeatureLevel()
    {
        MembershipStatus status = Readiness;
        if (status != MembershipStatus.Proposed) return status;
        Membership known = Membership.WithDirectories(DirectoryOf, Membership.History);
        foreach (ref readonly Member member in known.Members)
        {
            if (member.Id == state.Id) continue;
            if (followers.Find(member.Id) is not { } follower || state.Now - follower.LastContact >= state.Options.ElectionTimeoutMax)
                return MembershipStatus.NotCaughtUp;

            // Until a follower has responded to this leader, only the log says which release it ran, and that may be out of date.
            if (follower.HeardAt is null) status = MembershipStatus.NotReady;
        }

        if (status != MembershipStatus.Proposed) return status;
        FeatureLevel newest = Membership.LevelOf(known.Members);
        if (newest <= Membership.Level) return MembershipStatus.Unchanged;
        Append(known.With(newest));
        return status;
    }

    /// <summary>
    /// Raises the feature level of an older release's data to the oldest that is served (Z14). This needs only a majority, because the handshake rejects
    /// every release that does not support that level.
    /// </summary>
    public void RaiseOldLevel()
    {
        if (!log.HasOldLevel || !log.HasCommittedInTerm || IsBusy || time.AwaitsVoterDate) return;
        state.Report(new OldLevelRaised(Membership.Level, state.Log.LastIndex));
        Append(Membership.WithDirectories(DirectoryOf, Membership.History).With(FeatureLevel.OldestServed));
        log.OnOldLevelRaised();
    }

    /// <summary>Whether a learner could become a voter without delaying commits (thesis §4.2.1, BUGS M15). Its data directory must be known too.</summary>
    public bool HasCaughtUp(NodeId learner) =>
        followers.Find(learner) is { CountedMatch: > 0 and var match } && (match + state.Options.LearnerLagMax >= state.Log.LastIndex || IsRecent(match + 1))
        && Membership.IdentityOf(learner).IsNone == host.Stamp.Directory.IsNone;

    /// <summary>Whether a follower has stored every entry that is not recent. One with a hung disk fails this, however few entries it lacks.</summary>
    public bool IsKeepingUp(PeerProgress follower) => follower.CountedMatch == state.Log.LastIndex || IsRecent(follower.CountedMatch + 1);

    /// <summary>
    /// Whether a learner's new data directory must get nothing yet, because the change that names it is not committed. If that change were lost, the directory
    /// would hold data without belonging to a member, and only an operator could discard it (Z15).
    /// </summary>
    public bool StaysEmpty(NodeId learner) =>
        !Membership.IsVoter(learner) && state.Memberships.At(state.CommitIndex).IdentityOf(learner) is { IsNone: false } committed
        && Membership.IdentityOf(learner) is { IsNone: false } named && named != committed;

    /// <summary>Leaves joint consensus once the joint configuration is committed.</summary>
    public void OnCommitted()
    {
        if (state.MembershipIndex > state.CommitIndex) return;
        if (Membership.IsJoint) Append(Membership.Completed());
    }

    /// <summary>
    /// Records the members' data directories in the log: that of a new member on first contact, or all of them after a restore from a backup. It also records
    /// each new incarnation, so that any node with that entry can recognize an older copy of the directory (Z4).
    /// </summary>
    public void RecordDirectories()
    {
        if (host.Stamp.Directory.IsNone) return;
        foreach (ref readonly Member member in Membership.Members)
        {
            if (!member.IsChangedBy(DirectoryOf(member.Id))) continue;
            if (Readiness == MembershipStatus.Proposed) Append(Membership.WithDirectories(DirectoryOf, Membership.History));
            return;
        }
    }

    /// <summary>Appends a configuration, which takes effect immediately.</summary>
    public void Append(Membership membership)
    {
        bool keepsQuorums = membership.HasQuorumsOf(Membership);
        log.Append(EntryKind.Membership, MembershipFormat.Write(membership), membership.Level);
        Invariant.Holds(Membership.Equals(membership), "a configuration decodes to the one that was written", Membership, membership);
        if (!keepsQuorums) reads.RevokeLease();
    }

    /// <summary>Only an entry of this term has a reliable age, because the cluster's time may have stood still between two leaders.</summary>
    private bool IsRecent(long index) =>
        index >= state.Log.FirstIndex && state.Log[index].Term == log.Term && time.ClusterTime - state.Log[index].Stamp.Time < state.Options.CatchUpTime;

    private DirectoryStamp DirectoryOf(NodeId member)
    {
        if (member == state.Id) return host.Stamp;
        NodeIdentity directory = followers.Find(member)?.Identity ?? NodeIdentity.None;
        return new DirectoryStamp(directory, state.Gate.IncarnationOf(member, directory), HistoryId.None);
    }
}
