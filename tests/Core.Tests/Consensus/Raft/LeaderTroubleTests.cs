using DEngine.Core.Elections;
using DEngine.Core.Raft;
using DEngine.Core.Tests.Members.Scripted;
using DEngine.Protocol.Log;
using DEngine.Protocol.Messages;
using DEngine.Protocol.Primitives;
using static DEngine.Core.Tests.Members.Scripted.Roster;

namespace DEngine.Core.Tests.Raft;

/// <summary>A leader that cannot do its work reports why, and gives up leadership (E6). The longest election timeout is 20 heartbeats.</summary>
public sealed class LeaderTroubleTests
{
    private readonly ScriptedRaft _n1 = new ScriptedRaft("1 2 3").Lead();

    [Fact]
    public void A_leader_that_commits_nothing_reports_the_lagging_peers_steps_down_and_delays_its_next_campaign()
    {
        _n1.Propose();
        RunHeartbeat(50);
        CommitsStalled stalled = Assert.Single(_n1.EventsOf<CommitsStalled>());
        Assert.Equal(_n1.Raft.Log.LastIndex, stalled.Index);
        Assert.Equal([N2, N3], stalled.Lacking);
        RunHeartbeat(15);
        Assert.Equal([new LeaderYields(LeaderTrouble.NoCommit, NodeId.None)], _n1.EventsOf<LeaderYields>());
        Assert.Equal([false, false, true], [_n1.Campaigns(), _n1.Campaigns(), _n1.Campaigns()]);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void A_leader_that_cannot_provide_the_snapshot_that_its_quorum_needs_steps_down(bool isStateUnavailable)
    {
        var leader = new ScriptedRaft("1 2 3", snapshot: new LogPosition(1, 40), committed: 40);
        leader.Raft.OnStateOpened(isCheckpoint: true, lacksData: false);
        leader.Elect().Raft.OnResources(new NodeResources { IsStateUnavailable = isStateUnavailable }, leader.Now);
        leader.Receive(2, new AppendRejected(leader.Raft.Term, 40, default, leader.Raft.Round, DirectoryOf(2)));

        for (int i = 0; i < 200 && leader.Raft.IsLeader; i++) leader.RunHeartbeat(2);

        Assert.Equal(isStateUnavailable, !leader.Raft.IsLeader);
    }

    [Fact]
    public void A_stall_ends_with_the_next_commit()
    {
        _n1.Propose();
        RunHeartbeat(50);
        _n1.Acknowledge(2);
        RunHeartbeat(100);
        Assert.Single(_n1.EventsOf<CommitsResumed>());
        Assert.True(_n1.Raft.IsLeader);
    }

    [Fact]
    public void A_commit_ends_a_stall_although_its_follower_restarts_before_the_next_heartbeat()
    {
        _n1.Propose(10);
        _n1.Acknowledge(2, 3);
        _n1.Propose(2);
        RunHeartbeat(55);

        _n1.AcknowledgeUpTo(2, _n1.Raft.CommitIndex + 1);
        _n1.Raft.ProgressOf(N2)!.BeginLife(_n1.Raft.Log.LastIndex + 1);
        RunHeartbeat(20);

        Assert.True(_n1.Raft.IsLeader);
    }

    [Fact]
    public void Acknowledgements_that_bring_nothing_new_are_no_progress()
    {
        _n1.Propose();
        for (int i = 0; i < 70 && _n1.Raft.IsLeader; i++)
        {
            _n1.Receive(2, new AppendRejected(_n1.Raft.Term, 2, _n1.Raft.Log[1].Position, _n1.Raft.Round, DirectoryOf(2)));
            _n1.AcknowledgeUpTo(2, 1);
            RunHeartbeat(1);
        }

        Assert.False(_n1.Raft.IsLeader);
    }

    [Fact]
    public void A_follower_that_the_next_commit_needs_may_take_long_to_catch_up()
    {
        _n1.Propose(10);
        _n1.Acknowledge(2);
        _n1.Propose();
        for (int index = 2; index <= 11; index++)
        {
            RunHeartbeat(30);
            _n1.AcknowledgeUpTo(3, index);
        }

        Assert.Empty(_n1.EventsOf<CommitsStalled>());
        Assert.True(_n1.Raft.IsLeader);
    }

    [Fact]
    public void A_burst_of_entries_is_split_into_appends_that_each_cross_a_slow_link_before_the_leader_steps_down()
    {
        const int EntryBytes = 10_000, BytesPerHeartbeat = 6_250;
        for (int i = 0; i < 100; i++) _n1.Raft.Propose(EntryKind.Command, new byte[EntryBytes], _n1.Now, out _);
        RunHeartbeat(1);
        foreach ((_, AppendRequest append) in _n1.Take<AppendRequest>().Where(sent => sent.To == N2))
        {
            RunHeartbeat(append.EntryCount * EntryBytes / BytesPerHeartbeat);
            _n1.AcknowledgeUpTo(2, append.Previous.Index + append.EntryCount);
        }

        Assert.True(_n1.Raft.IsLeader);
        Assert.Equal(_n1.Raft.Log.LastIndex, _n1.Raft.CommitIndex);
    }

    [Fact]
    public void A_large_entry_gets_more_time()
    {
        _n1.Raft.Propose(EntryKind.Command, new byte[1 << 20], _n1.Now, out _);
        RunHeartbeat(120);
        Assert.True(_n1.Raft.IsLeader);
    }

    [Fact]
    public void A_leader_that_hands_over_because_of_its_disk_reports_the_reason()
    {
        _n1.DiskHangs = true;
        _n1.Propose();
        _n1.Acknowledge(2);
        RunHeartbeat(25);
        Assert.Equal([new LeaderYields(LeaderTrouble.LogHangs, N2)], _n1.EventsOf<LeaderYields>());
    }

    [Fact]
    public void A_leader_keeps_leading_on_a_consistently_slow_disk_and_stops_when_the_disk_hangs()
    {
        ScriptedRaft node = new("1 2 3");
        node.Follow(term: 2);
        Write(node, () => node.Follow(term: 3), () => node.Pass(TimeSpan.FromSeconds(3)));
        node.Lead();
        for (int i = 0; i < 40; i++) Write(node, () => ProposeAndCommit(node), () => RunHeartbeat(node, 60));
        Assert.Empty(node.EventsOf<LeaderYields>());

        Write(node, () => ProposeAndCommit(node), () => RunHeartbeat(node, 250));
        Assert.False(node.Raft.IsLeader);
    }

    [Fact]
    public void A_disk_that_is_fast_again_gets_no_more_time_than_any_other()
    {
        Write(_n1, () => ProposeAndCommit(_n1), () => RunHeartbeat(19));
        for (int i = 0; i < 130; i++)
        {
            ProposeAndCommit(_n1);
            RunHeartbeat(10);
        }

        Write(_n1, () => ProposeAndCommit(_n1), () => RunHeartbeat(25));
        Assert.Equal([new LeaderYields(LeaderTrouble.LogHangs, N2)], _n1.EventsOf<LeaderYields>());
    }

    private static void ProposeAndCommit(ScriptedRaft node)
    {
        node.Propose();
        node.Acknowledge(2, 3);
    }

    private static void Write(ScriptedRaft node, Action cause, Action meanwhile)
    {
        node.DiskHangs = true;
        cause();
        meanwhile();
        node.DiskHangs = false;
        node.Pump();
    }

    private static void RunHeartbeat(ScriptedRaft node, int times)
    {
        for (int i = 0; i < times && node.Raft.IsLeader; i++) node.RunHeartbeat(2, 3);
    }

    private void RunHeartbeat(int times) => RunHeartbeat(_n1, times);
}
