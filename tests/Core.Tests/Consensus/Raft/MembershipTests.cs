using DEngine.Core.Log;
using DEngine.Core.Members;
using DEngine.Core.Raft;
using DEngine.Protocol.Log;
using DEngine.Protocol.Messages;
using DEngine.Protocol.Primitives;

namespace DEngine.Core.Tests.Raft;

/// <summary>Paper §6, thesis §4.</summary>
public sealed class MembershipTests
{
    private static readonly NodeId N1 = new(1);
    private static readonly NodeId N2 = new(2);

    /// <summary>
    /// Thesis §4.2.2; seed 4646. n2 became a voter, led, gave up its vote and restarted. n1 has a shorter log, so no node votes for it, and n2
    /// does not know whether any of those changes are committed.
    /// </summary>
    [Fact]
    public void A_node_that_was_a_voter_between_two_possibly_uncommitted_changes_campaigns()
    {
        var asLearner = new Membership([new Core.Members.Member(N1, MembershipRole.Voter), new Core.Members.Member(N2, MembershipRole.Learner)]);
        RaftNode node = Restarted(asLearner, new Membership(N1, N2), asLearner);
        node.Tick(node.NextDeadline);
        Assert.Equal(Role.PreCandidate, node.Role);
    }

    [Fact]
    public void A_node_that_never_was_a_voter_does_not_campaign()
    {
        var asLearner = new Membership([new Core.Members.Member(N1, MembershipRole.Voter), new Core.Members.Member(N2, MembershipRole.Learner)]);
        RaftNode node = Restarted(asLearner, asLearner);
        node.Tick(node.NextDeadline);
        Assert.Equal(Role.Follower, node.Role);
    }

    /// <summary>
    /// n1 has made n2 a voter and needs its vote, but has a shorter log than n2, which does not know of its promotion. A candidate whose log ends
    /// before n2's configuration is merely out of date.
    /// </summary>
    [Theory]
    [InlineData(1, Role.Follower)]
    [InlineData(2, Role.PreCandidate)]
    [InlineData(3, Role.Follower)]
    internal void A_learner_campaigns_when_it_must_deny_its_vote_to_a_candidate_with_a_shorter_log(long lastOfCandidate, Role expected)
    {
        var asLearner = new Membership([new Core.Members.Member(N1, MembershipRole.Voter), new Core.Members.Member(N2, MembershipRole.Learner)]);
        RaftNode node = Restarted(asLearner, asLearner, asLearner);
        TimeSpan now = node.NextDeadline - TimeSpan.FromTicks(1);
        node.OnPreVoteRequest(N1, new PreVoteRequest(2, new LogPosition(1, lastOfCandidate)), now);
        node.Tick(node.NextDeadline);
        Assert.Equal(expected, node.Role);
    }

    /// <summary>Seed 2064: the target may no longer be a voter by the time it has caught up.</summary>
    [Fact]
    public void Leadership_is_not_transferred_to_a_node_that_is_losing_its_vote()
    {
        var cluster = new Cluster(4);
        RaftNode leader = cluster.Elect(1).Raft;
        MembershipChange[] changes = [new(N2, MembershipTarget.Learner), new(new NodeId(3), MembershipTarget.Removed)];
        Assert.Equal(MembershipStatus.Proposed, leader.ChangeMembership(changes, cluster.Now));
        Assert.True(leader.Membership.IsJoint);
        Assert.False(leader.TransferLeadership(N2, cluster.Now));
        Assert.False(leader.TransferLeadership(new NodeId(3), cluster.Now));
        Assert.True(leader.TransferLeadership(NodeId.None, cluster.Now));
        Assert.Equal(new NodeId(4), leader.TransferTarget);
    }

    /// <summary>Creates n2 with the initial membership <paramref name="initial"/>, and a log of the other memberships and one more entry.</summary>
    private static RaftNode Restarted(Membership initial, params ReadOnlySpan<Membership> logged)
    {
        var log = new RaftLog();
        foreach (Membership membership in logged)
            log.Append(new Entry(new LogPosition(1, log.LastIndex + 1), EntryKind.Membership, MembershipFormat.Write(membership)));
        log.Append(new Entry(new LogPosition(1, log.LastIndex + 1), EntryKind.Noop, ReadOnlyMemory<byte>.Empty));
        return new RaftNode(
            N2, initial, new RaftOptions(), new HardState(1, NodeId.None), log, DeterministicRandom.For(1, 1), TimeSpan.FromSeconds(100));
    }
}
