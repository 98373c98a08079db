using DEngine.Core.Identity;
using DEngine.Core.Log;
using DEngine.Core.Raft;
using DEngine.Core.Tests.Members.Scripted;
using DEngine.Protocol.Identity;
using DEngine.Protocol.Messages;
using DEngine.Protocol.Primitives;
using static DEngine.Core.Tests.Members.Scripted.Roster;

namespace DEngine.Core.Tests.Identity;

/// <summary>A node that has lost its directory must not serve a new, empty cluster while the one that it belonged to still exists (Z6).</summary>
public sealed class EmptiedFounderTests
{
    private static readonly DirectoryStamp OfFormerCluster = StampOf(2) with { History = new HistoryId(0, 9, 9) };

    [Theory]
    [InlineData("1", "1", true)]
    [InlineData("1 2l? 3l?", "1 2l 3l", true)]
    [InlineData("1 2l", "1", false)]
    [InlineData("1 3 4", "1", false)]
    public void A_sole_voter_stops_leading_when_a_node_that_it_has_never_known_reports_another_cluster(string members, string listed, bool stops)
    {
        ScriptedRaft n1 = new ScriptedRaft(members, listed).Elect();
        n1.Raft.OnGreeting(N2, OfFormerCluster, n1.Now);
        n1.Pump();
        Assert.Equal((stops ? DirectoryStatus.OtherCluster : DirectoryStatus.Member, !stops), (n1.Raft.Standing, n1.Raft.IsLeader));

        n1.Raft.OnGreeting(N2, Wiped, n1.Now);
        Assert.Equal(DirectoryStatus.Member, n1.Raft.Standing);
    }

    [Fact]
    public void A_node_that_an_operator_tries_to_add_does_not_stop_the_founder()
    {
        ScriptedRaft n1 = new ScriptedRaft("1", "1").Elect();
        n1.Raft.OnInvited(N2);
        n1.Raft.OnGreeting(N2, OfFormerCluster, n1.Now);
        n1.Pump();
        Assert.True(n1.Raft.IsLeader);
    }

    [Fact]
    public void A_recovered_node_forms_and_leads_its_cluster_despite_handshakes_from_former_members()
    {
        RaftNode node = Start("new 1", bootstrap: false, history: new HistoryId(5, 0, 0));
        node.OnGreeting(N2, OfFormerCluster, TimeSpan.Zero);
        TimeSpan now = Run(node);
        foreach (NodeId stray in (NodeId[])[N2, N3]) node.OnGreeting(stray, OfFormerCluster, now);
        node.FinishPass(now);
        Assert.Equal((true, DirectoryStatus.Member), (node.IsLeader, node.Standing));
    }

    [Theory]
    [InlineData(true, false, true)]
    [InlineData(true, true, false)]
    [InlineData(false, false, false)]
    public void An_empty_sole_voter_forms_a_cluster_unless_bootstrap_is_off_or_a_member_has_sent_a_handshake(bool bootstrap, bool hasHandshake, bool forms)
    {
        RaftNode node = Start("new 1", bootstrap);
        if (hasHandshake) node.OnGreeting(N2, OfFormerCluster, TimeSpan.Zero);
        Run(node);
        Assert.Equal(forms ? 1 : 0, node.Term);
        Assert.Equal(forms ? [] : [new WaitingForMembers(hasHandshake ? N2 : NodeId.None)], node.Effects.Events.OfType<WaitingForMembers>());
    }

    [Theory]
    [InlineData("new 1 2 3", true, 0, true)]
    [InlineData("new 1 2 3", false, 0, false)]
    [InlineData("new 1w 2 3", false, 0, false)]
    [InlineData("new 1w 2 3", false, 5, true)]
    public void With_bootstrap_off_an_empty_node_grants_no_vote_unless_it_is_a_witness_and_the_candidate_was_restored(
        string members, bool bootstrap, ulong backup, bool votes)
    {
        RaftNode node = Start(members, bootstrap);
        node.OnGreeting(N2, StampOf(2) with { History = new HistoryId(backup, 0, 0) }, TimeSpan.Zero);
        node.OnVoteRequest(N2, new VoteRequest(1, default, false, DirectoryOf(2), NodeIdentity.None), TimeSpan.Zero);
        Assert.Equal(votes ? N2 : NodeId.None, node.HardState.VotedFor);
    }

    private static RaftNode Start(string members, bool bootstrap, HistoryId history = default) => new(
        N1, Parse(members), new RaftOptions { Bootstrap = bootstrap }, default, new RaftLog(), new DeterministicRandom(1), TimeSpan.Zero,
        directory: Wiped with { History = history });

    private static TimeSpan Run(RaftNode node)
    {
        TimeSpan now = TimeSpan.Zero;
        for (int i = 0; i < 100; i++)
        {
            node.Tick(now += Ms(100));
            if (node.Effects.Persist.IsEmpty) continue;
            node.SealPersist();
            node.Effects.Persist = new();
            node.OnPersisted(node.LastTicket, now);
        }

        return now;
    }
}
