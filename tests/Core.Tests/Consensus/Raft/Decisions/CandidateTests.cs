using DEngine.Core.Log;
using DEngine.Core.Members;
using DEngine.Core.Output;
using DEngine.Core.Raft;
using DEngine.Protocol.Identity;
using DEngine.Protocol.Log;
using DEngine.Protocol.Messages;
using DEngine.Protocol.Primitives;
using static DEngine.Core.Tests.Raft.Decisions.ScriptedRaft;

namespace DEngine.Core.Tests.Raft.Decisions;

/// <summary>Covers the steps from an election timeout to leadership (paper §5.2, thesis §9.6).</summary>
public sealed class CandidateTests
{
    [Fact]
    public void A_pre_candidate_forgets_its_leader_and_asks_the_voters()
    {
        ScriptedRaft node = Start(new() { Members = "1 2 3 (4)" }).ReceiveFromLeader().TimeOut();
        Assert.Equal([new RoleChange(Role.Follower, Role.PreCandidate, 2, NodeId.None)], node.Events);
        Assert.Equal(NodeId.None, node.Raft.Leader);
        Assert.Equal([2u, 3u], node.Sent.Select(letter => letter.To));
        Assert.Equal([new PreVoteRequest(3, At(2, 3))], node.SentTo<object>(2));
        Assert.True(node.Written.IsEmpty);
    }

    [Fact]
    public void A_candidate_forgets_its_leader_restarts_its_timer_and_asks_the_voters_when_its_vote_is_durable()
    {
        ScriptedRaft node = Start(new() { Members = "1 2 3 (4)" }).ReceiveFromLeader().Wait(5000).From(2, new TimeoutNow(2));
        Assert.Equal([new RoleChange(Role.Follower, Role.Candidate, 3, NodeId.None)], node.Events);
        Assert.Equal(NodeId.None, node.Raft.Leader);
        Assert.InRange(node.Raft.NextDeadline - node.Now, Ms(1000), Ms(2000));
        Assert.Equal(new HardState(3, N1), node.Written.HardState);
        Assert.Equal([2u, 3u], node.Promised.Select(letter => letter.To));
        Assert.Equal([new VoteRequest(3, At(2, 3), LeadershipTransfer: true)], node.PromisedTo<object>(2));
        Assert.Empty(node.Sent);
    }

    [Theory]
    [InlineData(3, true, 0, Role.Candidate, 3)]
    [InlineData(3, true, 9, Role.PreCandidate, 2)]
    [InlineData(2, true, 0, Role.PreCandidate, 2)]
    [InlineData(4, true, 0, Role.PreCandidate, 2)]
    [InlineData(2, false, 0, Role.PreCandidate, 2)]
    [InlineData(3, false, 0, Role.Follower, 3)]
    internal void A_pre_vote_counts_if_it_is_granted_to_this_directory_for_the_next_term(long term, bool isGranted, ulong candidate, Role role, long termAfter)
    {
        RaftNode raft = Start().TimeOut().From(2, new PreVoteResponse(term, isGranted, new NodeIdentity(candidate))).Raft;
        Assert.Equal((role, termAfter), (raft.Role, raft.Term));
    }

    [Theory]
    [InlineData(3, true, 0, Role.Leader, 3)]
    [InlineData(3, true, 9, Role.Candidate, 3)]
    [InlineData(2, true, 0, Role.Candidate, 3)]
    [InlineData(3, false, 0, Role.Candidate, 3)]
    [InlineData(4, false, 0, Role.Follower, 4)]
    internal void A_vote_counts_if_it_is_granted_to_this_directory_in_this_term(long term, bool isGranted, ulong candidate, Role role, long termAfter)
    {
        RaftNode raft = Start().BecomeCandidate().Sync().From(2, new VoteResponse(term, isGranted, new NodeIdentity(candidate))).Raft;
        Assert.Equal((role, termAfter), (raft.Role, raft.Term));
    }

    [Fact]
    public void A_follower_counts_no_votes()
    {
        ScriptedRaft node = Start().From(2, new PreVoteResponse(3, true)).From(3, new PreVoteResponse(3, true));
        node.From(2, new VoteResponse(2, true)).From(3, new VoteResponse(2, true));
        Assert.Equal((Role.Follower, 2), (node.Raft.Role, node.Raft.Term));
    }

    [Fact]
    public void A_pre_vote_counts_neither_in_the_next_attempt_nor_as_a_vote()
    {
        ScriptedRaft node = Start(new() { Members = "1 2 3 4 5" }).TimeOut().From(2, new PreVoteResponse(3, true));
        Assert.Equal(Role.PreCandidate, node.TimeOut().From(3, new PreVoteResponse(3, true)).Raft.Role);
        Assert.Equal(Role.Candidate, node.From(4, new PreVoteResponse(3, true)).Sync().Raft.Role);
    }

    [Fact]
    public void A_candidates_own_vote_counts_when_its_write_completes_and_not_when_an_earlier_one_does()
    {
        ScriptedRaft node = Start().Append(2, At(2, 3), 0, Entries(4, 2)).From(2, new TimeoutNow(2)).From(3, new VoteResponse(3, true));
        node.Raft.OnPersisted(1, node.Now);
        Assert.Equal(Role.Candidate, node.Raft.Role);
        Assert.Equal([new RoleChange(Role.Candidate, Role.Leader, 3, N1)], node.Sync().Events);
        Assert.Equal(node.Now + Ms(100), node.Raft.NextDeadline);
    }

    [Theory]
    [InlineData(3, Role.Leader)]
    [InlineData(4, Role.Follower)]
    internal void Only_a_later_term_deposes_a_leader(long term, Role role) => Assert.Equal(role, Leading().From(2, new StaleTerm(term)).Raft.Role);

    [Theory]
    [InlineData(true, true, EntryKind.Membership)]
    [InlineData(true, false, EntryKind.Noop)]
    [InlineData(false, true, EntryKind.Noop)]
    public void A_voter_that_has_accepted_a_loss_makes_the_leader_branch_the_lineage_if_there_is_one(bool hasHistory, bool isLost, EntryKind first)
    {
        ScriptedRaft node = Start(new() { AreDirectoriesKnown = hasHistory }).BecomeCandidate().Sync();
        node.From(2, new VoteResponse(3, true, node.Raft.Identity, node.Raft.Membership.IdentityOf(N2), isLost ? 2 : null));
        Assert.Equal(first, node.Raft.Log[4].Kind);
    }

    [Fact]
    public void A_lease_that_was_forfeited_is_not_forfeited_in_the_next_term()
    {
        ScriptedRaft node = Leading();
        Assert.True(node.Raft.TransferLeadership(N2, node.Now));
        Assert.True(node.Pass().Raft.HasForfeitedLease);
        Assert.False(node.From(2, new StaleTerm(4)).Sync().Win().Raft.HasForfeitedLease);
    }

    [Fact]
    public void A_cluster_that_takes_long_to_form_is_reported_once()
    {
        ScriptedRaft node = Start(RaftSetup.Forming);
        Assert.Empty(node.Wait(9900).Tick().Standings);
        Assert.Equal([MembershipStage.Forming], node.Wait(100).Tick().Standings);
        Assert.IsType<RoleChange>(node.Events[^1]);
        Assert.Empty(node.TimeOut().Standings);
    }

    [Fact]
    public void A_peer_is_silent_when_it_has_owed_a_pre_candidate_a_response_for_half_a_timeout()
    {
        ScriptedRaft node = Start(new() { AreDirectoriesKnown = true }).TimeOut()
            .ReceiveHandshake(3, new DirectoryStamp(DirectoryOf(3), FirstIncarnation, Formed)).Wait(500);
        Assert.False(node.Raft.IsSilent(N2, node.Now));
        Assert.True(node.Raft.IsSilent(N2, node.Now + OneTick));
        Assert.False(node.Raft.IsSilent(N3, node.Now + OneTick));
        Assert.True(node.TimeOut().Raft.IsSilent(N2, node.Now));
        Assert.False(node.From(3, new Heartbeat(2, 0, 1)).Raft.IsSilent(N2, node.Now));

        // A response that the peer owes from an earlier campaign does not make it silent immediately.
        node.TimeOut().Wait(500);
        Assert.False(node.Raft.IsSilent(N2, node.Now));
        Assert.True(node.Raft.IsSilent(N2, node.Now + OneTick));
    }

    [Theory]
    [InlineData(true, 2001, false, true)]
    [InlineData(true, 2000, false, false)]
    [InlineData(true, 2001, true, false)]
    [InlineData(true, 0, false, false)]
    [InlineData(false, 2001, false, false)]
    public void A_pre_candidate_considers_a_peer_wiped_if_it_runs_on_an_empty_directory_instead_of_the_known_one(
        bool isKnown, ulong directory, bool hasHistory, bool isWiped)
    {
        ScriptedRaft node = Start(new() { AreDirectoriesKnown = isKnown, Directory = 1000 });
        node.ReceiveHandshake(2, new DirectoryStamp(new NodeIdentity(directory), FirstIncarnation, hasHistory ? Formed : default));
        Assert.False(node.Raft.IsWiped(N2));
        Assert.Equal(isWiped, node.TimeOut().Raft.IsWiped(N2));
    }
}
