using DEngine.Core.Members;
using DEngine.Protocol.Identity;
using DEngine.Protocol.Messages;
using DEngine.Protocol.Primitives;
using static DEngine.Core.Tests.Raft.Decisions.ScriptedRaft;

namespace DEngine.Core.Tests.Raft.Decisions;

/// <summary>
/// A follower's read request can carry an endorsement, which states that the follower still follows this leader in this term. If the two nodes are a
/// majority, the leader needs no heartbeat round to confirm the read (R9). Each leader is in term 3 and has committed entry 4.
/// </summary>
public sealed class EndorsementTests
{
    private static readonly RaftSetup Named = new() { AreDirectoriesKnown = true };

    [Theory]
    [InlineData("1 2", 4L)]
    [InlineData("1 2 3", 4L)]
    [InlineData("1 2 w3", 4L)]
    [InlineData("1 2 3 (4) (5)", 4L)]
    [InlineData("1 (2)", 4L)]
    [InlineData("1 (2) 3 4", null)]
    [InlineData("1 2 3 4", null)]
    [InlineData("1 2 3 4 5", null)]
    public void The_leader_responds_immediately_if_it_and_the_follower_are_a_majority(string members, long? index) =>
        Assert.Equal(index, ResponseTo(Leading(Named with { Members = members }), follower: 2));

    [Theory]
    [InlineData("1 2 3 (4) (5)", MembershipTarget.Voter)]
    [InlineData("1 2 3 4 5", MembershipTarget.Removed)]
    internal void During_a_joint_change_leader_and_follower_must_be_a_majority_of_the_old_voters_and_of_the_new(string members, MembershipTarget target)
    {
        ScriptedRaft leader = Leading(Named with { Members = members });
        Assert.Equal(MembershipStatus.Proposed, leader.Raft.ChangeMembership([new(N4, target), new(new NodeId(5), target)], leader.Now));
        Assert.Null(ResponseTo(leader.Pass(), follower: 2));
    }

    [Fact]
    public void A_new_leader_commits_an_entry_first()
    {
        ScriptedRaft leader = Start(Named).Win().Sync();
        Assert.Null(ResponseTo(leader, follower: 2));
        Assert.Equal(4, ResponseTo(leader.Accepted(3), follower: 2));
    }

    [Theory]
    [InlineData(2, 2000)]
    [InlineData(4, 2000)]
    [InlineData(3, 2001)]
    public void An_endorsement_from_another_term_or_directory_does_not_count(long term, ulong directory) =>
        Assert.False(Leading(Named).Raft.TryEndorsedRead(N2, Request(new Endorsement(term, new NodeIdentity(directory))), out _));

    [Fact]
    public void An_endorsement_from_a_follower_that_the_leader_does_not_count_is_not_enough()
    {
        ScriptedRaft leader = Leading(Named);
        leader.Peer(2).AbandonedAt = leader.Now;
        Assert.Null(ResponseTo(leader, follower: 2));
    }

    [Fact]
    public void An_endorsement_confirms_no_other_read_and_gives_no_lease()
    {
        ScriptedRaft leader = Leading(Named);
        leader.Raft.RequestRead(default, TimeSpan.MaxValue, leader.Now);

        Assert.Equal(4, ResponseTo(leader.Pass(), follower: 2));

        Assert.False(leader.Pass().Raft.TryTakeRead(out _, out _));
        Assert.Equal((null, null), (leader.Raft.LeaseUntil, leader.Raft.TenureUntil(leader.Now)));
    }

    [Fact]
    public void A_follower_endorses_its_leader_with_its_term_and_directory() =>
        Assert.Equal(new Endorsement(2, DirectoryOf(1)), EndorsementOf(Following(Named)));

    [Fact]
    public void A_follower_that_may_have_forgotten_a_vote_endorses_nobody()
    {
        Assert.Null(EndorsementOf(Following(Named with { Recovery = RecoveryReason.Damaged })));
        Assert.Null(EndorsementOf(Following(Named with { Directory = 1001 })));
    }

    private static ScriptedRaft Following(RaftSetup setup) =>
        Start(setup).ReceiveHandshake(2, new DirectoryStamp(DirectoryOf(2), FirstIncarnation, Formed)).ReceiveFromLeader();

    private static Endorsement? EndorsementOf(ScriptedRaft follower) => follower.Raft.NewReadRequest(9, ReadConsistency.Linearizable).Endorsement;

    private static ReadIndexRequest Request(Endorsement word) => new(9, ReadConsistency.Linearizable) { Endorsement = word };

    private static long? ResponseTo(ScriptedRaft leader, uint follower) =>
        leader.Raft.TryEndorsedRead(new NodeId(follower), Request(new Endorsement(3, DirectoryOf(follower))), out long index) ? index : null;
}
