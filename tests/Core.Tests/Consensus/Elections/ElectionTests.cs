using DEngine.Core.Elections;
using DEngine.Core.Members;
using DEngine.Core.Raft;
using DEngine.Protocol.Identity;
using DEngine.Protocol.Primitives;

namespace DEngine.Core.Tests.Elections;

public sealed class ElectionTests
{
    private static readonly Membership Five = new([.. Enumerable.Range(1, 5).Select(i => new NodeId((uint)i))]);

    private readonly Election _election = new(leaderProtection: At(100));

    /// <summary>Paper §5.2; BUGS E6.</summary>
    [Fact]
    public void A_vote_counts_once_however_often_it_arrives()
    {
        Assert.False(Count(1));
        for (int i = 0; i < 5; i++) Assert.False(Count(2));
        Assert.True(Count(3));
    }

    [Fact]
    public void Votes_of_one_campaign_do_not_count_in_the_next()
    {
        Count(1);
        Count(2);
        _election.Begin(givenUpTerm: null);
        Assert.False(Count(3));
    }

    /// <summary>Thesis §4.2.3.</summary>
    [Fact]
    public void A_leader_is_protected_for_a_limited_time_after_its_last_contact()
    {
        Assert.False(_election.HasRecentLeader(At(0)));
        _election.OnLeaderContact(At(10));
        Assert.True(_election.HasRecentLeader(At(109)));
        Assert.False(_election.HasRecentLeader(At(110)));
    }

    [Fact]
    public void A_node_that_rejects_a_candidate_with_a_shorter_log_is_marked_as_needed_until_a_leader_makes_contact()
    {
        _election.OnShorterCandidate();
        Assert.True(_election.IsNeeded);
        _election.OnLeaderContact(At(1));
        Assert.False(_election.IsNeeded);
    }

    [Fact]
    public void A_loss_that_one_voter_has_accepted_applies_to_the_entire_campaign()
    {
        _election.Begin(givenUpTerm: 3);
        _election.CountVote(new NodeId(1), NodeIdentity.None, Five, givenUpTerm: 5);
        Count(2);
        Assert.Equal(5, _election.GivenUpTerm);
        _election.Begin(givenUpTerm: null);
        Assert.Null(_election.GivenUpTerm);
        _election.CountVote(new NodeId(1), NodeIdentity.None, Five, givenUpTerm: 0);
        Assert.Equal(0, _election.GivenUpTerm);
    }

    [Fact]
    public void A_follower_with_votes_violates_an_invariant()
    {
        Count(1);
        _election.CheckInvariants(Role.Candidate, At(0));
        Assert.Throws<InvariantViolationException>(() => _election.CheckInvariants(Role.Follower, At(0)));
        _election.End();
        _election.CheckInvariants(Role.Follower, At(0));
    }

    [Fact]
    public void A_leader_that_follows_another_leader_violates_an_invariant()
    {
        _election.OnLeaderContact(At(0));
        Assert.Throws<InvariantViolationException>(() => _election.CheckInvariants(Role.Leader, At(0)));
    }

    private static TimeSpan At(int milliseconds) => TimeSpan.FromMilliseconds(milliseconds);

    private bool Count(uint voter) => _election.CountVote(new NodeId(voter), NodeIdentity.None, Five);
}
