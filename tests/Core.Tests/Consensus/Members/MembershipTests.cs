using DEngine.Core.Members;
using DEngine.Protocol.Identity;
using DEngine.Protocol.Primitives;
using FsCheck;
using FsCheck.Fluent;
using FsCheck.Xunit;

namespace DEngine.Core.Tests.Members;

/// <summary>Covers which voters form a quorum of a configuration (Z3), and the serialization of configurations.</summary>
public sealed class MembershipTests
{
    private static readonly NodeId[] Ids = [.. Enumerable.Range(1, 7).Select(id => new NodeId((uint)id))];

    private static readonly Gen<Membership> Memberships =
        from roles in Gen.Elements(Enum.GetValues<MembershipRole>().Cast<MembershipRole?>().Append(null).ToArray()).ListOf(Ids.Length)
        from identity in Gen.Choose(0, 3)
        let members = roles.Select((role, i) => (role, i)).Where(pair => pair.role is not null)
            .Select(pair => new Member(Ids[pair.i], pair.role!.Value,
                new NodeIdentity((ulong)(identity * pair.i)), new Incarnation((uint)identity, 7))).ToArray()
        where members.Any(member => member.IsVoter) && members.Any(member => member.WasVoter)
        select new Membership(members, history: new HistoryId((ulong)identity, (ulong)identity * 3, 5));

    [Property]
    public Property Any_two_quorums_of_a_configuration_share_a_voter() => Prop.ForAll(
        (from membership in Memberships from one in Subsets from other in Subsets select (membership, one, other)).ToArbitrary(),
        draw =>
        {
            (Membership membership, HashSet<NodeId> one, HashSet<NodeId> other) = draw;
            bool both = membership.IsQuorum(one.Contains) && membership.IsQuorum(other.Contains);
            return !both || one.Any(node => other.Contains(node) && membership.IsVoter(node));
        });

    [Property]
    public Property The_quorums_before_and_after_each_step_of_a_change_overlap() => Prop.ForAll(
        (from before in Memberships.Where(known => !known.IsJoint)
         from changes in Changes
         from one in Subsets
         from other in Subsets
         select (before, changes, one, other)).ToArbitrary(),
        draw =>
        {
            (Membership before, MembershipChange[] changes, HashSet<NodeId> one, HashSet<NodeId> other) = draw;
            if (MembershipChanges.Apply(before, changes, out Membership next) != MembershipStatus.Proposed) return ReferenceEquals(next, before);
            bool meets = !(before.IsQuorum(one.Contains) && next.IsQuorum(other.Contains)) || one.Overlaps(other);
            if (!next.IsJoint) return meets;
            Membership after = next.Completed();
            return meets && (!(next.IsQuorum(one.Contains) && after.IsQuorum(other.Contains)) || one.Overlaps(other));
        });

    [Property]
    public Property A_configuration_round_trips() => Prop.ForAll(
        Memberships.ToArbitrary(),
        membership => membership.Equals(MembershipFormat.TryRead(MembershipFormat.Write(membership))));

    [Property]
    public bool Arbitrary_bytes_either_round_trip_or_are_rejected(byte[] bytes) =>
        MembershipFormat.TryRead(bytes) is not { } read || MembershipFormat.Write(read).SequenceEqual(bytes);

    /// <summary>Random bytes fail the version check, whereas these reach every field.</summary>
    [Fact]
    public void A_configuration_with_one_byte_changed_is_rejected_or_is_a_different_configuration()
    {
        var membership = new Membership([new(Ids[0], MembershipRole.Voter, Address: "a:1"), new(Ids[1], MembershipRole.Joining)], removed: [Ids[2]]);
        byte[] good = MembershipFormat.Write(membership);
        byte[] values = [0, 1, 2, 3, 4, 5, 8, 255];
        foreach ((int at, byte value) in Enumerable.Range(0, good.Length).SelectMany(at => values.Select(value => (at, value))))
        {
            if (Changed(good, at, value) is not { } read) continue;

            // Incarnations that differ only in their feature level are equal.
            bool hasLevel = read.Members.ToArray().Any(member => member.Incarnation.Level != default);
            Assert.Equal(hasLevel || MembershipFormat.Write(read).SequenceEqual(good), read.Equals(membership));
            Assert.False(read.Level.IsNewer);
            Assert.Contains(read.Members.ToArray(), member => member.WasVoter);
            Assert.All(read.Members.ToArray(), member => Assert.True(Enum.IsDefined(member.Role) && !member.Id.IsNone));
        }
    }

    [Theory]
    [InlineData(259, true)]
    [InlineData(260, false)]
    public void An_address_is_no_longer_than_a_host_name_and_a_port(int length, bool isRead) => Assert.Equal(
        isRead,
        MembershipFormat.TryRead(MembershipFormat.Write(new([new Member(Ids[0], MembershipRole.Voter, Address: new string('a', length))]))) is not null);

    [Fact]
    public void Bytes_that_are_not_a_configuration_are_rejected()
    {
        byte[] good = MembershipFormat.Write(new Membership(Ids[0], Ids[1]));
        for (int length = 0; length < good.Length; length++) Assert.Null(MembershipFormat.TryRead(good.AsSpan(0, length)));
        Assert.Null(MembershipFormat.TryRead([.. good, 0]));
        Assert.Null(Changed(good, 0, 4));
        Assert.Null(Changed(good, 2, 200));
        Assert.Null(Changed(good, 29, 2));
        Assert.Null(Changed(good, 29, 0));
        Assert.Null(Changed(good, 33, 9));
        Assert.Null(Changed(good, 34, 8));
    }

    [Fact]
    public void One_voter_more_or_fewer_is_a_simple_change_and_several_are_joint()
    {
        Member[] voters = [new(Ids[0], MembershipRole.Voter), new(Ids[1], MembershipRole.Voter)];
        var before = new Membership([.. voters, new Member(Ids[2], MembershipRole.Learner)]);
        Assert.Equal("n1 n2 n3", After(before, (2, MembershipTarget.Voter)));
        Assert.Equal("n1 n2 (n3) (n4)", After(before, (3, MembershipTarget.Learner)));
        Assert.Equal("n1 n2", After(before, (2, MembershipTarget.Removed)));
        Assert.Equal("n2 (n3)", After(before, (0, MembershipTarget.Removed)));
        Assert.Equal("n1 (n2) (n3)", After(before, (1, MembershipTarget.Learner)));
        Assert.Equal("n1 -n2 +n3", After(before, (1, MembershipTarget.Removed), (2, MembershipTarget.Voter)));
        MembershipChanges.Apply(before, [new(Ids[1], MembershipTarget.Learner), new(Ids[2], MembershipTarget.Voter)], out Membership joint);
        Assert.Equal("n1 -(n2) +n3", joint.ToString());
        Assert.True(joint.IsJoint);
        Assert.Equal("n1 (n2) n3", joint.Completed().ToString());
    }

    [Fact]
    public void An_invalid_change_is_rejected_and_changes_nothing()
    {
        var before = new Membership([new Member(Ids[0], MembershipRole.Voter), new Member(Ids[1], MembershipRole.Learner)]);
        Assert.Equal(MembershipStatus.NotMember, Try(before, (4, MembershipTarget.Voter)));
        Assert.Equal(MembershipStatus.NotMember, Try(before, (4, MembershipTarget.Removed)));
        Assert.Equal(MembershipStatus.NoVoterLeft, Try(before, (0, MembershipTarget.Removed)));
        Assert.Equal(MembershipStatus.NoVoterLeft, Try(before, (0, MembershipTarget.Learner)));
        Assert.Equal(MembershipStatus.Unchanged, Try(before, (0, MembershipTarget.Voter), (1, MembershipTarget.Learner)));
        Assert.Equal(MembershipStatus.Malformed, Try(before, (1, MembershipTarget.Voter), (1, MembershipTarget.Removed)));
        Assert.Equal(MembershipStatus.Malformed, MembershipChanges.Apply(before, [new(NodeId.None, MembershipTarget.Voter)], out _));
        Assert.Equal(MembershipStatus.Malformed, MembershipChanges.Apply(before, [new(Ids[1], (MembershipTarget)9)], out _));
    }

    private static Gen<HashSet<NodeId>> Subsets => Gen.Choose(0, (1 << Ids.Length) - 1).Select(bits => Ids.Where((_, i) => (bits >> i & 1) != 0).ToHashSet());

    private static Gen<MembershipChange[]> Changes =>
        (from node in Gen.Elements(Ids)
         from target in Gen.Elements(Enum.GetValues<MembershipTarget>())
         select new MembershipChange(node, target)).NonEmptyListOf()
        .Select(changes => changes.DistinctBy(change => change.Node).ToArray());

    private static Membership? Changed(byte[] bytes, int at, byte value)
    {
        byte[] copy = [.. bytes];
        copy[at] = value;
        return MembershipFormat.TryRead(copy);
    }

    private static string After(Membership before, params (int Node, MembershipTarget Target)[] changes)
    {
        MembershipStatus status = MembershipChanges.Apply(before, Of(changes), out Membership next);
        Assert.Equal(MembershipStatus.Proposed, status);
        return next.ToString();
    }

    private static MembershipStatus Try(Membership before, params (int Node, MembershipTarget Target)[] changes)
    {
        MembershipStatus status = MembershipChanges.Apply(before, Of(changes), out Membership next);
        Assert.Same(before, next);
        return status;
    }

    private static MembershipChange[] Of((int Node, MembershipTarget Target)[] changes) =>
        [.. changes.Select(change => new MembershipChange(Ids[change.Node], change.Target))];
}
