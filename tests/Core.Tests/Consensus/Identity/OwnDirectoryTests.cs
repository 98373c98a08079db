using DEngine.Core.Identity;
using DEngine.Core.Members;
using DEngine.Core.Raft;
using DEngine.Core.Tests.Members.Scripted;
using DEngine.Protocol.Identity;
using DEngine.Protocol.Messages;
using DEngine.Protocol.Primitives;
using static DEngine.Core.Tests.Members.Scripted.Roster;

namespace DEngine.Core.Tests.Identity;

/// <summary>
/// Covers how a node determines whether the cluster accepts its data directory (its standing: member, replaced, removed, stale copy or of another
/// cluster), and how that affects its behavior (Z4, Z6).
/// </summary>
public sealed class OwnDirectoryTests
{
    private static readonly HistoryId Foreign = new(0, 8, 8);

    [Theory]
    [InlineData("1 2 3", "1a 2 3", "n1:1")]
    [InlineData("1x 2 3", "1a 2 3", null)]
    [InlineData("1a 2 3", "1 2 3", "n1:1")]
    public void A_node_announces_its_logged_address_only_if_it_runs_on_the_directory_that_the_log_records(string members, string listed, string? address) =>
        Assert.Equal(StampOf(1) with { Address = address }, new ScriptedRaft(members, listed).Raft.Stamp);

    [Fact]
    public void The_lineage_in_a_nodes_stamp_follows_the_membership()
    {
        var n1 = new ScriptedRaft("new 1 2 3");
        Assert.Equal(HistoryId.None, n1.Raft.Stamp.History);
        n1.Append(2, default, 0, MembershipEntry(2, 1, "1 2 3"));
        Assert.Equal(Formed, n1.Raft.Stamp.History);
    }

    [Theory]
    [InlineData("2 3", false, true)]
    [InlineData("2 3", true, false)]
    [InlineData("1l 2 3", false, false)]
    public void A_node_is_outside_while_it_is_no_member_and_knows_no_leader(string members, bool hasLeader, bool isOutside)
    {
        var n1 = new ScriptedRaft(members);
        if (hasLeader) n1.Follow(term: 2);
        Assert.Equal(isOutside, n1.Raft.IsOutside);
    }

    /// <summary>Otherwise a wiped majority would report a leader, and no alert, throughout the outage.</summary>
    [Fact]
    public void A_replaced_node_forgets_a_silent_leader()
    {
        var n1 = new ScriptedRaft("1 2 3");
        n1.Append(2, default, commitIndex: 1, MembershipEntry(2, 1, "1x 2 3"));
        Assert.Equal((true, N2), (n1.Raft.IsReplaced, n1.Raft.Leader));
        n1.Tick(after: ScriptedRaft.Options.ElectionTimeoutMax);
        Assert.True(n1.Raft.Leader.IsNone);
    }

    [Theory]
    [InlineData("2 3 1!", 0, DirectoryStatus.Member)]
    [InlineData("2 3 1!", 1, DirectoryStatus.Removed)]
    [InlineData("2 3", 1, DirectoryStatus.Member)]
    [InlineData("1x 2 3", 0, DirectoryStatus.Replaced)]
    [InlineData("1? 2 3", 1, DirectoryStatus.Member)]
    internal void A_replacement_in_the_log_takes_effect_immediately_and_a_removal_when_it_is_committed(
        string members, long commitIndex, DirectoryStatus standing)
    {
        var n1 = new ScriptedRaft("1 2 3");
        n1.Append(2, default, commitIndex, MembershipEntry(2, 1, members));
        Assert.Equal(standing, n1.Raft.Standing);
        Assert.Equal((standing == DirectoryStatus.Member, standing == DirectoryStatus.Replaced), (n1.Raft.IsMember, n1.Raft.IsReplaced));
        string[] reported = standing == DirectoryStatus.Member ? [] : [standing.ToString()];
        Assert.Equal(reported, Stages(n1).Where(stage => stage != MembershipStage.InEffect).Select(stage => stage.ToString()));
    }

    [Fact]
    public void A_node_without_a_directory_ignores_identity_notices_and_stays_a_member()
    {
        var n1 = new ScriptedRaft("1 2 3", directory: default(DirectoryStamp));
        n1.Receive(2, new IdentityNotice(1, OtherDirectory, default, new LogPosition(1, 9)));
        Assert.Equal(DirectoryStatus.Member, n1.Raft.Standing);
    }

    [Theory]
    [InlineData("1 2 3", "1 2 3", false)]
    [InlineData("1", "1 2 3", true)]
    [InlineData("1 2 3", "1", true)]
    public void A_node_stops_for_another_cluster_only_if_it_is_the_only_member_in_its_log_or_its_configuration_file(string members, string listed, bool yields)
    {
        var n1 = new ScriptedRaft(members, listed);
        foreach (NodeId from in (NodeId[])[N2, N3]) n1.Raft.OnGreeting(from, Wiped with { History = Foreign }, n1.Now);
        Assert.Equal(yields ? DirectoryStatus.OtherCluster : DirectoryStatus.Member, n1.Raft.Standing);
        Assert.Equal(yields ? [MembershipStage.OtherCluster] : [], Stages(n1));
        Assert.Equal(!yields, n1.Campaigns());
        Assert.Equal(1, n1.Raft.Term);
    }

    [Theory]
    [InlineData("1", 0, true)]
    [InlineData("1", 5, false)]
    [InlineData("1 4 5", 0, false)]
    public void Unlisted_nodes_count_as_another_cluster_only_for_a_node_that_is_listed_alone_and_was_not_restored(string listed, ulong backup, bool counts)
    {
        var cluster = new OtherCluster(Parse(listed));
        cluster.OnHistoryReceived(N2, Foreign, Formed with { Backup = backup });
        Assert.Equal(counts, cluster.OnHistoryReceived(N3, Foreign, Formed with { Backup = backup }));
    }

    [Fact]
    public void Restored_nodes_that_have_not_formed_a_cluster_do_not_count_as_another_cluster()
    {
        var cluster = new OtherCluster(Parse("1 2 3"));
        cluster.OnHistoryReceived(N2, new HistoryId(5, 0, 0), Formed);
        Assert.False(cluster.OnHistoryReceived(N3, new HistoryId(5, 0, 0), Formed));
    }

    [Fact]
    public void The_latest_report_of_a_node_determines_which_cluster_it_belongs_to()
    {
        var cluster = new OtherCluster(Parse("1 2 3"));
        cluster.OnHistoryReceived(N2, Foreign, Formed);
        Assert.True(cluster.OnHistoryReceived(N3, Foreign, Formed));
        Assert.True(cluster.OnHistoryReceived(N3, Foreign with { Root = 9 }, Formed));
        Assert.False(cluster.IsMajority);
    }

    [Theory]
    [InlineData("1 2 3", 999, 2, DirectoryStatus.Replaced)]
    [InlineData("1 2 3", 0, 2, DirectoryStatus.Removed)]
    [InlineData("1 2 3", 999, 1, DirectoryStatus.Member)]
    [InlineData("2 3", 0, 1, DirectoryStatus.Removed)]
    internal void A_notice_excludes_a_node_if_it_is_newer_than_the_log_or_the_log_does_not_list_the_node(
        string members, ulong known, long at, DirectoryStatus standing)
    {
        var n1 = new ScriptedRaft(members, log: [Noop(1, 1)]);
        n1.Raft.OnIdentityNotice(N2, new IdentityNotice(1, new NodeIdentity(known), default, new LogPosition(1, at)), n1.Now);
        Assert.Equal(standing, n1.Raft.Standing);
        Assert.Equal(standing == DirectoryStatus.Member ? [] : [known], n1.EventsOf<MembershipEvent>().Select(reported => reported.Known.Value));
        Assert.Equal(standing == DirectoryStatus.Member, n1.Campaigns());
    }

    [Fact]
    public void An_old_notice_does_not_replace_a_newer_one()
    {
        var n1 = new ScriptedRaft("1 2 3", log: [Noop(1, 1)]);
        n1.Receive(2, new IdentityNotice(1, OtherDirectory, default, new LogPosition(1, 2)));
        n1.Receive(3, new IdentityNotice(1, OtherDirectory, default, new LogPosition(1, 1)));
        Assert.True(n1.Raft.IsReplaced);
    }

    [Theory]
    [InlineData(2, false)]
    [InlineData(3, true)]
    public void A_leader_accepts_a_notice_that_it_is_replaced_only_from_a_later_term(long term, bool isReplaced)
    {
        ScriptedRaft n1 = new ScriptedRaft("1 2 3").Lead();
        n1.Receive(2, new IdentityNotice(term, OtherDirectory, default, new LogPosition(term, 9)));
        Assert.Equal(isReplaced, n1.Raft.IsReplaced);
    }

    [Theory]
    [InlineData("1 2 3", true)]
    [InlineData("1? 2 3", false)]
    public void An_exclusion_ends_when_a_leader_appends_to_a_log_that_knows_this_directory(string members, bool ends)
    {
        var n1 = new ScriptedRaft(members);
        n1.Receive(3, new IdentityNotice(2, OtherDirectory, default, new LogPosition(2, 9)));
        n1.Append(2, default, 0, Noop(2, 1));
        Assert.Equal(ends, n1.Raft.IsMember);
        Assert.Equal(ends ? [MembershipStage.Replaced, MembershipStage.Recognised] : [MembershipStage.Replaced], Stages(n1));
    }

    [Fact]
    public void A_leader_that_learns_of_a_later_incarnation_steps_down_immediately_and_persists_that_once_a_second_node_confirms()
    {
        ScriptedRaft n1 = new ScriptedRaft("1 2 3").Lead();
        n1.Receive(2, new IdentityNotice(2, DirectoryOf(1), IncarnationOf(2), new LogPosition(2, 1)));
        Assert.True(n1.Raft.IsLeader);
        var notice = new IdentityNotice(2, DirectoryOf(1), IncarnationOf(3), new LogPosition(2, 1));
        n1.Raft.OnIdentityNotice(N2, notice, n1.Now);
        n1.Raft.OnIdentityNotice(N2, notice, n1.Now);
        Assert.Equal((Role.Follower, DirectoryStatus.OlderImage, null), (n1.Raft.Role, n1.Raft.Standing, n1.Raft.Effects.Persist.Recovery));
        Assert.Equal([new MembershipEvent(MembershipStage.OlderImage, n1.Raft.Membership, 0, DirectoryOf(1))], n1.EventsOf<MembershipEvent>());
        n1.Raft.OnIdentityNotice(N3, notice, n1.Now);
        Assert.Equal(RecoveryReason.Superseded, n1.Raft.Effects.Persist.Recovery);
    }

    [Fact]
    public void A_follower_that_learns_of_a_later_incarnation_keeps_its_leader()
    {
        ScriptedRaft n1 = new ScriptedRaft("1 2 3").Follow(term: 2);
        n1.Receive(3, new IdentityNotice(2, DirectoryOf(1), IncarnationOf(3), default));
        Assert.Equal((N2, DirectoryStatus.OlderImage), (n1.Raft.Leader, n1.Raft.Standing));
    }

    [Theory]
    [InlineData("1 2 3", 101, true)]
    [InlineData("1 2 3", 999, false)]
    [InlineData("1 2 3", 0, false)]
    [InlineData("new 1 2 3", 0, true)]
    [InlineData("new 1 2 3", 999, false)]
    public void A_node_grants_a_pre_vote_if_the_request_names_its_directory_or_neither_side_knows_one(string members, ulong asked, bool isGranted)
    {
        var n1 = new ScriptedRaft(members);
        n1.Receive(2, new PreVoteRequest(2, default, DirectoryOf(2), new NodeIdentity(asked)));
        Assert.Equal(isGranted, Assert.Single(n1.Take<PreVoteResponse>()).Message.Granted);
    }

    [Theory]
    [InlineData("1 2 3", "1 2 3", 1, true)]
    [InlineData("1x 2 3", "1x 2 3", 1, false)]
    [InlineData("1l 2 3", "1l 2 3", 1, false)]
    [InlineData("1w 2 3", "1w 2 3", 1, false)]
    [InlineData("1 2 3", "2 3", 0, true)]
    [InlineData("1 2 3", "2 3", 1, false)]
    [InlineData("new 1 2 3", "2 3", 0, false)]
    public void A_node_campaigns_if_its_directory_is_a_voter_in_the_committed_membership_or_a_later_one(
        string before, string after, long committed, bool campaigns) =>
        Assert.Equal(campaigns, new ScriptedRaft(before, log: [MembershipEntry(1, 1, after)], committed: committed).Campaigns());

    [Fact]
    public void The_first_entry_of_a_cluster_records_every_voters_directory_and_incarnation_and_a_lineage_of_the_same_backup()
    {
        ScriptedRaft n1 = new ScriptedRaft("new 1 2 3", directory: StampOf(1) with { History = new HistoryId(5, 0, 0) }).Elect();
        Assert.Equal(Parse("1 2 3").Members.ToArray(), n1.Raft.Membership.Members.ToArray());
        Assert.Equal((1, 5UL, true), (n1.Raft.MembershipIndex, n1.Raft.History.Backup, n1.Raft.History.IsFormed));
    }

    [Theory]
    [InlineData("new 1 2 3", 9999, false)]
    [InlineData("new 1 2 3", 10_000, true)]
    [InlineData("new 1", 10_000, false)]
    [InlineData("1 2 3", 10_000, false)]
    public void A_cluster_that_is_still_forming_after_five_election_timeouts_is_reported_once(string members, int sinceStartMs, bool isReported)
    {
        var n1 = new ScriptedRaft(members);
        n1.Tick(Ms(sinceStartMs) - ScriptedRaft.Options.ElectionTimeoutMin);
        Assert.Equal(isReported, Stages(n1).Contains(MembershipStage.Forming));
        n1.Tick(ScriptedRaft.Options.ElectionTimeoutMax);
        Assert.Equal(sinceStartMs < 10_000, Stages(n1).Contains(MembershipStage.Forming));
    }

    [Theory]
    [InlineData(nameof(RaftNode.OnGreeting))]
    [InlineData(nameof(RaftNode.OnIdentityNotice))]
    [InlineData(nameof(RaftNode.OnTimeoutNow))]
    [InlineData(nameof(RaftNode.TransferLeadership))]
    [InlineData(nameof(RaftNode.ChangeMembership))]
    [InlineData(nameof(RaftNode.RaiseFeatureLevel))]
    public void A_membership_input_stops_the_node_if_the_clock_has_gone_backward(string input)
    {
        var n1 = new ScriptedRaft("1 2 3");
        TimeSpan before = n1.Now - Ms(1);
        Action give = input switch
        {
            nameof(RaftNode.OnGreeting) => () => n1.Raft.OnGreeting(N2, StampOf(2), before),
            nameof(RaftNode.OnIdentityNotice) => () => n1.Raft.OnIdentityNotice(N2, default, before),
            nameof(RaftNode.OnTimeoutNow) => () => n1.Raft.OnTimeoutNow(N2, default, before),
            nameof(RaftNode.TransferLeadership) => () => n1.Raft.TransferLeadership(N2, before),
            nameof(RaftNode.ChangeMembership) => () => n1.Raft.ChangeMembership([], before),
            _ => () => n1.Raft.RaiseFeatureLevel(before, out _),
        };
        Assert.Throws<InvariantViolationException>(give);
    }

    private static MembershipStage[] Stages(ScriptedRaft n1) => [.. n1.EventsOf<MembershipEvent>().Select(reported => reported.Stage)];
}
