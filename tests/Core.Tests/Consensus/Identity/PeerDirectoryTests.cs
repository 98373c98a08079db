using DEngine.Core.Identity;
using DEngine.Core.Members;
using DEngine.Core.Replication;
using DEngine.Core.Tests.Members.Scripted;
using DEngine.Protocol.Identity;
using DEngine.Protocol.Messages;
using DEngine.Protocol.Primitives;
using DEngine.Protocol.Wire;
using static DEngine.Core.Tests.Members.Scripted.Roster;

namespace DEngine.Core.Tests.Identity;

/// <summary>Covers how a node treats a peer, depending on the directory that the peer runs on (Z4).</summary>
public sealed class PeerDirectoryTests
{
    private static readonly DirectoryStamp Fork = StampOf(2) with { Incarnation = new Incarnation(2, 99) };

    [Theory]
    [InlineData(true, MessageKind.HeartbeatResponse, false)]
    [InlineData(true, MessageKind.RecoveryNotice, false)]
    [InlineData(true, MessageKind.PreVoteRequest, true)]
    [InlineData(false, MessageKind.VoteResponse, false)]
    [InlineData(false, MessageKind.RecoveryNotice, true)]
    [InlineData(false, MessageKind.Heartbeat, true)]
    internal void Responses_from_another_directory_are_rejected_and_a_leader_also_rejects_its_recovery_notices(bool leads, MessageKind kind, bool isAdmitted)
    {
        var n1 = new ScriptedRaft("1 2 3");
        if (leads) n1.Lead();
        Assert.Equal(isAdmitted, n1.Admits(2, Wiped, kind));
        n1.Pump();
        Assert.Equal(isAdmitted ? 0 : 1, n1.Take<IdentityNotice>().Count);
        Assert.Equal(leads && !isAdmitted ? 1 : 0, n1.EventsOf<MembershipEvent>().Count);
    }

    [Fact]
    public void A_leader_stops_counting_a_member_on_another_directory_reports_it_once_and_notifies_the_member_each_time()
    {
        ScriptedRaft n1 = new ScriptedRaft("1 2 3").Lead();
        n1.RunHeartbeat();
        n1.Stamps[2] = Wiped;
        n1.ReceiveFrom(2);
        n1.ReceiveFrom(2);
        PeerProgress peer = n1.Raft.ProgressOf(N2)!;
        Assert.Equal((true, 0, 2, n1.Raft.Round), (peer.IsReplaced, peer.Match, peer.Next, peer.ReplacedInRound));
        Assert.Equal([new MembershipEvent(MembershipStage.PeerReplaced, n1.Raft.Membership, 0, DirectoryOf(2), N2)], n1.EventsOf<MembershipEvent>());
        var notice = new IdentityNotice(2, DirectoryOf(2), Incarnation.None, new LogPosition(2, 1));
        Assert.Equal([(N2, notice), (N2, notice)], n1.Take<IdentityNotice>());
        Assert.Equal(DirectoryStatus.Replaced, n1.Raft.StandingOf(peer, n1.Now));
    }

    [Fact]
    public void A_member_counts_again_when_its_own_directory_responds_to_a_later_round()
    {
        ScriptedRaft n1 = new ScriptedRaft("1 2 3").Lead();
        n1.RunHeartbeat();
        n1.Admits(2, Wiped, MessageKind.HeartbeatResponse);
        n1.ReceiveFrom(2);
        Assert.False(n1.Raft.ProgressOf(N2)!.Counts);
        n1.RunHeartbeat(2);
        Assert.True(n1.Raft.ProgressOf(N2)!.Counts);
    }

    [Fact]
    public void A_member_without_a_known_directory_gets_the_first_one_that_responds_to_a_current_round()
    {
        ScriptedRaft n1 = new ScriptedRaft("1 2 3 4l?").Elect();
        PeerProgress peer = n1.Raft.ProgressOf(N4)!;
        n1.Acknowledge(4);
        Assert.Equal((NodeIdentity.None, 0, false), (peer.Identity, peer.Match, peer.IsReplaced));
        n1.RunHeartbeat();
        n1.Acknowledge(4);
        Assert.Equal((DirectoryOf(4), 1, false), (peer.Identity, peer.Match, peer.IsReplaced));
        n1.Stamps[4] = Wiped;
        long round = n1.Raft.Round;
        n1.ReceiveFrom(4);
        n1.RunHeartbeat(4);
        Assert.Equal((DirectoryOf(4), 0, 2, true, round), (peer.Identity, peer.Match, peer.Next, peer.IsReplaced, peer.ReplacedInRound));
    }

    [Fact]
    public void A_late_response_from_a_member_does_not_change_its_progress()
    {
        ScriptedRaft n1 = new ScriptedRaft("1 2 3 4l?").Elect();
        n1.RunHeartbeat();
        n1.Acknowledge(4);
        n1.Acknowledge(4);
        n1.Receive(4, new HeartbeatResponse(2, 0, DirectoryOf(4)));
        Assert.Equal((1, -1), (n1.Raft.ProgressOf(N4)!.CountedMatch, n1.Raft.ProgressOf(N4)!.ForkedInRound));
    }

    [Theory]
    [InlineData("leads", true)]
    [InlineData("follows", false)]
    [InlineData("waits", true)]
    public void A_follower_with_a_leader_rejects_a_new_incarnation_of_a_peer_whose_address_does_not_respond(string role, bool isAdmitted)
    {
        var n1 = new ScriptedRaft("1 2 3");
        if (role == "leads") n1.Lead();
        n1.Admits(3, StampOf(3), MessageKind.PreVoteRequest);
        n1.Pass(ScriptedRaft.Options.ElectionTimeoutMin);
        if (role == "follows") n1.Follow(term: 2);
        Assert.Equal(isAdmitted, n1.Raft.Admits(N3, StampOf(3, incarnation: 3), Incarnation.None, MessageKind.PreVoteRequest, n1.Now));
        Assert.Equal(-1, n1.Raft.ProgressOf(N3)!.ForkedInRound);
    }

    [Fact]
    public void A_leader_probes_the_log_of_a_peer_again_for_a_new_incarnation_but_not_on_first_contact()
    {
        ScriptedRaft n1 = new ScriptedRaft("1 2 3 4l").Elect();
        PeerProgress peer = n1.Raft.ProgressOf(N4)!;
        n1.Admits(4, StampOf(4), MessageKind.HeartbeatResponse);
        Assert.Equal(1, peer.Next);
        n1.Acknowledge(4);
        n1.ReceiveFrom(4);
        Assert.Equal(1, peer.Match);
        Assert.True(n1.Admits(4, StampOf(4, incarnation: 3), MessageKind.HeartbeatResponse));
        Assert.Equal((0, 2, ReplicationState.Probe), (peer.Match, peer.Next, peer.State));
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void A_leader_resets_the_progress_of_a_peer_once_for_a_fork_or_an_unaccepted_new_incarnation(bool isFork)
    {
        ScriptedRaft n1 = new ScriptedRaft("1 2 3").Lead();
        PeerProgress peer = n1.Raft.ProgressOf(N2)!;
        DirectoryStamp stamp = isFork ? Fork : StampOf(2, incarnation: 3);
        n1.RunHeartbeat();
        long round = n1.Raft.Round;
        Assert.False(n1.Raft.Admits(N2, stamp, IncarnationOf(2), MessageKind.HeartbeatResponse, n1.Now));
        Assert.Equal((0, 2, round, false), (peer.Match, peer.Next, peer.ForkedInRound, peer.IsReplaced));
        n1.RunHeartbeat();
        Assert.False(n1.Raft.Admits(N2, stamp, IncarnationOf(2), MessageKind.HeartbeatResponse, n1.Now));
        Assert.Equal(round, peer.ForkedInRound);
        Assert.Equal(isFork ? 2 : 0, Notices(n1).Count);
    }

    [Fact]
    public void A_late_frame_from_an_earlier_incarnation_gets_a_notice_of_the_latest_one_and_undoes_nothing()
    {
        ScriptedRaft n1 = new ScriptedRaft("1 2 3").Elect();
        n1.Stamps[2] = StampOf(2, incarnation: 3);
        n1.Acknowledge(2);
        Assert.False(n1.Admits(2, StampOf(2, incarnation: 1), MessageKind.HeartbeatResponse));
        Assert.Equal([(N2, new IdentityNotice(2, DirectoryOf(2), IncarnationOf(3), new LogPosition(2, 1)))], Notices(n1));
        Assert.Equal(1, n1.Raft.ProgressOf(N2)!.Match);
    }

    [Fact]
    public void A_sender_with_an_outdated_incarnation_is_told_the_logged_one_unless_its_own_message_is_an_identity_notice()
    {
        var n1 = new ScriptedRaft("1 2 3");
        Assert.False(n1.Admits(2, StampOf(2, incarnation: 1), MessageKind.IdentityNotice));
        Assert.Empty(Notices(n1));
        Assert.False(n1.Admits(2, StampOf(2, incarnation: 1), MessageKind.PreVoteRequest));
        Assert.Equal([(N2, new IdentityNotice(1, DirectoryOf(2), IncarnationOf(2), LogPosition.Origin))], Notices(n1));
    }

    [Fact]
    public void A_node_of_another_lineage_is_rejected_without_a_notice()
    {
        ScriptedRaft n1 = new ScriptedRaft("1 2 3").Lead();
        Assert.False(n1.Admits(2, Wiped with { History = new HistoryId(0, 8, 8) }, MessageKind.HeartbeatResponse));
        Assert.Empty(Notices(n1));
        Assert.Equal(1, n1.Raft.ProgressOf(N2)!.CountedMatch);
    }

    [Fact]
    public void A_peer_that_keeps_sending_from_a_stale_copy_is_reported_after_an_election_timeout()
    {
        var n1 = new ScriptedRaft("1 2 3");
        PeerProgress peer = n1.Raft.ProgressOf(N2)!;
        TimeSpan since = n1.Now;
        n1.Admits(2, StampOf(2), MessageKind.PreVoteRequest);
        n1.Admits(2, Fork, MessageKind.PreVoteRequest);
        Assert.Empty(n1.EventsOf<MembershipEvent>());
        Assert.Equal((DirectoryStatus.Member, -1), (n1.Raft.StandingOf(peer, since), peer.ForkedInRound));
        n1.Pass(ScriptedRaft.Options.ElectionTimeoutMax);
        n1.Admits(2, Fork, MessageKind.PreVoteRequest);
        Assert.Equal([new MembershipEvent(MembershipStage.PeerOlderImage, n1.Raft.Membership, 0, DirectoryOf(2), N2)], n1.EventsOf<MembershipEvent>());
        Assert.Equal(DirectoryStatus.OlderImage, n1.Raft.StandingOf(peer, since));
    }

    [Theory]
    [InlineData(RecoveryReason.Superseded, DirectoryStatus.OlderImage)]
    [InlineData(RecoveryReason.Damaged, DirectoryStatus.Member)]
    internal void A_peer_is_a_stale_copy_if_it_reports_that_it_is_superseded(RecoveryReason reason, DirectoryStatus standing)
    {
        ScriptedRaft n1 = new ScriptedRaft("1 2 3").Lead();
        n1.ReceiveRecoveryNotice(2, reason);
        Assert.Equal(standing, n1.Raft.StandingOf(n1.Raft.ProgressOf(N2)!, n1.Now));
    }

    [Fact]
    public void A_peer_counts_as_abandoned_only_if_it_reported_that_after_the_given_time()
    {
        ScriptedRaft n1 = new ScriptedRaft("1 2 3").Lead();
        n1.Receive(2, new RecoveryNotice(2, RecoveryStep.Abandoned, 0, default, default, true, false, DirectoryOf(2)));
        Assert.Equal(DirectoryStatus.Abandoned, n1.Raft.StandingOf(n1.Raft.ProgressOf(N2)!, n1.Now - Ms(1)));
        Assert.Equal(DirectoryStatus.Member, n1.Raft.StandingOf(n1.Raft.ProgressOf(N2)!, n1.Now));
    }

    [Theory]
    [InlineData("1 2 3", 102, null)]
    [InlineData("1 2? 3", 102, null)]
    [InlineData("1 2x 3", 102, 999)]
    [InlineData("1 3", 102, 0)]
    [InlineData("1 3", 0, null)]
    [InlineData("new 1 3", 102, null)]
    public void A_directory_is_notified_that_it_is_not_a_member_only_if_the_committed_membership_excludes_it(string members, ulong directory, int? known)
    {
        var n1 = new ScriptedRaft(members, log: [MembershipEntry(1, 1, "1 3 4")]);
        n1.Raft.NotifyIfNotMember(N2, new NodeIdentity(directory));
        (NodeId, IdentityNotice)[] expected = known is { } value ? [(N2, new IdentityNotice(1, new NodeIdentity((ulong)value), default, default))] : [];
        Assert.Equal(expected, Notices(n1));
    }

    private static List<(NodeId To, IdentityNotice Message)> Notices(ScriptedRaft n1)
    {
        n1.Pump();
        return n1.Take<IdentityNotice>();
    }
}
