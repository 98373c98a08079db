using DEngine.Core.Raft;
using DEngine.Protocol.Identity;
using DEngine.Protocol.Primitives;

namespace DEngine.Core.Members;

/// <summary>Works out the configuration that a change leads to. Says nothing about when it may begin: see <see cref="RaftNode.ChangeMembership"/>.</summary>
internal static class MembershipChanges
{
    /// <summary>
    /// The configuration to be in effect next. At most one voter more or fewer: that with the changes made, of which every majority meets every majority of the
    /// one before (thesis §4.1), so they meet (Z3). More: a joint one.
    /// </summary>
    /// <param name="before">Not joint.</param>
    /// <param name="changes">Any order.</param>
    /// <param name="next">What is to be in effect; <paramref name="before"/> unless the result is <see cref="MembershipStatus.Proposed"/>.</param>
    public static MembershipStatus Apply(Membership before, ReadOnlySpan<MembershipChange> changes, out Membership next)
    {
        Invariant.Holds(!before.IsJoint, "one change after another");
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
            if (change.NewDirectory is { } said) member = OnNewDirectory(member, said);
            removed.Remove(change.Node);
            if (change is { Target: MembershipTarget.Removed, StaysOut: true }) removed.Add(change.Node);
            if (!isMember) members.Add(change.Node, new Member(change.Node, MembershipRole.Learner, Attributes: change.Attributes, Address: change.Address));
            else if (Move(member, change.Target) is { } moved) members[change.Node] = moved with { Address = change.Address ?? moved.Address };
            else members.Remove(change.Node);
            if (members.TryGetValue(change.Node, out Member after) && after.IsTransitional) votersChanged++;
        }

        if (!members.Values.Any(member => member.IsVoter)) return MembershipStatus.NoVoterLeft;

        // Every quorum has a full copy (W3).
        int witnesses = members.Values.Count(member => member is { IsVoter: true, IsWitness: true });
        if (witnesses >= Membership.MajorityOf(members.Values.Count(member => member.IsVoter))) return MembershipStatus.NoVoterLeft;
        var changed = before.With(members.Values, removed);
        if (votersChanged == 1) changed = changed.Completed();
        if (changed.Members.SequenceEqual(before.Members)) return MembershipStatus.Unchanged;
        next = changed;
        return MembershipStatus.Proposed;
    }

    private static Member OnNewDirectory(in Member member, in DirectoryStamp said) => member with
    {
        Identity = said.Directory,
        Incarnation = said.Incarnation,
        Attributes = member.IsVoter ? member.Attributes | MemberAttributes.Replacing : member.Attributes,
    };

    /// <summary>The member in a joint configuration; null: it is a learner that leaves, which concerns no quorum.</summary>
    private static Member? Move(in Member member, MembershipTarget target) => (member.IsVoter, target) switch
    {
        (true, MembershipTarget.Learner) => member with { Role = MembershipRole.Demoting },
        (true, MembershipTarget.Removed) => member with { Role = MembershipRole.Leaving },
        (false, MembershipTarget.Voter) => member with { Role = MembershipRole.Joining, Attributes = member.Attributes & MemberAttributes.Witness },
        (false, MembershipTarget.Removed) => null,
        _ => member,
    };
}
