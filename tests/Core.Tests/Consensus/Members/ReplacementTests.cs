using DEngine.Core.Identity;
using DEngine.Core.Members;
using DEngine.Core.Tests.Raft;
using DEngine.Protocol.Messages;
using DEngine.Protocol.Primitives;

namespace DEngine.Core.Tests.Members;

/// <summary>A node comes back on another directory, and an operator lets it take its place again (Z4).</summary>
public sealed class ReplacementTests
{
    private static readonly NodeId N3 = new(3);

    [Fact]
    public void A_learner_that_is_never_to_vote_stays_one()
    {
        var cluster = new Cluster(4, isForming: true, learners: 1);
        cluster.Elect(1);
        ReplacementStep end = Drive(cluster, 1, new Replacement(new NodeId(4), isListed: true, becomesVoter: false));
        Assert.Equal(ReplacementStage.Done, end.Stage);
        Assert.Equal("n1 n2 n3 (n4)", cluster[1].Raft.Membership.ToString());
    }

    [Fact]
    public void A_wiped_voter_leaves_joins_catches_up_and_votes()
    {
        Cluster cluster = Formed();
        cluster[3].Wipe();
        List<MembershipTarget> changes = [];
        ReplacementStep end = Drive(cluster, 1, new Replacement(N3, isListed: true), changes);
        Assert.Equal(ReplacementStage.Done, end.Stage);
        Assert.Equal([MembershipTarget.Removed, MembershipTarget.Learner, MembershipTarget.Voter], changes);
        Assert.Equal(cluster[3].Identity, cluster[1].Raft.Membership.IdentityOf(N3));
        cluster.Cut(1);
        cluster.Elect(3);
    }

    [Fact]
    public void A_replacement_is_not_done_until_the_nodes_own_disk_holds_its_promotion()
    {
        Cluster cluster = Formed();
        cluster[3].Wipe();
        var replacement = new Replacement(N3, isListed: true);
        while (Step(cluster, 1, replacement) is var step && step.Change != MembershipTarget.Voter) RunHeartbeatRound(cluster, 1);
        cluster[3].DiskIsSlow = true;
        for (int i = 0; i < 5; i++)
        {
            RunHeartbeatRound(cluster, 1);
            Assert.Equal(new ReplacementStep(ReplacementStage.Waits, ReplacementReason.NotCaughtUp), Step(cluster, 1, replacement));
        }

        cluster[3].DiskIsSlow = false;
        cluster[3].CompleteAllTickets();
        Assert.Equal(ReplacementStage.Done, Drive(cluster, 1, replacement).Stage);
    }

    [Fact]
    public void The_next_leader_continues_a_replacement_from_the_state_in_the_log()
    {
        foreach (MembershipTarget last in Enum.GetValues<MembershipTarget>())
        {
            Cluster cluster = Formed();
            cluster[3].Wipe();
            var replacement = new Replacement(N3, isListed: true);
            while (Step(cluster, 1, replacement) is var step && step.Change != last) RunHeartbeatRound(cluster, 1);
            RunHeartbeatRound(cluster, 1);
            cluster.Campaign(2);
            Assert.True(cluster[1].Raft.TransferLeadership(new NodeId(2), cluster.Now));
            cluster[1].Pump();
            cluster.Run();
            Assert.True(cluster[2].Raft.IsLeader);
            Assert.Equal(new ReplacementStep(ReplacementStage.Refused, ReplacementReason.NotLeader), Step(cluster, 1, replacement));
            List<MembershipTarget> changes = [];
            Assert.Equal(ReplacementStage.Done, Drive(cluster, 2, new Replacement(N3, isListed: true), changes).Stage);
            Assert.Equal(last switch { MembershipTarget.Removed => 2, MembershipTarget.Learner => 1, _ => 0 }, changes.Count);
            Assert.True(cluster[2].Raft.Membership.IsVoter(N3));
        }
    }

    [Fact]
    public void Replacing_a_node_that_needs_no_replacement_is_rejected_as_soon_as_it_responds()
    {
        Cluster cluster = Formed();
        var replacement = new Replacement(N3, isListed: true);
        Assert.Equal(new ReplacementStep(ReplacementStage.Waits, ReplacementReason.NotHeard), Step(cluster, 1, replacement));
        cluster.Cut(3);
        RunHeartbeatRound(cluster, 1);
        Assert.Equal(new ReplacementStep(ReplacementStage.Waits, ReplacementReason.NotHeard), Step(cluster, 1, replacement));
        cluster.Heal();
        RunHeartbeatRound(cluster, 1);
        Assert.Equal(new ReplacementStep(ReplacementStage.Refused, ReplacementReason.NotReplaced), Step(cluster, 1, replacement));
        Assert.False(replacement.HasBegun);
    }

    [Fact]
    public void Replacing_the_leader_or_an_unknown_id_and_a_request_to_a_follower_are_rejected()
    {
        Cluster cluster = Formed();
        Assert.Equal(ReplacementReason.IsLeader, Step(cluster, 1, new Replacement(new NodeId(1), isListed: true)).Reason);
        Assert.Equal(ReplacementReason.Unknown, Step(cluster, 1, new Replacement(new NodeId(9), isListed: false)).Reason);
        Assert.Equal(ReplacementReason.NotLeader, Step(cluster, 2, new Replacement(N3, isListed: true)).Reason);
    }

    /// <summary>Adding a fourth voter permanently reduced the fault tolerance of a cluster of three.</summary>
    [Fact]
    public void A_node_that_never_was_a_member_does_not_become_a_voter()
    {
        Cluster cluster = Formed();
        var added = new Replacement(new NodeId(4), isListed: true);
        Assert.Equal(new ReplacementStep(ReplacementStage.Refused, ReplacementReason.NeverMember), Step(cluster, 1, added));

        // The snapshot removes the first entries, and with them the record of earlier members.
        RunHeartbeatRound(cluster, 1);
        cluster[1].SaveSnapshot();
        RunHeartbeatRound(cluster, 1);
        Assert.Equal(ReplacementReason.NeverMember, Step(cluster, 1, added).Reason);
        Assert.False(added.HasBegun);
    }

    [Theory]
    [InlineData(2u)]
    [InlineData(3u)]
    public void A_replacement_continues_after_a_snapshot_has_replaced_the_entry_that_removed_the_member(uint voters)
    {
        var cluster = new Cluster((int)voters, isForming: true);
        cluster.Elect(1);
        var last = new NodeId(voters);
        cluster[voters].Wipe();
        var replacement = new Replacement(last, isListed: true);
        while (Step(cluster, 1, replacement).Change != MembershipTarget.Removed) RunHeartbeatRound(cluster, 1);
        for (int i = 0; i < 3; i++) RunHeartbeatRound(cluster, 1);
        cluster[1].SaveSnapshot();
        cluster[1].Propose(1);
        RunHeartbeatRound(cluster, 1);
        Assert.False(cluster[1].Raft.Membership.IsMember(last));
        Assert.Equal(ReplacementStage.Done, Drive(cluster, 1, new Replacement(last, isListed: true)).Stage);
    }

    [Fact]
    public void A_node_that_was_wiped_again_is_not_mistaken_for_its_previous_replacement()
    {
        Cluster cluster = Formed();
        cluster[3].Wipe();
        Assert.Equal(ReplacementStage.Done, Drive(cluster, 1, new Replacement(N3, isListed: true)).Stage);
        cluster[3].Wipe();
        List<MembershipTarget> changes = [];
        Assert.Equal(ReplacementStage.Done, Drive(cluster, 1, new Replacement(N3, isListed: true), changes).Stage);
        Assert.Equal(3, changes.Count);
        Assert.Equal(cluster[3].Identity, cluster[1].Raft.Membership.IdentityOf(N3));
    }

    [Fact]
    public void The_old_member_stays_when_nothing_could_be_committed_without_it()
    {
        Cluster cluster = Formed();
        cluster[3].Wipe();
        RunHeartbeatRound(cluster, 1);
        cluster.Cut(2);
        cluster.Pass(cluster.Options.ElectionTimeoutMax);
        var replacement = new Replacement(N3, isListed: true);
        Assert.Equal(new ReplacementStep(ReplacementStage.Refused, ReplacementReason.WouldStop), Step(cluster, 1, replacement));
        Assert.True(cluster[1].Raft.Membership.IsVoter(N3));
        Assert.False(replacement.HasBegun);
    }

    [Fact]
    public void A_stale_copy_of_the_members_directory_is_rejected_until_it_has_been_emptied()
    {
        Cluster cluster = Formed();
        cluster[3].CopyDirectory();
        cluster[3].Restart();
        cluster[3].Pump();
        for (int i = 0; i < 3; i++) RunHeartbeatRound(cluster, 1);
        cluster[3].Rollback();
        cluster.Deliver(3, 1, new StaleTerm(0));
        ReplacementStep end = Drive(cluster, 1, new Replacement(N3, isListed: true));
        Assert.Equal((ReplacementReason.WrongDirectory, DirectoryStatus.OlderImage), (end.Reason, end.Standing));
        Assert.True(cluster[1].Raft.Membership.IsVoter(N3));

        cluster[3].Wipe();
        Assert.Equal(ReplacementStage.Done, Drive(cluster, 1, new Replacement(N3, isListed: true)).Stage);
        Assert.Equal(DirectoryStatus.Member, cluster[3].Raft.Standing);
    }

    /// <summary>Advances the replacement until it is done or rejected.</summary>
    private static ReplacementStep Drive(Cluster cluster, uint leader, Replacement replacement, List<MembershipTarget>? changes = null)
    {
        for (int i = 0; i < 50; i++)
        {
            ReplacementStep step = Step(cluster, leader, replacement);
            if (step.Change is { } change) changes?.Add(change);
            if (step.Stage != ReplacementStage.Waits) return step;
            RunHeartbeatRound(cluster, leader);
        }

        throw new InvalidOperationException("no end");
    }

    private static ReplacementStep Step(Cluster cluster, uint asked, Replacement replacement)
    {
        ReplacementStep step = replacement.Advance(cluster[asked].Raft, cluster.Now);
        cluster[asked].Pump();
        return step;
    }

    private static void RunHeartbeatRound(Cluster cluster, uint leader)
    {
        cluster.Run();
        cluster.RunHeartbeat(leader);
        cluster.Run();
    }

    private static Cluster Formed()
    {
        var cluster = new Cluster(3, isForming: true);
        cluster.Elect(1);
        return cluster;
    }
}
