using DEngine.Core.Members;
using DEngine.Protocol.Identity;
using DEngine.Protocol.Primitives;
using static DEngine.Core.Tests.Members.Scripted.Roster;

namespace DEngine.Core.Tests.Members.Changes;

/// <summary>Covers the properties of a configuration, and the configuration that results from a change.</summary>
public sealed class ConfigurationTests
{
    [Theory]
    [InlineData("1 2", "1 2 3l", true)]
    [InlineData("1 2", "1 3", false)]
    [InlineData("1 2", "1 2 3-", false)]
    [InlineData("1 2+ 3-", "1 2+ 3d", true)]
    public void Two_configurations_have_the_same_quorums_only_if_both_halves_are_the_same(string one, string other, bool isSame) =>
        Assert.Equal(isSame, Parse(one).HasQuorumsOf(Parse(other)));

    [Theory]
    [InlineData("1 2l", true)]
    [InlineData("1l 2", false)]
    [InlineData("1 2", false)]
    [InlineData("1 2-", false)]
    public void A_node_is_alone_if_it_is_the_only_voter_of_both_halves(string members, bool isAlone) => Assert.Equal(isAlone, Parse(members).IsAlone(N1));

    [Theory]
    [InlineData(new uint[] { 1, 2 }, false)]
    [InlineData(new uint[] { 1, 4 }, false)]
    [InlineData(new uint[] { 1, 2, 4 }, true)]
    [InlineData(new uint[] { 2, 3, 4, 5 }, true)]
    public void A_joint_quorum_is_a_majority_of_each_half(uint[] agreeing, bool isQuorum)
    {
        Membership joint = Parse("1 2- 3d 4+ 5+");
        Assert.Equal(isQuorum, joint.IsQuorum(node => agreeing.Contains(node.Value)));
        Assert.Equal(isQuorum ? 1 : 0, joint.ReachedByQuorum(agreeing, static (ids, node) => ids.Contains(node.Value) ? 1 : 0));
    }

    [Fact]
    public void A_node_was_removed_if_it_is_on_the_list_and_has_left()
    {
        Membership members = Parse("1 2- 2! 3!");
        Assert.Equal((false, true, false), (members.WasRemoved(N2), members.WasRemoved(N3), members.WasRemoved(N4)));
    }

    [Fact]
    public void Configurations_are_equal_only_if_all_their_fields_are()
    {
        Member[] members = Parse("1 2").Members.ToArray();
        var plain = new Membership(members);
        Membership?[] others =
        [
            null, new(members[..1]), new(members, isInitial: true), new(members, history: Formed), new(members, level: FeatureLevel.First),
            new(members, losses: default(AcceptedLosses).With(new AcceptedLoss(1, default))), new(members, removed: [N3]),
        ];
        Assert.True(plain.Equals(new Membership(members)));
        Assert.All(others, other => Assert.False(plain.Equals(other)));
    }

    [Theory]
    [InlineData("2?", 102, 1, true)]
    [InlineData("2?", 0, 1, false)]
    [InlineData("2", 102, 3, true)]
    [InlineData("2", 102, 2, false)]
    [InlineData("2", 999, 3, false)]
    public void A_member_learns_its_first_directory_and_later_incarnations_of_that_directory(string text, ulong directory, uint incarnation, bool isNews)
    {
        Member member = Parse(text).Members[0];
        var stamp = new DirectoryStamp(new NodeIdentity(directory), IncarnationOf(incarnation), Formed);
        Assert.Equal(isNews ? member with { Identity = stamp.Directory, Incarnation = stamp.Incarnation } : member, member.WithStamp(stamp));
    }

    [Theory]
    [InlineData("1 2 3w", 2, MembershipTarget.Removed, "1 3w")]
    [InlineData("1 2 3lwp", 3, MembershipTarget.Voter, "1 2 3w")]
    [InlineData("1 2 3", 3, MembershipTarget.Learner, "1 2 3l")]
    [InlineData("1 2 3l", 3, MembershipTarget.Removed, "1 2")]
    [InlineData("1 2! 3!", 2, MembershipTarget.Learner, "1 2l?a 3!")]
    [InlineData("1 3w", 1, MembershipTarget.Learner, null)]
    [InlineData("1 2w 3lw", 3, MembershipTarget.Voter, null)]
    [InlineData("1 2l", 1, MembershipTarget.Removed, null)]
    internal void A_change_of_one_node_takes_one_step_unless_too_few_voters_with_data_would_remain(
        string before, uint id, MembershipTarget target, string? after)
    {
        MembershipStatus status = MembershipChanges.Apply(Parse(before), [new MembershipChange(new NodeId(id), target)], out Membership next);
        Assert.Equal((after is null ? MembershipStatus.NoVoterLeft : MembershipStatus.Proposed, Parse(after ?? before)), (status, next));
    }

    [Theory]
    [InlineData(MembershipTarget.Removed, "1 2 3!")]
    [InlineData(MembershipTarget.Learner, "1 2 3l")]
    internal void Only_a_node_that_is_removed_stays_out(MembershipTarget target, string after)
    {
        MembershipChanges.Apply(Parse("1 2 3"), [new MembershipChange(N3, target, StaysOut: true)], out Membership next);
        Assert.Equal(Parse(after), next);
    }

    [Theory]
    [InlineData(0, MembershipTarget.Learner)]
    [InlineData(2, MembershipTarget.Learner)]
    [InlineData(3, (MembershipTarget)3)]
    internal void A_change_without_a_node_with_a_node_twice_or_with_an_unknown_target_is_malformed(uint id, MembershipTarget target)
    {
        MembershipChange[] changes = [new(N2, MembershipTarget.Removed), new(new NodeId(id), target)];
        Assert.Equal(MembershipStatus.Malformed, MembershipChanges.Apply(Parse("1 2 3"), changes, out _));
    }

    [Fact]
    public void Null_arguments_are_rejected_by_name()
    {
        Membership members = Parse("1");
        Assert.Throws<ArgumentNullException>("members", () => new Membership((IEnumerable<Member>)null!));
        Assert.Throws<ArgumentNullException>("other", () => members.HasQuorumsOf(null!));
        Assert.Throws<ArgumentNullException>("agrees", () => members.IsQuorum(null!));
        Assert.Throws<ArgumentNullException>("valueOf", () => members.ReachedByQuorum(0, null!));
        Assert.Throws<ArgumentNullException>("known", () => members.WithDirectories(null!, Formed));
        Assert.Throws<ArgumentNullException>("membership", () => MembershipFormat.Write(null!));
        Assert.Throws<ArgumentNullException>("raft", () => Replacement.Of(N1, null!));
    }
}
