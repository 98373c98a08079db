using DEngine.Core.Identity;
using DEngine.Core.Members;
using DEngine.Core.Orders;
using DEngine.Protocol.Members;
using DEngine.Protocol.Primitives;

namespace DEngine.Core.Tests.AdminRequests;

/// <summary>Nodes join, move, and are promoted or given up (Z11, Z13).</summary>
public sealed class JoinTests
{
    private static readonly NodeId N4 = new(4);

    [Theory]
    [InlineData(MemberAttributes.None)]
    [InlineData(MemberAttributes.ReadOnly)]
    [InlineData(MemberAttributes.Witness)]
    internal void An_empty_node_joins_with_the_attributes_in_its_file_and_no_failure_is_reported(MemberAttributes attributes)
    {
        var cluster = new AddressedCluster(3);
        AddressedCluster.Host joiner = cluster.StartLearner(4, attributes);
        cluster.Run(seconds: 5);
        Member joined = Assert.NotNull(cluster[1].Raft.Membership.Find(N4));
        Assert.Equal((MembershipRole.Learner, attributes, "n4:1", joiner.Raft.Identity), (joined.Role, joined.Attributes, joined.Address, joined.Identity));
        Assert.Empty(cluster[1].Events.Concat(joiner.Events).OfType<JoinFailed>());
    }

    [Fact]
    public void A_promotable_learner_votes_when_it_has_caught_up()
    {
        var cluster = new AddressedCluster(3);
        cluster.StartLearner(4, MemberAttributes.Promotable);
        cluster.Run(seconds: 5);
        Assert.Equal("n1 n2 n3 n4", cluster[4].Raft.Membership.ToString());
        Assert.Equal([MembershipTarget.Learner, MembershipTarget.Voter], cluster[1].Events.OfType<ChangeProposed>().Select(made => made.Changes[0].Target));
    }

    [Fact]
    public void A_witness_is_not_promoted_until_there_are_more_servers_than_witnesses()
    {
        var cluster = new AddressedCluster(1);
        cluster.StartLearner(2, MemberAttributes.Promotable | MemberAttributes.Witness);
        cluster.Run(seconds: 15);
        Assert.Equal("n1 (n2)", cluster[1].Raft.Membership.ToString());
        cluster.StartLearner(3, MemberAttributes.Promotable);
        cluster.Run(seconds: 5);
        Assert.Equal("n1 n2 n3", cluster[1].Raft.Membership.ToString());
        Assert.True(cluster[1].Raft.Membership.IsWitness(new NodeId(2)));
    }

    [Fact]
    public void A_learner_that_stalls_is_reported_once_by_the_leader_alone_and_then_permanently_removed()
    {
        AddressedCluster cluster = WithAbsentLearner();
        cluster.Run(seconds: 4);
        Assert.Empty(cluster[1].Events.OfType<LearnerStalls>());
        cluster.Run(seconds: 5);
        Assert.Equal(N4, Assert.Single(cluster[1].Events.OfType<LearnerStalls>()).Learner);
        Assert.Empty(cluster[2].Events.Concat(cluster[3].Events).OfType<LearnerStalls>());
        Assert.True(cluster[1].Raft.Membership.IsMember(N4));
        cluster.Run(seconds: 2);
        Assert.True(cluster[2].Raft.Membership.WasRemoved(N4));
    }

    [Fact]
    public void A_removed_node_is_rejected_and_notified_and_joins_only_through_an_admin_request()
    {
        AddressedCluster cluster = WithAbsentLearner();
        cluster.Run(seconds: 60);
        AddressedCluster.Host removed = cluster.StartLearner(4);
        cluster.Run(seconds: 5);
        Assert.Equal(AdminStatus.WasRemoved, Assert.Single(cluster[1].Events.OfType<JoinFailed>()).Answer.Status);
        Assert.Equal(AdminStatus.WasRemoved, Assert.Single(removed.Events.OfType<JoinFailed>()).Answer.Status);
        Assert.Equal(DirectoryStatus.Removed, removed.Raft.Standing);

        Assert.Equal(AdminStatus.Done, cluster.SubmitAdminRequest(at: 2, AdminRequest.Join(N4, "n4:1")).Answer.Status);
        cluster.Run(seconds: 1);
        Assert.Equal(DirectoryStatus.Member, removed.Raft.Standing);
    }

    [Fact]
    public void A_node_that_gets_no_response_reports_that_and_joins_when_it_gets_one()
    {
        var cluster = new AddressedCluster(3);
        AddressedCluster.Host joiner = cluster.StartLearner(4);
        joiner.IsCutOff = true;
        cluster.Run(seconds: 10);
        Assert.False(Assert.Single(joiner.Events.OfType<JoinFailed>()).Answer.IsFinal);
        joiner.IsCutOff = false;
        cluster.Run(seconds: 5);
        Assert.True(cluster[1].Raft.Membership.IsMember(N4));
    }

    [Theory]
    [InlineData("n2:1", AdminStatus.AddressTaken)]
    [InlineData("n4:1", AdminStatus.NotHeard)]
    internal void No_node_is_added_at_a_members_address_or_at_one_where_it_does_not_respond(string address, AdminStatus expected)
    {
        var cluster = new AddressedCluster(3);
        Assert.Equal(expected, cluster.SubmitAdminRequest(at: 1, AdminRequest.Join(N4, address)).Answer.Status);
        Assert.False(cluster[1].Raft.Membership.IsMember(N4));
    }

    [Theory]
    [InlineData(3, 3u)]
    [InlineData(3, 1u)]
    [InlineData(1, 1u)]
    public void A_follower_a_leader_and_a_lone_server_move_while_the_old_address_still_responds(int voters, uint moved)
    {
        var node = new NodeId(moved);
        var cluster = new AddressedCluster(voters, new Member(node, MembershipRole.Voter, Address: "new:1"));
        Assert.Equal(AdminStatus.Done, cluster.SubmitAdminRequest(at: 1, AdminRequest.Join(node, "new:1")).Answer.Status);
        Member member = Assert.NotNull(cluster[1].Raft.Membership.Find(node));
        Assert.Equal((MembershipRole.Voter, "new:1"), (member.Role, member.Address));
    }

    private static AddressedCluster WithAbsentLearner()
    {
        var cluster = new AddressedCluster(3);
        MembershipChange added = new(N4, MembershipTarget.Learner, "n4:1", MemberAttributes.Promotable);
        Assert.Equal(MembershipStatus.Proposed, cluster[1].Node.ChangeMembership([added], cluster.Now));
        return cluster;
    }
}
