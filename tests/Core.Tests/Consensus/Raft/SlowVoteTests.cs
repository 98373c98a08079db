using DEngine.Core.Tests.Members.Scripted;
using DEngine.Protocol.Messages;
using static DEngine.Core.Tests.Members.Scripted.Roster;

namespace DEngine.Core.Tests.Raft;

/// <summary>An election may wait for disks for longer than its timeout.</summary>
public sealed class SlowVoteTests
{
    private readonly ScriptedRaft _n1 = new("1 2 3");

    [Fact]
    public void A_candidate_begins_no_further_campaign_while_its_own_vote_waits_for_the_disk()
    {
        _n1.DiskHangs = true;
        Campaign();
        Assert.False(_n1.Campaigns());
        _n1.DiskHangs = false;
        _n1.Pump();
        Assert.True(_n1.Campaigns());
    }

    [Fact]
    public void A_vote_that_comes_after_the_timeout_still_elects()
    {
        long term = Campaign();
        Assert.True(_n1.Campaigns());
        _n1.Receive(2, new VoteResponse(term, true, DirectoryOf(1), DirectoryOf(2)));
        Assert.Equal((true, term), (_n1.Raft.IsLeader, _n1.Raft.Term));
    }

    [Fact]
    public void A_late_vote_and_a_pre_vote_do_not_add_up()
    {
        ScriptedRaft node = new("1 2 3 4 5");
        node.Campaigns();
        foreach (uint id in (uint[])[2, 3]) node.Receive(id, new PreVoteResponse(2, true, DirectoryOf(1)));
        node.Campaigns();
        node.Receive(2, new PreVoteResponse(3, true, DirectoryOf(1)));
        node.Receive(3, new VoteResponse(2, true, DirectoryOf(1), DirectoryOf(3)));
        Assert.Equal((false, 2), (node.Raft.IsLeader, node.Raft.Term));
    }

    [Fact]
    public void A_late_vote_does_not_elect_a_node_that_has_followed_a_leader_since()
    {
        long term = Campaign();
        _n1.Follow(term);
        Assert.True(_n1.Campaigns());
        _n1.Receive(3, new VoteResponse(term, true, DirectoryOf(1), DirectoryOf(3)));
        Assert.False(_n1.Raft.IsLeader);
    }

    [Fact]
    public void A_voter_grants_no_pre_vote_for_a_later_term_until_its_vote_is_durable()
    {
        _n1.DiskHangs = true;
        _n1.Receive(2, new VoteRequest(2, _n1.Raft.Log.Last, false, DirectoryOf(2), DirectoryOf(1)));
        Assert.False(GrantsPreVote(term: 3));
        _n1.DiskHangs = false;
        _n1.Pump();
        Assert.True(GrantsPreVote(term: 3));
    }

    private long Campaign()
    {
        Assert.True(_n1.Campaigns());
        _n1.Receive(2, new PreVoteResponse(_n1.Raft.Term + 1, true, DirectoryOf(1)));
        return _n1.Raft.Term;
    }

    private bool GrantsPreVote(long term)
    {
        _n1.Receive(2, new PreVoteRequest(term, _n1.Raft.Log.Last, DirectoryOf(2), DirectoryOf(1)));
        return Assert.Single(_n1.Take<PreVoteResponse>()).Message.Granted;
    }
}
