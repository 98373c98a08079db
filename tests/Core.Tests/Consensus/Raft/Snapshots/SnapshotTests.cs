using DEngine.Core.Log;
using DEngine.Core.Persistence;
using DEngine.Core.Raft;
using DEngine.Core.Replication;
using DEngine.Core.Snapshots;
using DEngine.Protocol.Log;
using DEngine.Protocol.Messages;
using DEngine.Protocol.Primitives;

namespace DEngine.Core.Tests.Raft.Snapshots;

public sealed class SnapshotTests
{
    private static readonly TimeSpan SilenceTimeout = TimeSpan.FromMilliseconds(300);

    [Fact]
    public void A_follower_that_needs_what_was_compacted_gets_a_snapshot_and_then_entries()
    {
        Cluster cluster = WithLaggingFollower(out Member leader, out SnapshotId snapshot);
        Assert.Equal(7, leader.Raft.Log.FirstIndex);
        cluster.Heal();
        leader.Propose(1);
        RunUntilQuiet(cluster);
        Assert.Equal([snapshot], cluster[3].Installed);
        Assert.Equal(leader.Raft.Log.Last, cluster[3].Raft.Log.Last);
        Assert.Equal(leader.Raft.CommitIndex, cluster[3].Raft.CommitIndex);
        Assert.Equal(Member.SnapshotBytes, leader.SnapshotBytesSent);
        Assert.Equal(ReplicationState.Replicate, Progress(leader, 3).State);
    }

    [Fact]
    public void A_conflicting_tail_is_replaced_by_the_snapshot_once()
    {
        // Follower 3 has entries of term 2 where term 3 was committed (hashicorp/raft #697, BUGS S1).
        var cluster = new Cluster(3, logs: [[1, 1, 3, 3], [1, 1, 3, 3], [1, 1, 2, 2, 2, 2]], term: 3);
        cluster.Cut(3);
        Member leader = cluster.Elect(1);
        SnapshotId snapshot = leader.SaveSnapshot();
        cluster.Heal();
        RunUntilQuiet(cluster);
        leader.Propose(9);
        RunUntilQuiet(cluster);
        Assert.Equal([snapshot], cluster[3].Installed);
        Assert.Equal(snapshot.Last, cluster[3].Raft.Log.Base);
        Assert.Equal("4", Cluster.Terms(cluster[3].Raft));
        cluster[3].Restart();
        Assert.Equal(leader.Raft.Log.Last, cluster[3].Raft.Log.Last);
    }

    [Fact]
    public void A_log_that_holds_the_snapshots_last_entry_is_kept()
    {
        var cluster = new Cluster(3, logs: [[1, 1, 1], [1, 1, 1], [1, 1, 1]], term: 1);
        var snapshot = new SnapshotId(new LogPosition(1, 2), Member.SnapshotBytes, 5);
        cluster.Deliver(1, 3, new SnapshotChunk(1, snapshot, 0));
        Assert.False(cluster[3].Raft.OnSnapshotReceived(snapshot, null, cluster.Now));
        cluster[3].Pump();
        Assert.Equal(2, cluster[3].Raft.CommitIndex);
        Assert.Equal(3, cluster[3].Raft.Log.LastIndex);
        Assert.Equal(2, cluster.TakeOne<AppendAccepted>(3, 1).Match.Index);
    }

    [Fact]
    public void Neither_an_older_snapshot_nor_a_repeated_one_rolls_back_committed_entries()
    {
        Cluster cluster = WithLaggingFollower(out Member leader, out SnapshotId snapshot);
        cluster.Heal();
        leader.Propose(1);
        RunUntilQuiet(cluster);
        Member follower = cluster[3];
        long commit = follower.Raft.CommitIndex;
        foreach (SnapshotId late in new[] { snapshot, snapshot with { Last = new LogPosition(1, 3) } })
        {
            cluster.Deliver(1, 3, new SnapshotChunk(leader.Raft.Term, late, 0));
            Assert.Equal(commit, cluster.TakeOne<AppendAccepted>(3, 1).Match.Index);
        }

        Assert.Single(follower.Installed);
        Assert.Equal(commit, follower.Raft.CommitIndex);
    }

    [Fact]
    public void A_transfer_resumes_where_it_stopped_when_the_follower_restarts()
    {
        Cluster cluster = WithLaggingFollower(out Member leader, out _);
        cluster.Heal();
        cluster.RunHeartbeat(1);
        Deliver(cluster, letters: 14);
        int sent = leader.SnapshotBytesSent;
        Assert.InRange(sent, 200, 900);
        cluster[3].Restart();
        cluster.Mail.Clear();
        RunUntilQuiet(cluster);
        Assert.Single(cluster[3].Installed);
        Assert.InRange(leader.SnapshotBytesSent, Member.SnapshotBytes, Member.SnapshotBytes + 200);
    }

    [Fact]
    public void A_follower_that_goes_silent_is_asked_again_and_not_flooded()
    {
        Cluster cluster = WithLaggingFollower(out Member leader, out _);
        cluster.Heal();
        cluster.RunHeartbeat(1);
        Deliver(cluster, letters: 6);
        cluster.Cut(3);
        for (int i = 0; i < 20; i++)
        {
            cluster.RunHeartbeat(1);
            cluster.Run();
        }

        Assert.InRange(leader.SnapshotBytesSent, 0, 400);
        cluster.Heal();
        RunUntilQuiet(cluster);
        Assert.Single(cluster[3].Installed);
    }

    [Fact]
    public void A_newer_snapshot_replaces_one_that_is_gone()
    {
        Cluster cluster = WithLaggingFollower(out Member leader, out SnapshotId first);
        cluster.Heal();
        cluster.RunHeartbeat(1);
        Deliver(cluster, letters: 10);
        Assert.Equal(first, Progress(leader, 3).Transfer!.Snapshot);
        cluster.Cut(3);
        leader.Propose(5);
        RunUntilQuiet(cluster);
        SnapshotId second = leader.SaveSnapshot();
        Assert.Equal(first.Last, leader.Raft.Log.Base);
        leader.SnapshotsAreGone = true;
        cluster.Heal();
        for (int i = 0; i < 8; i++) cluster.RunHeartbeat(1);
        cluster.Run();
        leader.SnapshotsAreGone = false;
        RunUntilQuiet(cluster);
        Assert.Equal(second, Assert.Single(cluster[3].Installed));
    }

    [Fact]
    public void Entries_after_a_snapshot_in_transit_are_retained_and_then_released()
    {
        Cluster cluster = WithLaggingFollower(out Member leader, out SnapshotId first);
        cluster.Heal();
        cluster.RunHeartbeat(1);
        Deliver(cluster, letters: 8);
        leader.Propose(7);
        Deliver(cluster, letters: 8);
        Assert.Equal(first, Progress(leader, 3).Transfer!.Snapshot);
        leader.SaveSnapshot();
        Assert.Equal(first.Last, leader.Raft.Log.Base);
        RunUntilQuiet(cluster);
        Assert.Equal(first, Assert.Single(cluster[3].Installed));
        leader.Pump();
        Assert.Equal(leader.Raft.Snapshot.Last, leader.Raft.Log.Base);
    }

    [Theory]
    [InlineData(0, 6, 7)]
    [InlineData(2, 6, 5)]
    [InlineData(100, 6, 1)]
    [InlineData(0, 3, 4)]
    public void Compaction_keeps_the_retained_entries_and_those_that_are_not_applied(long retained, long applied, long first)
    {
        var cluster = new Cluster(1, snapshots: new SnapshotPolicy { RetainedEntries = retained });
        Member leader = cluster.Elect(1);
        for (byte i = 0; i < 5; i++) leader.Propose(i);
        leader.AppliedIndex = applied;
        leader.SaveSnapshot();
        Assert.Equal(first, leader.Raft.Log.FirstIndex);
    }

    [Fact]
    public void Entries_beyond_the_logs_byte_limit_are_not_retained()
    {
        var cluster = new Cluster(1, snapshots: new SnapshotPolicy { RetainedEntries = 100, LogBytesMax = 50 });
        Member leader = cluster.Elect(1);
        for (byte i = 0; i < 5; i++) leader.Propose(i);
        leader.SaveSnapshot();
        Assert.Equal(7, leader.Raft.Log.FirstIndex);
    }

    [Fact]
    public void A_snapshot_transfer_keeps_to_its_rate_limit()
    {
        var policy = new SnapshotPolicy { RetainedEntries = 0, ChunkBytes = 100, WindowBytes = 1000, BytesPerSecondMax = 1000 };
        Cluster cluster = WithLaggingFollower(out Member leader, out _, policy);
        cluster.Heal();
        cluster.RunHeartbeat(1);
        cluster.Run();
        Assert.Equal(100, leader.SnapshotBytesSent);
        TimeSpan next = leader.Raft.NextDeadline;
        Assert.InRange(next - cluster.Now, TimeSpan.Zero, TimeSpan.FromMilliseconds(100));
        cluster.Pass(TimeSpan.FromMilliseconds(100));
        leader.Tick();
        Assert.Equal(200, leader.SnapshotBytesSent);
    }

    [Fact]
    public void A_crash_between_snapshot_and_truncation_leaves_a_log_that_begins_after_the_snapshot()
    {
        // BUGS S8: the snapshot is durable, the log still ends before it.
        var assembly = new LogAssembly(new LogPosition(3, 9));
        foreach (Entry entry in Cluster.Entries(1, 1, 1, 2)) assembly.Add(entry);
        RaftLog log = assembly.Complete(out bool isDiscarded);
        Assert.True(isDiscarded);
        Assert.Equal((new LogPosition(3, 9), 9L), (log.Base, log.LastIndex));
    }

    [Fact]
    public void A_log_that_begins_after_a_gap_is_corrupt()
    {
        var assembly = new LogAssembly(new LogPosition(1, 4));
        var corruption = Assert.Throws<StorageDamagedException>(() => assembly.Add(Cluster.Entry(2, 8)));
        Assert.Contains("Log entries 5 to 7 are missing", corruption.Message, StringComparison.Ordinal);
    }

    [Fact]
    public void An_entry_of_an_earlier_term_after_the_snapshot_is_dropped_from_a_corrupt_log_and_is_fatal_in_an_intact_one()
    {
        var corrupted = new LogAssembly(new LogPosition(3, 4), isIncomplete: true);
        corrupted.Add(Cluster.Entry(2, 5));
        Assert.Equal(new LogPosition(3, 4), corrupted.Complete(out bool isDiscarded).Last);
        Assert.True(isDiscarded);
        Assert.Throws<InvariantViolationException>(() => new LogAssembly(new LogPosition(3, 4)).Add(Cluster.Entry(2, 5)));
    }

    [Fact]
    public void Bytes_that_were_read_for_an_earlier_term_are_not_sent()
    {
        Cluster cluster = WithLaggingFollower(out Member leader, out SnapshotId snapshot);
        leader.SnapshotReadsHang = true;
        cluster.Heal();
        RunUntilQuiet(cluster);
        var read = new SnapshotRequest.Read(new NodeId(3), leader.Raft.Term, snapshot, Offset: 0, Length: 100);
        Assert.False(leader.Raft.MaySendSnapshot(read with { Term = read.Term - 1 }, read.Length, cluster.Now));
        Assert.True(leader.Raft.MaySendSnapshot(read, read.Length, cluster.Now));
    }

    [Fact]
    public void A_leader_whose_disk_hangs_hands_over()
    {
        var cluster = new Cluster(3);
        Member leader = cluster.Elect(1);
        leader.DiskIsSlow = true;
        leader.Propose(1);
        cluster.Run();
        for (TimeSpan passed = default; passed < cluster.Options.ElectionTimeoutMax * 2; passed += cluster.Options.HeartbeatInterval)
        {
            cluster.RunHeartbeat(1);
            cluster.Run();
        }

        Assert.NotEqual(Role.Leader, leader.Raft.Role);
        Assert.True(cluster[2].Raft.IsLeader || cluster[3].Raft.IsLeader, "a node whose disk works leads");
    }

    /// <summary>There are no writes, so only the reads reveal the hang (seed 2816: a follower waited for its snapshot forever).</summary>
    [Fact]
    public void A_leader_that_cannot_read_its_snapshot_hands_over()
    {
        Cluster cluster = WithLaggingFollower(out Member leader, out _);
        leader.SnapshotReadsHang = true;
        cluster.Heal();
        for (TimeSpan passed = default; passed < cluster.Options.ElectionTimeoutMax * 3 && leader.Raft.IsLeader; passed += cluster.Options.HeartbeatInterval)
        {
            cluster.RunHeartbeat(1);
            cluster.Run();
        }

        Assert.NotEqual(Role.Leader, leader.Raft.Role);
        Assert.True(cluster[2].Raft.IsLeader, "the one that has everything leads");
    }

    [Fact]
    public void A_leader_whose_disk_hangs_steps_down_when_nobody_takes_over()
    {
        var cluster = new Cluster(3);
        Member leader = cluster.Elect(1);
        leader.DiskIsSlow = true;
        leader.Propose(1);
        for (TimeSpan passed = default; passed <= cluster.Options.ElectionTimeoutMax * 2; passed += cluster.Options.HeartbeatInterval)
        {
            cluster.RunHeartbeat(1);
            cluster.Take<TimeoutNow>();
            cluster.Run();
        }

        Assert.Equal(Role.Follower, leader.Raft.Role);
    }

    /// <summary>
    /// If entry 2 is on two of three disks, those two have free space. If it is on only one, another leader would reject writes too.
    /// </summary>
    [Theory]
    [InlineData(false, false)]
    [InlineData(true, true)]
    public void A_leader_whose_disk_is_full_hands_over_if_the_others_have_free_space(bool isAnotherFull, bool goesOn)
    {
        var cluster = new Cluster(3);
        Member leader = cluster.Elect(1);
        leader.DiskIsSlow = leader.Raft.IsStorageFull = true;
        cluster[3].DiskIsSlow = cluster[3].Raft.IsStorageFull = isAnotherFull;
        leader.Propose(1);
        for (int i = 0; i < 50 && leader.Raft.IsLeader; i++)
        {
            cluster.RunHeartbeat(1);
            cluster.Run();
        }

        Assert.Equal(goesOn, leader.Raft.IsLeader);
        Assert.Equal(!goesOn, cluster[2].Raft.IsLeader || cluster[3].Raft.IsLeader);
    }

    /// <summary>Follower 3 has been cut off while five entries were committed, and the leader has kept none of them.</summary>
    private static Cluster WithLaggingFollower(out Member leader, out SnapshotId snapshot, SnapshotPolicy? policy = null)
    {
        var cluster = new Cluster(3, snapshots: policy);
        leader = cluster.Elect(1);
        cluster.Cut(3);
        for (byte i = 0; i < 5; i++) leader.Propose(i);
        RunUntilQuiet(cluster);
        snapshot = leader.SaveSnapshot();
        return cluster;
    }

    private static PeerProgress Progress(Member leader, uint peer)
    {
        foreach (PeerProgress progress in leader.Raft.Peers)
        {
            if (progress.Id.Value == peer) return progress;
        }

        throw new ArgumentException($"no peer {peer}");
    }

    /// <summary>Sends heartbeats until everything that was lost has been requested again.</summary>
    private static void RunUntilQuiet(Cluster cluster)
    {
        for (TimeSpan passed = default; passed < SilenceTimeout * 3; passed += cluster.Options.HeartbeatInterval)
        {
            cluster.Run();
            cluster.RunHeartbeat(1);
        }

        cluster.Run();
    }

    private static void Deliver(Cluster cluster, int letters)
    {
        for (; letters > 0 && cluster.Mail.Count > 0; letters--)
        {
            SentMessage letter = cluster.Mail[0];
            cluster.Mail.RemoveAt(0);
            cluster.Deliver(letter);
        }
    }
}
