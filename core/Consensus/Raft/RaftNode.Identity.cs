using DEngine.Core.Identity;
using DEngine.Core.Members;
using DEngine.Core.Replication;
using DEngine.Protocol.Access;
using DEngine.Protocol.Identity;
using DEngine.Protocol.Log;
using DEngine.Protocol.Messages;
using DEngine.Protocol.Primitives;
using DEngine.Protocol.Wire;

namespace DEngine.Core.Raft;

/// <summary>
/// Identity: a voter is a data directory, not a node id. A node that returns with an empty directory has lost its votes as well as its entries, and a node on a
/// stale copy of its directory has lost the newest of them. Neither is the same voter as before, so neither counts toward a quorum until a membership change
/// has replaced it (Z4). See docs/internals/repair.md for the reasoning.
/// </summary>
internal sealed partial class RaftNode
{
    /// <summary>A cluster that has not formed after this many maximum election timeouts is reported.</summary>
    private const int FormingTimeoutsReported = 5;

    private readonly HistoryId _historyAtStart;
    private readonly PastLives _pastIncarnations;
    private readonly DirectoryReports _directoryReports = new();
    private readonly OtherCluster _otherCluster;
    private readonly TimeSpan _startedAt;
    private bool _isFormingReported;
    private DirectoryStamp _stamp;
    private Membership? _stampedMembership;

    /// <summary>The identity of this node's data directory, or none in tests that do not need one.</summary>
    public NodeIdentity Identity { get; }

    /// <summary>This node's incarnation, which identifies the current run on its data directory.</summary>
    public Incarnation Incarnation { get; }

    /// <summary>
    /// The cluster history that this node's log belongs to. It comes from the configuration or, until the cluster has formed, from the data directory.
    /// </summary>
    public HistoryId History => Membership.History.IsFormed ? Membership.History : _historyAtStart;

    /// <summary>The branch ID in the snapshot that this node started from, or 0 if there is none or if its data was imported.</summary>
    internal ulong RestoredBranch { get; init; }

    /// <summary>
    /// What this node knows about whether authentication is enabled. <see cref="Nodes.AuthenticationTracker"/> sets it, and peers learn it
    /// from the <see cref="Stamp"/>.
    /// </summary>
    internal AuthRequirement AuthRequirement { get; private set; }

    /// <summary>The description of this node's data directory that is sent in every handshake and with every frame.</summary>
    public ref readonly DirectoryStamp Stamp
    {
        get
        {
            // The stamp is read for every frame, so it is cached, and rebuilt only when the membership changes.
            if (_stampedMembership != Membership)
            {
                _stampedMembership = Membership;
                string? logged = IsKnownAs(Id, Identity) ? Membership.FindOrDefault(Id).Address : null;
                _stamp = new DirectoryStamp(
                    Identity, Incarnation, History, _pastIncarnations, Membership.Losses, (uint)Options.ElectionTimeoutMin.TotalMilliseconds,
                    logged ?? Listed.FindOrDefault(Id).Address)
                {
                    AuthenticationRule = AuthRequirement,
                };
            }

            return ref _stamp;
        }
    }

    /// <summary>
    /// Whether the cluster knows this node by another data directory, which has been wiped or swapped. This node is then not the same voter as before.
    /// </summary>
    public bool IsReplaced => Standing == DirectoryStatus.Replaced;

    /// <summary>
    /// Whether this node's data directory is in good standing, as far as the node knows. Only then may it serve linearizable and lease reads.
    /// </summary>
    public bool IsMember => Standing == DirectoryStatus.Member;

    /// <summary>Whether this node is waiting to be added to the cluster: it is not a member of its latest configuration, and knows no leader.</summary>
    public bool IsOutside => Leader.IsNone && !Membership.IsMember(Id);

    /// <summary>The standing of this node's data directory in the cluster, as far as this node knows.</summary>
    public DirectoryStatus Standing =>
        IsAbandoned ? DirectoryStatus.Abandoned
        : Recovery == RecoveryReason.Superseded ? DirectoryStatus.OlderImage
        : IsExcluded ? _directoryReports.KnownInstead.IsNone ? DirectoryStatus.Removed : DirectoryStatus.Replaced
        : Membership.WasRemoved(Id) && MembershipIndex <= CommitIndex ? DirectoryStatus.Removed
        : IsOtherThan(Membership.IdentityOf(Id)) ? DirectoryStatus.Replaced
        : IsOfOtherCluster ? DirectoryStatus.OtherCluster
        : DirectoryStatus.Member;

    /// <summary>A counter that rises whenever <see cref="StampOf"/> changes for any peer.</summary>
    internal int PeerChanges => Gate.Changes;

    /// <summary>The latest directory stamp that has been accepted from a peer, or the default if there is none.</summary>
    internal ref readonly DirectoryStamp StampOf(NodeId peer) => ref Gate.StampOf(peer);

    private PeerGate Gate => _state.Gate;

    /// <summary>Whether a member has reported that this data directory does not belong to any member.</summary>
    private bool IsExcluded => _directoryReports.IsExcluded(Log.Last, Membership.IsMember(Id));

    /// <summary>
    /// Whether this node has formed a cluster by itself, while the nodes that it should have joined form another. That is so if a majority of the
    /// listed nodes report another cluster history, and this node is the only voter or the only node in its configuration file. Any other node needs
    /// no such check, because it cannot lead without a quorum of the other voters. A report from a single peer is enough only if this node is the
    /// only voter both in its log and in its configuration file.
    /// </summary>
    private bool IsOfOtherCluster =>
        (_otherCluster.IsMajority && (IsAlone || Listed.Members.Length == 1)) || (_otherCluster.HasFormerMember && IsAlone && Listed.IsAlone(Id));

    /// <summary>
    /// Decides from the sender's directory stamp whether a frame is processed. A sender with an earlier incarnation or the wrong data directory is sent the
    /// reason for the rejection. A sender from another cluster history is not, because it has learned the reason in the handshake.
    /// </summary>
    /// <param name="from">The sender.</param>
    /// <param name="sender">The sender's directory stamp.</param>
    /// <param name="answering">The incarnation that currently responds at the sender's known address, or none if that is unknown.</param>
    /// <param name="kind">The kind of message in the frame.</param>
    /// <param name="now">The time of arrival.</param>
    public bool Admits(NodeId from, in DirectoryStamp sender, Incarnation answering, MessageKind kind, TimeSpan now)
    {
        _state.AdvanceTo(now);
        OnHistoryReceived(from, sender.History);
        bool isResponse = kind.RequiresMemberSender() || (kind == MessageKind.RecoveryNotice && Role == Role.Leader);
        Incarnation before = Role == Role.Leader ? Gate.IncarnationOf(from, sender.Directory) : Incarnation.None;
        SenderCheckResult decision =
            Gate.CheckSender(from, sender, Stamp, Membership.FindOrDefault(from), isResponse, answering, Role != Role.Leader && ProtectsLeader(), now);
        if (decision != SenderCheckResult.Admitted)
        {
            OnFrameRejected(from, sender, kind, decision, now);
            return false;
        }

        if (before != Incarnation.None && before != sender.Incarnation) _leadership?.FollowerStatus.OnRestarted(from);
        return true;
    }

    private void OnFrameRejected(NodeId from, in DirectoryStamp sender, MessageKind kind, SenderCheckResult decision, TimeSpan now)
    {
        if (decision == SenderCheckResult.EarlierIncarnation && kind != MessageKind.IdentityNotice)
        {
            Incarnation lastSeen = Gate.IncarnationOf(from, sender.Directory);
            Incarnation incarnation = sender.Continues(lastSeen) ? Membership.FindOrDefault(from).Incarnation : lastSeen;
            Effects.Outbox.Send(from, new IdentityNotice(Term, sender.Directory, incarnation, _state.Committed));

            // The peer now runs on a copy of its data directory, which may lack entries that it acknowledged.
            if (Gate.IsNewFork(from, sender)) _leadership?.FollowerStatus.OnForked(from);

            // Delayed frames from an earlier incarnation soon stop arriving, so only lasting rejections indicate a stale copy.
            if (Gate.RecordRejection(from, sender, now, Options.ElectionTimeoutMax)) ReportPeer(MembershipStage.PeerOlderImage, from);
        }
        else if (decision == SenderCheckResult.PreviousIncarnationRunning)
        {
            // Entries that the previous incarnation acknowledged may be gone. If that incarnation is still running, it will acknowledge them again.
            if (_leadership is not null && Gate.TryRecordNextIncarnation(from, sender)) _leadership.FollowerStatus.OnForked(from);
        }
        else if (decision == SenderCheckResult.OtherDirectory)
        {
            _leadership?.FollowerStatus.OnOtherDirectory(from);
            NotifyIfNotMember(from, sender.Directory);
        }
    }

    internal void OnAuthRequirement(AuthRequirement rule) => (AuthRequirement, _stamp) = (rule, _stamp with { AuthenticationRule = rule });

    /// <summary>Records the directory stamp in a peer's handshake, whether the handshake is accepted or rejected.</summary>
    public void OnGreeting(NodeId from, in DirectoryStamp sender, TimeSpan now)
    {
        _state.AdvanceTo(now);
        OnHistoryReceived(from, sender.History);
    }

    /// <summary>The standing of the data directory that a member has been running on since the given time, as far as this leader knows.</summary>
    internal DirectoryStatus StandingOf(PeerProgress peer, TimeSpan since) =>
        peer.IsReplaced ? DirectoryStatus.Replaced
        : peer.AbandonedAt > since ? DirectoryStatus.Abandoned
        : peer.Recovery is { Reason: RecoveryReason.Superseded } || Gate.IsStaleCopy(peer.Id, since) ? DirectoryStatus.OlderImage
        : DirectoryStatus.Member;

    /// <summary>
    /// Handles a peer's notice that the cluster knows this node by another data directory or by none, or that the peer has seen a later incarnation of this
    /// directory.
    /// </summary>
    public void OnIdentityNotice(NodeId from, in IdentityNotice notice, TimeSpan now)
    {
        _state.AdvanceTo(now);
        if (Identity.IsNone) return;
        if (notice.Known == Identity)
        {
            if (!Stamp.Continues(notice.Life)) BecomeSuperseded(from);
        }
        else if (Role == Role.Leader && notice.At.Term <= Term)
        {
            // A leader has every entry that was committed before its term (leader completeness), and commits all later ones itself, so no peer knows
            // a newer membership.
            return;
        }
        else if (notice.At > Log.Last || !Membership.IsMember(Id))
        {
            _directoryReports.OnExcluded(notice);
        }

        ReportStanding();
    }

    /// <summary>
    /// Whether a vote request is addressed to this node's current data directory. A candidate that does not know the voters' directories yet is forming a
    /// cluster, and only a node that belongs to no cluster votes for it.
    /// </summary>
    private bool IsAddressed(NodeIdentity voter) => voter == Identity || (voter.IsNone && Membership.IdentityOf(Id).IsNone && !WaitsForMembers);

    /// <summary>Whether the latest configuration records this data directory for the node.</summary>
    private bool IsKnownAs(NodeId node, NodeIdentity identity) => Membership.IdentityOf(node) == identity;

    /// <summary>
    /// Whether the state at an index includes the entry that admitted this data directory, and with it everything that was committed before the directory was
    /// created. A node that was wiped, or that restarts while it first catches up, has no such state. A removed node keeps serving the state that it has (R8).
    /// </summary>
    private bool HasJoinedBy(long index) =>
        Identity.IsNone || (MembershipAt(index) is var members && (members.IdentityOf(Id) == Identity || (members.WasRemoved(Id) && MembershipIndex <= index)));

    private bool IsOtherThan(NodeIdentity known) => !known.IsNone && !Identity.IsNone && known != Identity;

    /// <summary>
    /// Whether this data directory is a voter in a configuration. If the configuration names no directory for this node yet, any directory qualifies. The
    /// initial membership of a new directory is ignored once the log names the members, because that log may be another node's.
    /// </summary>
    private bool IsVoterOf(Membership membership) =>
        membership.IsVoter(Id) && !IsOtherThan(membership.IdentityOf(Id)) && (!membership.IsInitial || Membership.IsInitial);

    /// <summary>Whether a response is to a request from this data directory, and not from an earlier directory with the same node id.</summary>
    private bool IsResponseToThisDirectory(NodeIdentity candidate) => candidate == Identity;

    private Membership CreateFirstConfiguration()
    {
        Membership first = Membership.WithDirectories(DirectoryOfVoter, NewHistory());
        if (RestoredBranch == 0 || !first.History.IsFormed) return first;
        return first.With(ContinueFencingTokens(first.History, RestoredBranch, first.Level), first.Losses);
    }

    /// <summary>Gives a new lineage higher fencing tokens than all earlier ones (Y8), unless a member may run a release that ignores the offset.</summary>
    private HistoryId ContinueFencingTokens(HistoryId history, ulong previousBranch, FeatureLevel level)
    {
        if (!EntryRules.Of(level).RevisionsJump) return history;
        (long lastDateMs, long dateMs) = (_time.LoggedDate?.DateMsAt(_time.ClusterTime) ?? 0, _time.DateToRecord()?.DateMsAt(_time.ClusterTime) ?? 0);
        return history with { Branch = FencingTokens.NextBranch(previousBranch, Log.LastIndex, lastDateMs, dateMs, random: history.Branch) };
    }

    /// <summary>
    /// Creates the history id of the cluster that this leader forms (Z6). Only one leader can form it: every voter has voted for this one, and none helps to
    /// form another as long as its own data directory, or that of any node with this leader's entry, survives.
    /// </summary>
    private HistoryId NewHistory() =>
        Identity.IsNone ? HistoryId.None : new HistoryId(_historyAtStart.Backup, 1 + (_random.NextUInt64() >> 1), 1 + (_random.NextUInt64() >> 1));

    private DirectoryStamp DirectoryOfVoter(NodeId voter)
    {
        if (voter == Id) return Stamp;
        NodeIdentity directory = _election.DirectoryOf(voter);
        return new DirectoryStamp(directory, Gate.IncarnationOf(voter, directory), HistoryId.None);
    }

    /// <summary>
    /// Handles a report that a peer has seen another incarnation of this data directory, which this node does not descend from. The directory is a stale copy,
    /// so its record of votes and acknowledgments cannot be trusted. The verdict becomes durable only when a second peer confirms it, so that one peer's
    /// message cannot disable a directory permanently (M2).
    /// </summary>
    private void BecomeSuperseded(NodeId from)
    {
        if (Recovery == RecoveryReason.Superseded)
        {
            if (_directoryReports.TryConfirm(from)) Effects.Persist.Recovery = RecoveryReason.Superseded;
            return;
        }

        _directoryReports.OnStaleCopy(from);
        if (Role != Role.Follower) BecomeFollower(Term, NodeId.None);
        BeginRecovery(RecoveryReason.Superseded);
    }

    /// <summary>
    /// Called when a leader has replicated to this log. If the log names this data directory as a member's, any peer that reported otherwise was out of date or
    /// wrong, so that report is dropped.
    /// </summary>
    private void OnAppendedTo()
    {
        if (IsKnownAs(Id, Identity) && _directoryReports.Withdraw()) ReportStanding();
    }

    /// <summary>Reports an event if the standing of this data directory has changed.</summary>
    private void ReportStanding()
    {
        DirectoryStatus standing = Standing;
        if (!_directoryReports.TryMarkReported(standing)) return;

        // Abandonment is reported as a recovery event instead.
        if (standing == DirectoryStatus.Abandoned) return;
        MembershipStage stage = standing switch
        {
            DirectoryStatus.Member => MembershipStage.Recognised,
            DirectoryStatus.Replaced => MembershipStage.Replaced,
            DirectoryStatus.Removed => MembershipStage.Removed,
            DirectoryStatus.OlderImage => MembershipStage.OlderImage,
            DirectoryStatus.OtherCluster => MembershipStage.OtherCluster,
            _ => throw new InvariantViolationException($"unknown standing {standing}"),
        };
        NodeIdentity known = IsExcluded ? _directoryReports.KnownInstead : Membership.IdentityOf(Id);
        _state.Report(new MembershipEvent(stage, Membership, MembershipIndex, known));
    }

    private void ReportPeer(MembershipStage stage, NodeId peer) =>
        _state.Report(new MembershipEvent(stage, Membership, MembershipIndex, Membership.IdentityOf(peer), peer));

    /// <summary>
    /// Reports, once, that the cluster has still not formed. The report is delayed, because early attempts normally fail while the other voters are starting.
    /// </summary>
    private void ReportIfForming()
    {
        if (!Membership.IsInitial || IsAlone || _isFormingReported || Now - _startedAt < Options.ElectionTimeoutMax * FormingTimeoutsReported) return;
        _isFormingReported = true;
        _state.Report(new MembershipEvent(MembershipStage.Forming, Membership, MembershipIndex));
    }

    /// <summary>
    /// Notifies a node if the committed configuration does not include its data directory. Otherwise that node would campaign or wait forever.
    /// </summary>
    internal void NotifyIfNotMember(NodeId node, NodeIdentity directory)
    {
        Membership committed = _state.Memberships.At(CommitIndex);
        if (committed.IsInitial || directory.IsNone) return;
        NodeIdentity known = committed.IdentityOf(node);
        bool maybeMember = committed.IsMember(node) && (known.IsNone || known == directory);
        if (!maybeMember) Effects.Outbox.Send(node, new IdentityNotice(Term, known, Incarnation.None, _state.Committed));
    }
}
