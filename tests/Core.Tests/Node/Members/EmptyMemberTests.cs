using DEngine.Core.Identity;
using DEngine.Core.Members;
using DEngine.Core.Raft;
using DEngine.Protocol.Members;
using DEngine.Protocol.Messages;
using DEngine.Protocol.Primitives;

namespace DEngine.Core.Tests.AdminRequests;

/// <summary>A member that responds from an empty directory is replaced without an operator, if the leader's setting allows it (Z15).</summary>
public sealed class EmptyMemberTests
{
    private static readonly RaftOptions Healing = AddressedCluster.Options with { ReplaceEmptyAfter = TimeSpan.FromSeconds(5) };
    private static readonly NodeId Third = new(3);

    [Fact]
    public void An_empty_voter_is_replaced_after_the_configured_time_as_often_as_it_happens()
    {
        var cluster = new AddressedCluster(voters: 3, Healing);
        for (int loss = 0; loss < 3; loss++)
        {
            AddressedCluster.Host empty = cluster.Wipe(3);
            cluster.Run(seconds: 4.9);
            Assert.Equal((DirectoryStatus.Replaced, 0), (empty.Raft.Standing, empty.Raft.Log.LastIndex));
            cluster.Run(seconds: 2);
            AssertVotes(cluster, 3);
        }
    }

    [Fact]
    public void An_empty_voter_that_has_learned_of_a_later_term_is_replaced_too()
    {
        var cluster = new AddressedCluster(voters: 3, Healing);
        cluster.Wipe(3);
        cluster.Deliver(from: 2, to: 3, new StaleTerm(cluster[1].Raft.Term + 5));
        cluster.Run(seconds: 15);
        AssertVotes(cluster, 3);
    }

    [Fact]
    public void Without_the_setting_an_empty_voter_waits_for_an_operator()
    {
        var cluster = new AddressedCluster(voters: 3);
        AddressedCluster.Host empty = cluster.Wipe(3, Healing);
        cluster.Run(seconds: 30);
        Assert.Equal(DirectoryStatus.Replaced, empty.Raft.Standing);
    }

    [Fact]
    public void The_waiting_time_restarts_after_a_silence_and_the_old_directory_may_return_during_it()
    {
        var cluster = new AddressedCluster(voters: 3, Healing);
        AddressedCluster.Host old = cluster[3], empty = cluster.Wipe(3);
        cluster.Run(seconds: 4);
        empty.IsCutOff = true;
        cluster.Run(seconds: 10);
        empty.IsCutOff = false;
        cluster.Run(seconds: 4);
        cluster.PutBack(old);
        cluster.Run(seconds: 10);
        AssertVotes(cluster, 3);
    }

    [Fact]
    public void An_old_directory_that_returns_after_the_replacement_is_rejected_and_keeps_its_data()
    {
        var cluster = new AddressedCluster(voters: 3, Healing);
        AddressedCluster.Host old = cluster[3], replaced = cluster.Wipe(3);
        LogPosition held = old.Raft.Log.Last;
        cluster.Run(seconds: 7);
        cluster.PutBack(old);
        cluster.Run(seconds: 30);
        Assert.Equal((DirectoryStatus.Replaced, held), (old.Raft.Standing, old.Raft.Log.Last));
        Assert.Equal(replaced.Raft.Identity, cluster[1].Raft.Membership.IdentityOf(Third));
    }

    [Fact]
    public void An_empty_node_at_another_address_takes_no_members_place()
    {
        var cluster = new AddressedCluster(voters: 3, Healing);
        long before = cluster[1].Raft.MembershipIndex;
        cluster.WipeAndMove(3, "elsewhere:1");
        cluster.Run(seconds: 30);
        Assert.True(cluster[1].Raft.ProgressOf(Third)!.IsReplaced);
        Assert.Equal(before, cluster[1].Raft.MembershipIndex);
    }

    [Fact]
    public void Nothing_is_replaced_without_a_majority_that_has_the_data()
    {
        var cluster = new AddressedCluster(voters: 2, Healing with { ReplaceEmptyAfter = TimeSpan.FromMilliseconds(100) });
        cluster.Wipe(2);
        cluster.Run(seconds: 10);
        Assert.Equal(2, cluster[1].Raft.Membership.Voters.Length);
    }

    [Fact]
    public void Two_empty_voters_of_five_are_replaced_one_at_a_time()
    {
        var cluster = new AddressedCluster(voters: 5, Healing);
        cluster.Wipe(4);
        cluster.Wipe(5);
        cluster.Run(seconds: 8);
        AssertVotes(cluster, 4);
        AssertVotes(cluster, 5);
        Assert.All(cluster[1].Events.OfType<MembershipEvent>(), reported => Assert.True(reported.Membership.Voters.Length >= 4));
    }

    [Fact]
    public void A_leader_without_the_setting_finishes_a_replacement_however_long_the_node_is_unreachable()
    {
        var cluster = new AddressedCluster(voters: 3, Healing);
        AddressedCluster.Host empty = BeginReplacement(cluster);
        Assert.Equal(AdminStatus.Done, cluster.SubmitAdminRequest(1, AdminRequest.Transfer(new NodeId(2))).Answer.Status);
        cluster.Run(AddressedCluster.Options.StaleLearnerTimeout.TotalSeconds * 3);
        empty.IsCutOff = false;
        cluster.Run(seconds: 2);
        AssertVotes(cluster, 3);
    }

    [Fact]
    public void A_directory_that_is_lost_during_the_replacement_is_replaced_too()
    {
        var cluster = new AddressedCluster(voters: 3, Healing);
        BeginReplacement(cluster);
        cluster.Wipe(3);
        cluster.Run(seconds: 7);
        AssertVotes(cluster, 3);
    }

    [Fact]
    public void The_new_directory_stays_empty_until_the_change_is_committed()
    {
        var cluster = new AddressedCluster(voters: 3, Healing);
        AddressedCluster.Host empty = cluster.Wipe(3);
        cluster.Run(seconds: 4.8);
        cluster[2].IsCutOff = true;
        cluster.Run(seconds: 1.5);
        Assert.Equal((Third, 0), (cluster[1].Raft.Membership.Replacing, empty.Raft.Log.LastIndex));
        cluster[2].IsCutOff = false;
        cluster.Run(seconds: 10);
        AssertVotes(cluster, 3);
    }

    [Fact]
    public void An_empty_learner_gets_the_data_back_and_no_vote()
    {
        var cluster = new AddressedCluster(voters: 3, Healing);
        cluster.StartLearner(4, MemberAttributes.ReadOnly);
        cluster.Run(seconds: 3);
        AddressedCluster.Host empty = cluster.StartLearner(4, MemberAttributes.ReadOnly);
        cluster.Run(seconds: 8);
        Member member = empty.Raft.Membership.FindOrDefault(empty.Raft.Id);
        Assert.Equal((MembershipRole.Learner, MemberAttributes.ReadOnly, empty.Raft.Identity), (member.Role, member.Attributes, member.Identity));
    }

    /// <summary>Node 3 is cut off as soon as the leader has made it a learner.</summary>
    private static AddressedCluster.Host BeginReplacement(AddressedCluster cluster)
    {
        AddressedCluster.Host empty = cluster.Wipe(3);
        for (int step = 0; step < 1000 && cluster[1].Raft.Membership.IsVoter(Third); step++) cluster.Run(seconds: 0.01);
        empty.IsCutOff = true;
        cluster.Run(seconds: 1);
        Assert.Equal(Third, cluster[2].Raft.Membership.Replacing);
        return empty;
    }

    private static void AssertVotes(AddressedCluster cluster, uint id)
    {
        RaftNode node = cluster[id].Raft;
        Member member = node.MembershipAt(node.CommitIndex).FindOrDefault(node.Id);
        Assert.Equal((MembershipRole.Voter, MemberAttributes.None, node.Identity, true), (member.Role, member.Attributes, member.Identity, node.IsMember));
    }
}
