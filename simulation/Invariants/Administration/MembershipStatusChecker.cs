using DEngine.Core.Identity;
using DEngine.Core.Members;
using DEngine.Core.Output;
using DEngine.Core.Raft;
using DEngine.Core.Replication;
using DEngine.Protocol.Identity;
using DEngine.Protocol.Messages;
using DEngine.Protocol.Primitives;
using DEngine.Protocol.Wire;
using DEngine.Simulation.Invariants.Behavior;

namespace DEngine.Simulation.Invariants.Administration;

/// <summary>
/// Checks what happens when a node hears from a peer that runs as a different incarnation, or on a different data directory, than the node knows
/// (Z4). A leader must forget what the peer has acknowledged, and a peer on a wrong or stale directory must be sent an identity notice, which says
/// that its directory is not the member's. It also checks a node that receives such a notice: the node stops acting as a member for as long as the
/// log position in the notice is newer than its own log.
/// </summary>
internal sealed class MembershipStatusChecker(RaftNode raft, RaftOptions options)
{
    private readonly HashSet<(NodeId Peer, Incarnation Life)> _incarnations = [];
    private readonly PendingObligations<NodeId> _peersToNotify = new();
    private Before _before;
    private LogPosition _excludedAt;

    /// <summary>Whether the node considers itself removed or replaced only because of a peer's notice, which its log does not confirm.</summary>
    private bool IsExcluded => raft.Standing is DirectoryStatus.Removed or DirectoryStatus.Replaced && !raft.Membership.WasRemoved(raft.Id)
        && raft.Membership.IdentityOf(raft.Id) is var known && (known.IsNone || known == raft.Identity);

    /// <summary>Returns true if a frame comes from the directory and incarnation that the node last heard from, and that its log names.</summary>
    public bool IsFamiliar(NodeId from, in DirectoryStamp sender)
    {
        ref readonly Member member = ref raft.Membership.FindOrDefault(from);
        return member.Identity == sender.Directory && member.Incarnation == sender.Incarnation && MatchesLastStamp(from, sender);
    }

    public void BeforeFrame(NodeId from, in DirectoryStamp sender)
    {
        ref readonly DirectoryStamp stamp = ref raft.StampOf(from);
        Member member = raft.Membership.FindOrDefault(from);
        bool isRelated = raft.History.IsRelatedTo(sender.History);
        bool isSame = isRelated && stamp.Directory == sender.Directory;
        bool isOlder = (isSame && !sender.Continues(stamp.Incarnation))
            || (isRelated && member.Identity == sender.Directory && !sender.Continues(member.Incarnation));
        bool isNew = _incarnations.Add((from, sender.Incarnation)) && isSame && !stamp.Continues(sender.Incarnation);
        PeerProgress? peer = raft.IsLeader ? raft.ProgressOf(from) : null;
        _before = new Before(isRelated, isOlder, isNew, member.Identity, peer, peer is { IsReplaced: true }, raft.IsLeader, raft.Standing);
    }

    /// <summary>Returns true if the node has accepted the sender's claim about its identity. Call it after the frame has been processed.</summary>
    public bool IsAdmitted(NodeId from, in DirectoryStamp sender) =>
        sender.Directory.IsNone || (_before.IsRelated && !_before.IsOlder && MatchesLastStamp(from, sender));

    public void OnFrame(in ReceivedFrame received, List<NodeEvent> reported)
    {
        if (received.Sender.Directory.IsNone) return;
        bool isNotice = received.Kind == MessageKind.IdentityNotice;
        if (received.IsValid && isNotice) OnNotice(received.As<IdentityNotice>());
        bool isOther = received.IsValid && !_before.Known.IsNone && _before.Known != received.Sender.Directory
            && (received.Kind.RequiresMemberSender() || (received.Kind == MessageKind.RecoveryNotice && _before.WasLeader));
        bool isReplaced = isOther && _before is { Peer: not null, WasReplaced: false };
        if (ReportsStage(reported, MembershipStage.PeerReplaced) != isReplaced || (isReplaced && _before.Peer!.Counts))
        {
            throw new ViolationException(
                $"TOLD {raft.Id} does not report exactly once that {received.From} responds from another directory, or still counts that peer");
        }
        if (ReportsStage(reported, MembershipStage.PeerOlderImage) && !_before.IsOlder)
            throw new ViolationException($"TOLD {raft.Id} wrongly reports that {received.From} runs on a stale copy of its directory");

        bool isRejected = isOther || (received is { IsValid: true, Kind: MessageKind.PreVoteRequest } && raft.ProtectsLeader());
        if ((_before.IsOlder && !isNotice) || (isRejected && IsNoMember(received))) _peersToNotify.Add(received.From);
        if (isReplaced || (_before.IsNew && !isNotice && !_before.WasReplaced)) CheckProgressReset(received, isRead: received.IsValid && !isOther);
    }

    public void OnNoticeSent(NodeId target) => _peersToNotify.Remove(target);

    public void OnEvent(NodeEvent happened)
    {
        if (happened is RoleChange { To: Role.PreCandidate } && (IsExcluded || raft.Standing == DirectoryStatus.OtherCluster))
            throw new ViolationException($"IDN {raft.Id} campaigns as {raft.Standing}");
    }

    public void OnPass(TimeSpan now)
    {
        if (_peersToNotify.FindOverdue(now, Bounds.ForTimeout(options)) is { } peer)
            throw new ViolationException($"IDN {raft.Id} does not notify {peer} that its directory is not the member's");
        if (raft.Membership.IsWitness(raft.Id) && !raft.IsWitness) throw new ViolationException($"WIT {raft.Id} is a witness, but does not run as one");
        if (_excludedAt <= raft.Log.Last && IsExcluded && raft.Membership.IsMember(raft.Id))
            throw new ViolationException($"IDN {raft.Id} considers itself {raft.Standing}, but its log is newer than any notice and lists it as a member");
    }

    private void OnNotice(in IdentityNotice notice)
    {
        bool isRight;
        if (notice.Known == raft.Identity)
        {
            isRight = raft.Stamp.Continues(notice.Life)
                ? raft.Standing == _before.Standing
                : raft.Standing is DirectoryStatus.OlderImage or DirectoryStatus.Abandoned
                    && (raft.Role == Role.Follower || raft.Standing == _before.Standing);
        }
        else if (_before.WasLeader && notice.At.Term <= raft.Term)
        {
            isRight = raft.Standing == _before.Standing;
        }
        else
        {
            if (notice.At > _excludedAt) _excludedAt = notice.At;
            isRight = notice.At > raft.Log.Last ? !raft.IsMember : raft.Standing == _before.Standing || !raft.Membership.IsMember(raft.Id);
        }

        if (!isRight) throw new ViolationException($"IDN {raft.Id} was {_before.Standing}, and is {raft.Standing} and {raft.Role} after {notice}");
    }

    /// <summary>
    /// Checks that the leader determines again where its log and the peer's agree. After a frame that it rejected, it may use only responses to later rounds.
    /// </summary>
    private void CheckProgressReset(in ReceivedFrame received, bool isRead)
    {
        if (_before.Peer is not { } peer || !raft.IsLeader || (isRead && received.IsFollowerResponse && received.Kind != MessageKind.HeartbeatResponse)) return;
        if (peer.Match > 0 || (!isRead && peer.ForkedInRound < raft.Round))
        {
            throw new ViolationException(
                $"IDN {raft.Id} hears from another incarnation of {received.From}, but keeps match {peer.Match} or trusts responses that are in flight");
        }
    }

    private bool IsNoMember(in ReceivedFrame received) => raft.MembershipAt(raft.CommitIndex) is { IsInitial: false } members
        && (members.Find(received.From) is not { } member || (!member.Identity.IsNone && member.Identity != received.Sender.Directory));

    private bool MatchesLastStamp(NodeId from, in DirectoryStamp sender)
    {
        ref readonly DirectoryStamp stamp = ref raft.StampOf(from);
        return stamp.Directory == sender.Directory && stamp.Incarnation == sender.Incarnation;
    }

    private static bool ReportsStage(List<NodeEvent> reported, MembershipStage stage) =>
        reported.Exists(happened => (happened as MembershipEvent)?.Stage == stage);

    /// <summary>
    /// What the node knew before a frame. <c>IsOlder</c> means that the sender's incarnation is older than a known one. <c>IsNew</c> means that it is heard for
    /// the first time, and does not precede the last one heard.
    /// </summary>
    private readonly record struct Before(
        bool IsRelated, bool IsOlder, bool IsNew, NodeIdentity Known, PeerProgress? Peer, bool WasReplaced, bool WasLeader, DirectoryStatus Standing);
}
