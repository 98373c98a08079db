using DEngine.Core.Members;
using DEngine.Core.Tests.AdminRequests;
using DEngine.Protocol.Members;
using DEngine.Protocol.Primitives;

namespace DEngine.Core.Tests.Members;

/// <summary>The log and the leader's cluster file determine the role of a replaced node (Z10).</summary>
public sealed class ReplacementByFileTests
{
    private static readonly NodeId N3 = new(3);
    private static readonly NodeId N4 = new(4);

    [Fact]
    public void A_wiped_voter_becomes_a_voter_at_its_address_again()
    {
        var cluster = new AddressedCluster(3);
        AddressedCluster.Host wiped = cluster.Wipe(3);
        Assert.Equal(ReplacementStage.Done, Replace(cluster, N3).Stage);
        Member member = Assert.NotNull(cluster[1].Raft.Membership.Find(N3));
        Assert.Equal((MembershipRole.Voter, "n3:1", wiped.Raft.Identity), (member.Role, member.Address, member.Identity));
    }

    [Fact]
    public void A_wiped_read_only_learner_stays_one()
    {
        var cluster = new AddressedCluster(3);
        cluster.StartLearner(4, MemberAttributes.ReadOnly);
        cluster.Run(seconds: 5);
        AddressedCluster.Host wiped = cluster.StartLearner(4, MemberAttributes.ReadOnly);
        Assert.Equal(ReplacementStage.Done, Replace(cluster, N4).Stage);
        Member member = Assert.NotNull(cluster[1].Raft.Membership.Find(N4));
        Assert.Equal((MembershipRole.Learner, MemberAttributes.ReadOnly, wiped.Raft.Identity), (member.Role, member.Attributes, member.Identity));
    }

    [Fact]
    public void A_learner_that_only_the_file_lists_is_added_at_the_files_address_before_it_responds()
    {
        var cluster = new AddressedCluster(3, AddressedCluster.MemberWithAddress(4, MembershipRole.Learner));
        ReplacementStep step = cluster[1].Node.Advance(Replacement.Of(N4, cluster[1].Raft), cluster.Now);
        Assert.Equal(MembershipTarget.Learner, step.Change);
        Assert.Equal("n4:1", cluster[1].Raft.Membership.Find(N4)?.Address);
    }

    [Fact]
    public void A_voter_that_only_the_file_lists_was_never_a_member_and_any_other_id_is_unknown()
    {
        var cluster = new AddressedCluster(3, AddressedCluster.MemberWithAddress(4, MembershipRole.Voter));
        Assert.Equal(ReplacementReason.NeverMember, Replace(cluster, N4).Reason);
        Assert.Equal(ReplacementReason.Unknown, Replace(cluster, new NodeId(5)).Reason);
    }

    [Fact]
    public void A_node_that_an_operator_has_removed_does_not_come_back_by_a_replacement()
    {
        var cluster = new AddressedCluster(3);
        Assert.Equal(AdminStatus.Done, cluster.SubmitAdminRequest(at: 1, AdminRequest.Change([], [N3])).Answer.Status);
        Assert.Equal(ReplacementReason.WasRemoved, Replace(cluster, N3).Reason);
    }

    private static ReplacementStep Replace(AddressedCluster cluster, NodeId node)
    {
        var replacement = Replacement.Of(node, cluster[1].Raft);
        for (int i = 0; i < 100; i++)
        {
            ReplacementStep step = cluster[1].Node.Advance(replacement, cluster.Now);
            if (step.Stage != ReplacementStage.Waits) return step;
            cluster.Run(seconds: 0.1);
        }

        throw new InvalidOperationException("no end");
    }
}
