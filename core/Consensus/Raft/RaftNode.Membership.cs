using DEngine.Core.Members;
using DEngine.Core.Replication;
using DEngine.Protocol.Identity;
using DEngine.Protocol.Log;
using DEngine.Protocol.Messages;
using DEngine.Protocol.Primitives;

namespace DEngine.Core.Raft;

/// <summary>
/// Membership: a configuration is in effect as soon as it is in the log (paper §6, thesis §4.1). One change after another, and none before the leader has
/// committed in its term (Z1). A change of one voter is simple; a change of several goes through a joint configuration, which the leader completes by itself.
/// </summary>
public sealed partial class RaftNode
{
    private readonly MembershipHistory _memberships;
    private string _toldMembers = "";

    /// <summary>The members, as of the last configuration in this node's log, committed or not.</summary>
    public Membership Membership => _memberships.Current;

    /// <summary>The nodes that this node's configuration file lists, whatever the log says.</summary>
    public Membership Listed { get; }

    /// <summary>Index of that configuration in the log; 0: the node was started with it.</summary>
    public long MembershipIndex => _memberships.CurrentIndex;

    /// <summary>Position of that configuration; the one before the log, if it is no longer there.</summary>
    private LogPosition MembershipPosition => MembershipIndex <= Log.Base.Index ? Log.Base : Log[MembershipIndex].Position;

    /// <summary>Whether this node alone is a quorum.</summary>
    public bool IsAlone => Membership.IsAlone(Id);

    /// <summary>
    /// Voters campaign. So does a node that is no voter any more, if it was one by the last configuration that is known to be committed, or by a later one: the
    /// other voters may lack the newest configurations, and then no node that has these votes for them (thesis §4.2.2; removed-voter-is-needed.scenario).
    /// After a restart a node knows least of what is committed.
    /// </summary>
    private bool MayCampaign => !IsWitness && !IsExcluded && !IsOfOtherCluster && _memberships.IsAnyFrom(CommitIndex, IsVoterOf);

    /// <summary>The configuration that was in effect at an index, which is not before the newest snapshot.</summary>
    public Membership MembershipAt(long index) => _memberships.At(index);

    /// <summary>
    /// Whether a voter has got its vote, or the directory that it votes on, within what the log remembers: it has taken the place of an earlier member, or is a
    /// new one (Z10).
    /// </summary>
    internal bool HasTakenPlace(NodeId voter)
    {
        NodeIdentity directory = Membership.IdentityOf(voter);
        return _memberships.IsAnyFrom(0, earlier =>
            earlier.Find(voter) is not { IsVoter: true } known || (!known.Identity.IsNone && known.Identity != directory));
    }

    /// <summary>
    /// Whether a node that is no member may have been one: a replacement has removed it, and is to go on. If a snapshot has taken the place of the entries that
    /// say so, the number of voters tells: it is odd in most clusters, and one is missing then. Another voter beside an odd number is of no use: the cluster
    /// bears no more failures with it (Z10).
    /// </summary>
    internal bool MayHaveLeft(NodeId node) =>
        _memberships.IsAnyFrom(0, earlier => !earlier.IsInitial && earlier.IsMember(node))
        || (_memberships.IsCut && (Membership.Voters.Length == 1 || Membership.Voters.Length % 2 == 0));

    /// <summary>Proposes a change of the members: all of it, or nothing.</summary>
    /// <param name="changes">The new role of each node; several voters at once go through a joint configuration.</param>
    /// <param name="now">The instant of the request.</param>
    public MembershipStatus ChangeMembership(ReadOnlySpan<MembershipChange> changes, TimeSpan now)
    {
        AdvanceTo(now);
        MembershipStatus status = MayChangeMembership();
        if (status != MembershipStatus.Proposed) return status;
        status = MembershipChanges.Apply(Membership, changes, out Membership next);
        if (status != MembershipStatus.Proposed) return status;
        foreach (NodeId voter in next.Voters)
        {
            if (!Membership.IsVoter(voter) && !HasCaughtUp(voter)) return MembershipStatus.NotCaughtUp;
        }

        if (!next.IsQuorum(IsAlive)) return MembershipStatus.WouldStop;
        AppendMembership(next);
        return status;
    }

    /// <summary>
    /// A learner's new directory gets nothing until the change that names it is committed. If that change were lost, the directory would hold data and be no
    /// member's, and only a person could give it up (Z15).
    /// </summary>
    internal bool StaysEmpty(NodeId learner) =>
        !Membership.IsVoter(learner) && _memberships.At(CommitIndex).IdentityOf(learner) is { IsNone: false } committed
        && Membership.IdentityOf(learner) is { IsNone: false } named && named != committed;

    /// <summary>What this leader knows of another member.</summary>
    internal PeerProgress? ProgressOf(NodeId member) => _progress.Find(member);

    private bool IsAlive(NodeId voter) =>
        voter == Id || (_progress.Find(voter) is { Counts: true } peer && _now - peer.LastContact < _options.ElectionTimeoutMax);

    internal MembershipStatus MayChangeMembership()
    {
        if (Role != Role.Leader) return MembershipStatus.NotLeader;
        if (!HasCommittedInTerm) return MembershipStatus.NotReady;
        bool isBusy = MembershipIndex > CommitIndex || Membership.IsJoint || _transfer.IsUnderWay;
        return isBusy ? MembershipStatus.Busy : MembershipStatus.Proposed;
    }

    /// <summary>A learner that has what this leader had so long ago has caught up, however many entries are under way to it.</summary>
    internal TimeSpan CatchUpTime => _options.ElectionTimeoutMin;

    /// <summary>A learner that would hold up commitment as a voter has not (thesis §4.2.1, BUGS M15); nor has one whose directory is not known.</summary>
    internal bool HasCaughtUp(NodeId learner) =>
        _progress.Find(learner) is { CountedMatch: > 0 and var match } && (match + _options.LearnerLagMax >= Log.LastIndex || IsRecent(match + 1))
        && Membership.IdentityOf(learner).IsNone == Identity.IsNone;

    /// <summary>The stamp of an earlier leader's entry does not tell its age: the cluster's time may have stood still since.</summary>
    private bool IsRecent(long index) => index >= Log.FirstIndex && Log[index].Term == Term && ClusterTime - Log[index].Stamp.Time < CatchUpTime;

    private void AppendMembership(Membership membership)
    {
        bool keepsQuorums = membership.HasQuorumsOf(Membership);
        AppendToLog(EntryKind.Membership, MembershipFormat.Write(membership), membership.Level);
        Invariant.Holds(Membership.Equals(membership), "a configuration is read as it was written", Membership, membership);
        if (!keepsQuorums) _lease.Revoke(roundMin: Round + 1);
    }

    /// <summary>An entry has been added to the log, by this leader or by another one.</summary>
    private void OnAppended(in Entry entry)
    {
        FollowTimes(entry);
        LacksData |= entry.Kind == EntryKind.Omitted;
        if (entry.Kind != EntryKind.Membership) return;
        _memberships.Append(entry);
        OnMembershipChanged();
    }

    private void OnMembershipChanged()
    {
        UpdatePeers();
        string members = Membership.ToString();
        if (members != _toldMembers) Effects.Events.Add(new MembershipEvent(MembershipStage.InEffect, Membership, MembershipIndex));
        _toldMembers = members;
        TellStanding();
    }

    private void UpdatePeers() => _progress.Update(Membership, MembershipIndex, Log.LastIndex, Round, keepsDeparted: Role == Role.Leader, _now);

    /// <summary>The commit index of a leader has moved: a change may be over, or go on.</summary>
    private void OnLeaderCommitted()
    {
        if (MembershipIndex > CommitIndex) return;
        if (Membership.IsJoint) AppendMembership(Membership.Completed());
    }

    /// <summary>
    /// A leader that has lost its vote leads until two things are committed: the configuration that says so, and an entry of its own term. The other members
    /// have been told that in this pass (BUGS M8, M9). Then it has the best voter campaign at once.
    /// </summary>
    private void StepDownIfRemoved()
    {
        if (!HasCommittedInTerm) return;
        if (MembershipIndex > CommitIndex || Membership.IsVoter(Id)) return;
        if (FindSuccessor() is { IsNone: false } successor) Effects.Outbox.Send(successor, new TimeoutNow(Term));
        BecomeFollower(Term, NodeId.None);
    }

    /// <summary>
    /// Enters into the log the directories of members that are not known yet, on the first contact: of those that joined, or of all when the cluster was
    /// restored from a backup. Enters the life of each directory too, so that a node with the entry recognises an older image of it (Z4).
    /// </summary>
    private void RegisterIdentities()
    {
        if (Identity.IsNone) return;
        foreach (ref readonly Member member in Membership.Members)
        {
            if (!member.IsNews(KnownDirectory(member.Id))) continue;
            if (MayChangeMembership() == MembershipStatus.Proposed) AppendMembership(Membership.WithDirectories(KnownDirectory, Membership.History));
            return;
        }
    }

    private DirectoryStamp KnownDirectory(NodeId node)
    {
        if (node == Id) return Stamp;
        NodeIdentity directory = _progress.Find(node)?.Identity ?? NodeIdentity.None;
        return new DirectoryStamp(directory, _gate.LifeOf(node, directory), HistoryId.None);
    }
}
