using DEngine.Core.Identity;
using DEngine.Core.Raft;
using DEngine.Core.Replication;
using DEngine.Protocol.Primitives;

namespace DEngine.Core.Members;

/// <summary>
/// Carries out an operator's request to admit a node on a new data directory (Z4). It removes the old member, adds the node as a learner, and promotes it when
/// it has caught up. There is one object for each request and leader. The next step follows from the log and from the node's progress, so a later leader or a
/// later request continues where this one has stopped (Z10).
/// </summary>
/// <param name="node">The node that came back.</param>
/// <param name="isListed">Whether an address is known at which the node can be reached while it is not a member.</param>
/// <param name="becomesVoter">True to promote the node to voter, or false if it stays a learner.</param>
/// <param name="mayBeNew">Whether a node that never was a member may become a voter.</param>
internal sealed class Replacement(NodeId node, bool isListed, bool becomesVoter = true, bool mayBeNew = false)
{
    private TimeSpan? _began;
    private long _firstRound;
    private Member? _before;
    private (long Match, long Transfer)? _progress;

    /// <summary>The node's address, or null to use the address that the node reports.</summary>
    public string? Address { get; init; }

    /// <summary>Whether this request has changed the membership.</summary>
    public bool HasBegun { get; private set; }

    /// <summary>Whether the node has received more entries since this request began, or its snapshot transfer has made progress.</summary>
    internal bool HasProgressed { get; private set; }

    /// <summary>
    /// Creates a replacement that restores the node's former role. A learner without attributes may be a voter whose replacement was interrupted, so it stays a
    /// learner only if the configuration file says so.
    /// </summary>
    public static Replacement Of(NodeId node, RaftNode raft)
    {
        ArgumentNullException.ThrowIfNull(raft);
        Member? member = raft.Membership.Find(node);
        Member? listed = raft.Listed.Find(node);
        bool staysLearner = member is { Attributes: MemberAttributes.ReadOnly } || listed is { IsVoter: false, IsPromotable: false };
        bool hasAddress = member is not null || listed is not null || raft.StampOf(node).Address is not null;
        return new Replacement(node, hasAddress, becomesVoter: member is { IsVoter: true } || !staysLearner, mayBeNew: member is not null);
    }

    /// <summary>Takes the next step, if it can be taken now. Call it again until the replacement is done or rejected.</summary>
    internal ReplacementStep Advance(RaftNode raft, TimeSpan now)
    {
        if (!raft.IsLeader) return Reject(ReplacementReason.NotLeader);
        if (node == raft.Id) return StepForLeader(raft);
        if (_began is null) (_began, _firstRound) = (now, raft.Round + 1);

        // Another request may remove the member while this one waits, and its address and attributes are needed to add it again.
        if (!HasBegun) _before = raft.Membership.Find(node) ?? _before;
        PeerProgress? peer = Find(raft);
        DirectoryStatus standing = peer is null ? DirectoryStatus.Member : raft.StandingOf(peer, _began.Value);
        bool mayComeBack = standing is DirectoryStatus.Member or DirectoryStatus.Replaced;
        if (!mayComeBack) return Reject(ReplacementReason.WrongDirectory) with { Standing = standing };
        if (peer is not null && raft.IsOutdated(node)) return Reject(ReplacementReason.Outdated) with { Level = raft.Membership.Level };
        if (peer is null && !isListed) return Reject(ReplacementReason.Unknown);
        if (peer is null && becomesVoter && !mayBeNew && !raft.MayHaveLeft(node)) return Reject(ReplacementReason.NeverMember);
        if (peer is null && !mayBeNew && raft.Membership.WasRemoved(node)) return Reject(ReplacementReason.WasRemoved);
        if (raft.MembershipIndex > raft.CommitIndex || raft.Membership.IsJoint) return Wait(ReplacementReason.NotCommitted);
        if (peer is null) return ProposeChange(MembershipTarget.Learner, raft, now);
        if (standing == DirectoryStatus.Replaced) return ProposeChange(MembershipTarget.Removed, raft, now);
        if (peer.ConfirmedRound < _firstRound) return Wait(ReplacementReason.NotHeard);
        HasProgressed |= peer.Match > _progress?.Match || peer.SnapshotProgress > _progress?.Transfer;
        _progress = (peer.Match, peer.SnapshotProgress);
        bool isVoter = raft.Membership.IsVoter(node);
        if (isVoter && !HasBegun && !raft.IsRecentReplacement(node)) return Reject(ReplacementReason.NotReplaced);

        // The node must have stored the latest configuration. One that does not get that far may never get any further.
        if (peer.CountedMatch < raft.MembershipIndex) return Wait(ReplacementReason.NotCaughtUp);
        return isVoter || !becomesVoter ? new ReplacementStep(ReplacementStage.Done) : ProposeChange(MembershipTarget.Voter, raft, now);
    }

    /// <summary>
    /// Handles a request to replace the leader itself. It is rejected unless the leader has recently become a voter. In that case the request is
    /// probably a retry: an earlier request completed the replacement, its response was lost, and the node has been elected since.
    /// </summary>
    private static ReplacementStep StepForLeader(RaftNode raft)
    {
        if (!raft.Membership.IsVoter(raft.Id) || !raft.IsRecentReplacement(raft.Id)) return Reject(ReplacementReason.IsLeader);
        bool isCommitted = raft.MembershipIndex <= raft.CommitIndex && !raft.Membership.IsJoint && raft.HasCommittedInTerm;
        return isCommitted ? new ReplacementStep(ReplacementStage.Done) : Wait(ReplacementReason.NotCommitted);
    }

    private ReplacementStep ProposeChange(MembershipTarget target, RaftNode raft, TimeSpan now)
    {
        string? address = target == MembershipTarget.Learner ? Address ?? raft.StampOf(node).Address ?? (_before ?? raft.Listed.Find(node))?.Address : null;
        MemberAttributes attributes = (_before?.Attributes & ~MemberAttributes.Replacing)
            ?? (raft.Listed.FindOrDefault(node).Attributes & MemberAttributes.Witness);
        MembershipStatus status = raft.ChangeMembership([new MembershipChange(node, target, address, attributes)], now);
        switch (status)
        {
            case MembershipStatus.Proposed:
                HasBegun = true;
                return Wait(ReplacementReason.NotCommitted) with { Change = target };
            case MembershipStatus.NotCaughtUp:
                return Wait(ReplacementReason.NotCaughtUp);
            case MembershipStatus.Busy or MembershipStatus.NotReady:
                return Wait(ReplacementReason.IsBusy);
            case MembershipStatus.WouldStop or MembershipStatus.NoVoterLeft:
                return target == MembershipTarget.Removed ? Reject(ReplacementReason.WouldStop) : Wait(ReplacementReason.WouldStop);
            default:
                Invariant.Broken($"unexpected status {status} when changing {node} to {target}");
                return default;
        }
    }

    /// <summary>Returns the node's progress record, or null if the node is not a member, even if it has yet to be notified of its removal.</summary>
    private PeerProgress? Find(RaftNode raft)
    {
        foreach (PeerProgress peer in raft.Peers)
        {
            if (peer.Id == node && peer.LeavesAt == 0) return peer;
        }

        return null;
    }

    private static ReplacementStep Wait(ReplacementReason reason) => new(ReplacementStage.Waits, reason);

    private static ReplacementStep Reject(ReplacementReason reason) => new(ReplacementStage.Refused, reason);
}
