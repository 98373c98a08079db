using DEngine.Core.Members;
using DEngine.Core.Raft;
using DEngine.Protocol.Identity;
using DEngine.Protocol.Messages;
using DEngine.Protocol.Primitives;

namespace DEngine.Simulation.Invariants.Administration;

/// <summary>
/// Checks that the response to a change of the membership or the feature level is correct. From time to time, in whatever state the node is, it also requests a
/// change that is invalid or impossible at that moment. The request must be rejected for the right reason, and change nothing.
/// </summary>
internal sealed class ChangeChecker(RaftNode raft, RaftOptions options)
{
    private const int PassesOfLeader = 32;
    private const int PassesOfOthers = 512;

    private static readonly NodeId NonMember = new(99);

    private int _passes;
    private int _turn = (int)raft.Incarnation.Starts + (int)raft.Id.Value;

    /// <summary>Returns the reason why a node cannot change the membership now, or null if it can.</summary>
    public static MembershipStatus? FindObstacle(RaftNode raft)
    {
        if (!raft.IsLeader) return MembershipStatus.NotLeader;
        if (!raft.Log.TryTermAt(raft.CommitIndex, out long term) || term != raft.Term) return MembershipStatus.NotReady;
        if (!raft.Membership.IsInitial && raft.Membership.Level < FeatureLevel.OldestServed) return MembershipStatus.NotReady;
        return raft.MembershipIndex > raft.CommitIndex || raft.Membership.IsJoint || !raft.TransferTarget.IsNone ? MembershipStatus.Busy : null;
    }

    public static bool IsAlive(RaftNode leader, RaftOptions options, NodeId member, TimeSpan now) =>
        member == leader.Id || (leader.ProgressOf(member) is { Counts: true } peer && now - peer.LastContact < options.ElectionTimeoutMax);

    public static bool Lags(RaftNode leader, RaftOptions options, NodeId learner) =>
        leader.ProgressOf(learner) is not { CountedMatch: > 0 and var match } || leader.Log.LastIndex - match > options.LearnerLagMax
        || leader.Membership.IdentityOf(learner).IsNone;

    /// <summary>Returns true if the learner lags and also lacks what the leader had an election timeout ago, so that it must not become a voter.</summary>
    public static bool IsFarBehind(RaftNode leader, RaftOptions options, NodeId learner) => Lags(leader, options, learner)
        && (leader.ProgressOf(learner) is not { CountedMatch: > 0 and var match } || leader.Membership.IdentityOf(learner).IsNone
            || match < leader.Log.Base.Index || leader.ClusterTime - leader.Log[match + 1].Stamp.Time >= options.ElectionTimeoutMin);

    public static bool IsMajority(NodeId[] voters, Func<NodeId, bool> agrees) => 2 * voters.Count(agrees) > voters.Length;

    /// <summary>Requests a membership change by calling <paramref name="ask"/>, and checks the result.</summary>
    public void Check(MembershipChange[] changes, Func<MembershipStatus> ask, TimeSpan now)
    {
        (Membership before, MembershipStatus? obstacle, bool hadLease) = (raft.Membership, FindObstacle(raft), raft.HoldsLeaseAt(now));
        NodeId[] Named(bool isVoter) => [.. changes.Where(change => change.Target == MembershipTarget.Voter == isVoter).Select(change => change.Node)];
        NodeId[] voters = [.. before.Voters.ToArray().Union(Named(true)).Except(Named(false)).Order()];
        bool Alive(NodeId voter) => IsAlive(raft, options, voter, now);
        bool lags = Named(true).Any(node => !before.IsVoter(node) && Lags(raft, options, node));
        bool isFarBehind = Named(true).Any(node => !before.IsVoter(node) && IsFarBehind(raft, options, node));
        MembershipStatus status = ask();
        Membership after = raft.Membership;
        bool isTrue = obstacle is not null ? status == obstacle : status switch
        {
            MembershipStatus.Proposed => !isFarBehind && IsMajority(voters, Alive) && changes.All(change => IsChangeApplied(change, before, after))
                && raft.HoldsLeaseAt(now) == (raft.IsAlone || (hadLease && before.Voters.SequenceEqual(voters))),
            MembershipStatus.Unchanged => changes.All(change => IsChangeApplied(change, before, before)),
            MembershipStatus.NotMember => changes.Any(change => change.Target != MembershipTarget.Learner && !before.IsMember(change.Node)),
            MembershipStatus.NotCaughtUp => lags,
            MembershipStatus.NoVoterLeft => voters.Length == 0 || IsMajority(voters, before.IsWitness),
            MembershipStatus.WouldStop => !IsMajority(voters, Alive) || !IsMajority(before.Voters.ToArray(), Alive),
            MembershipStatus.Malformed => changes.DistinctBy(change => change.Node).Count() < changes.Length,
            _ => false,
        };
        if (!isTrue || ReferenceEquals(before, after) == (status == MembershipStatus.Proposed))
        {
            throw new ViolationException(
                $"MEM {raft.Id} responds to {string.Join(", ", changes)} with {status}; the members were {before}, and are now {after}");
        }
    }

    /// <summary>Requests the newest feature level. <see cref="LevelChecker"/> checks whether the members support the proposed level.</summary>
    /// <returns>True if the upgrade was proposed.</returns>
    public bool Upgrade(TimeSpan now)
    {
        (FeatureLevel before, MembershipStatus? obstacle) = (raft.Membership.Level, FindObstacle(raft));
        MembershipStatus status = raft.RaiseFeatureLevel(now, out FeatureLevel level);
        Expect("an upgrade", (status, level, level > before), (obstacle ?? status, raft.Membership.Level, status == MembershipStatus.Proposed));
        return status == MembershipStatus.Proposed;
    }

    public void OnPass(TimeSpan now)
    {
        if (++_passes < (raft.IsLeader ? PassesOfLeader : PassesOfOthers)) return;
        _passes = 0;
        (long, NodeId) before = (raft.Log.LastIndex, raft.TransferTarget);
        switch (_turn++ % 4)
        {
            case 0:
                AskForChanges(now);
                break;
            case 1:
                AskForTransfers(now);
                break;
            case 2:
                AskForReplacements(now);
                break;
            default:
                if (FindObstacle(raft) is not null || raft.Membership.Level == raft.Incarnation.Level) Upgrade(now);
                break;
        }

        Expect("its state after a rejected change", (raft.Log.LastIndex, raft.TransferTarget), before);
    }

    private static bool IsChangeApplied(in MembershipChange change, Membership before, Membership after)
    {
        if (after.Find(change.Node) is not { Role: not MembershipRole.Leaving } member) return change.Target == MembershipTarget.Removed;
        return change.Target == (member.IsVoter ? MembershipTarget.Voter : MembershipTarget.Learner) && member.Address == (change.Address ?? member.Address)
            && (before.IsMember(change.Node) || member.Attributes == change.Attributes);
    }

    private void AskForChanges(TimeSpan now)
    {
        void Ask(MembershipStatus due, params MembershipChange[] changes) => Expect(changes[0], raft.ChangeMembership(changes, now), FindObstacle(raft) ?? due);
        Member[] members = raft.Membership.Members.ToArray();
        Ask(MembershipStatus.Malformed, new MembershipChange(NodeId.None, MembershipTarget.Learner));
        Ask(MembershipStatus.Malformed, new MembershipChange(raft.Id, MembershipTarget.Removed + 1));
        Ask(MembershipStatus.Malformed, new(NonMember, MembershipTarget.Learner), new(NonMember, MembershipTarget.Learner));
        Ask(MembershipStatus.NotMember, new MembershipChange(NonMember, _turn % 8 < 4 ? MembershipTarget.Voter : MembershipTarget.Removed));
        Ask(MembershipStatus.Unchanged, [.. members.Select(m => new MembershipChange(m.Id, m.IsVoter ? MembershipTarget.Voter : MembershipTarget.Learner))]);
        Ask(MembershipStatus.NoVoterLeft, [.. members.Where(m => !m.IsWitness).Select(m => new MembershipChange(m.Id, MembershipTarget.Learner))]);
        foreach (Member member in members)
        {
            if (member is { IsVoter: false, IsWitness: false } && member.Id != raft.Id && IsFarBehind(raft, options, member.Id))
                Ask(MembershipStatus.NotCaughtUp, new MembershipChange(member.Id, MembershipTarget.Voter));
        }
    }

    private void AskForTransfers(TimeSpan now)
    {
        Expect(NonMember, raft.TransferLeadership(NonMember, now), false);
        foreach (Member member in raft.Membership.Members)
        {
            bool mayLead = member is { IsVoter: true, IsWitness: false } && raft.ProgressOf(member.Id) is { Counts: true };
            if (!mayLead || !raft.IsLeader || !raft.TransferTarget.IsNone) Expect(member.Id, raft.TransferLeadership(member.Id, now), false);
        }
    }

    private void AskForReplacements(TimeSpan now)
    {
        void Ask(NodeId node, Replacement replacement, ReplacementReason due) =>
            Expect(node, replacement.Advance(raft, now).Reason, raft.IsLeader ? due : ReplacementReason.NotLeader);
        Membership members = raft.Membership;
        if (!raft.IsLeader || !raft.IsRecentReplacement(raft.Id)) Ask(raft.Id, Replacement.Of(raft.Id, raft), ReplacementReason.IsLeader);
        Ask(NonMember, Replacement.Of(NonMember, raft), ReplacementReason.Unknown);

        // Once there is a snapshot, only the number of voters indicates whether one is missing.
        if (raft.Snapshot.IsNone || (members.Voters.Length > 1 && members.Voters.Length % 2 == 1))
            Ask(NonMember, new Replacement(NonMember, isListed: true), ReplacementReason.NeverMember);
        foreach (NodeId removed in members.Removed)
        {
            if (removed != raft.Id && !members.IsMember(removed))
                Ask(removed, new Replacement(removed, isListed: true, becomesVoter: false), ReplacementReason.WasRemoved);
        }

        ReplacementReason waits = raft.MembershipIndex > raft.CommitIndex || members.IsJoint ? ReplacementReason.NotCommitted : ReplacementReason.NotHeard;
        foreach (Member member in members.Members)
        {
            if (raft.ProgressOf(member.Id) is not { IsReplaced: false } peer || raft.IsOutdated(member.Id)) continue;
            Ask(member.Id, Replacement.Of(member.Id, raft), peer.Recovery is { Reason: RecoveryReason.Superseded } ? ReplacementReason.WrongDirectory : waits);
        }
    }

    private void Expect<TAbout, T>(TAbout about, T actual, T due)
    {
        if (!EqualityComparer<T>.Default.Equals(actual, due))
            throw new ViolationException($"MEM {raft.Id} is asked about {about}, and returns {actual} instead of {due}; the members are {raft.Membership}");
    }
}
