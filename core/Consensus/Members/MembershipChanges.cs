using DEngine.Core.Raft;
using DEngine.Protocol.Identity;
using DEngine.Protocol.Primitives;

namespace DEngine.Core.Members;

/// <summary>
/// Computes the configuration that results from a membership change. It does not decide when the change may start: see <see cref="RaftNode.ChangeMembership"/>.
/// </summary>
internal static class MembershipChanges
{
    /// <summary>
    /// Computes the next configuration. If at most one voter is added or removed, the changes are applied directly, because every new majority then overlaps
    /// every old majority (thesis §4.1) (Z3). If more voters change, the result is a joint configuration.
    /// </summary>
    /// <param name="before">The current configuration, which must not be joint.</param>
    /// <param name="changes">The changes, in any order.</param>
    /// <param name="next">The next configuration. It is <paramref name="before"/> unless the result is <see cref="MembershipStatus.Proposed"/>.</param>
    public static MembershipStatus Apply(Membership before, ReadOnlySpan<MembershipChange> changes, out Membership next)
    {
        Invariant.Holds(!before.IsJoint, "a membership change does not start from a joint configuration");
        next = before;
        var members = new SortedDictionary<NodeId, Member>();
        foreach (ref readonly Member member in before.Members) members.Add(member.Id, member);
        var named = new HashSet<NodeId>();
        List<NodeId> removed = [.. before.Removed];
        int votersChanged = 0;
        foreach (ref readonly MembershipChange change in changes)
        {
            if (change.Node.IsNone || !Enum.IsDefined(change.Target) || !named.Add(change.Node)) return MembershipStatus.Malformed;
            bool isMember = members.TryGetValue(change.Node, out Member member);
            if (!isMember && change.Target != MembershipTarget.Learner) return MembershipStatus.NotMember;
            if (change.NewDirectory is { } stamp) member = OnNewDirectory(member, stamp);
            removed.Remove(change.Node);
            if (change is { Target: MembershipTarget.Removed, StaysOut: true }) removed.Add(change.Node);
            if (!isMember) members.Add(change.Node, new Member(change.Node, MembershipRole.Learner, Attributes: change.Attributes, Address: change.Address));
            else if (Move(member, change.Target) is { } moved) members[change.Node] = moved with { Address = change.Address ?? moved.Address };
            else members.Remove(change.Node);
            if (members.TryGetValue(change.Node, out Member after) && after.IsTransitional) votersChanged++;
        }

        if (!members.Values.Any(member => member.IsVoter)) return MembershipStatus.NoVoterLeft;

        // Every quorum must include a member with a full copy of the data (W3).
        int witnesses = members.Values.Count(member => member is { IsVoter: true, IsWitness: true });
        if (witnesses >= Membership.MajorityOf(members.Values.Count(member => member.IsVoter))) return MembershipStatus.NoVoterLeft;
        var changed = before.With(members.Values, removed);
        if (votersChanged == 1) changed = changed.Completed();
        if (changed.Members.SequenceEqual(before.Members)) return MembershipStatus.Unchanged;
        next = changed;
        return MembershipStatus.Proposed;
    }

    private static Member OnNewDirectory(in Member member, in DirectoryStamp stamp) => member with
    {
        Identity = stamp.Directory,
        Incarnation = stamp.Incarnation,
        Attributes = member.IsVoter ? member.Attributes | MemberAttributes.Replacing : member.Attributes,
    };

    /// <summary>Returns the member as it appears in the joint configuration, or null for a learner that is removed, which affects no quorum.</summary>
    private static Member? Move(in Member member, MembershipTarget target) => (member.IsVoter, target) switch
    {
        (true, MembershipTarget.Learner) => member with { Role = MembershipRole.Demoting },
        (true, MembershipTarget.Removed) => member with { Role = MembershipRole.Leaving },
        (false, MembershipTarget.Voter) => member with { Role = MembershipRole.Joining, Attributes = member.Attributes & MemberAttributes.Witness },
        (false, MembershipTarget.Removed) => null,
        _ => member,
    };
}
