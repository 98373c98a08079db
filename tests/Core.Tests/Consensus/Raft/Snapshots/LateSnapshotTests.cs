using DEngine.Core.Snapshots;
using DEngine.Protocol.Log;
using DEngine.Protocol.Messages;
using DEngine.Protocol.Primitives;

namespace DEngine.Core.Tests.Raft.Snapshots;

/// <summary>
/// Covers a snapshot that was still being verified when its leader went down. An accepted loss may have discarded its contents since (K3, Y3).
/// </summary>
public sealed class LateSnapshotTests
{
    [Fact]
    public void A_leader_installs_no_snapshot_of_a_history_that_was_given_up()
    {
        Cluster cluster = GivenUp(out SnapshotId late);
        Member leader = cluster[2];
        Assert.True(leader.Raft.IsLeader && leader.Raft.CommitIndex < late.Last.Index);
        LogPosition last = leader.Raft.Log.Last;
        Assert.False(leader.Raft.OnSnapshotReceived(late, null, cluster.Now));
        Assert.Equal([new SnapshotRequest.Remove(late)], leader.Raft.Effects.Snapshots);
        leader.Pump();
        Assert.Equal(last, leader.Raft.Log.Last);
        Assert.True(leader.Raft.Snapshot.IsNone);
    }

    [Fact]
    public void A_snapshot_that_contradicts_what_is_committed_does_not_become_the_newest()
    {
        Cluster cluster = GivenUp(out SnapshotId late);
        Member leader = cluster[2];
        for (byte i = 0; i < 9; i++) leader.Propose(i);
        cluster.Run();
        Assert.True(leader.Raft.CommitIndex > late.Last.Index);
        Assert.False(leader.Raft.OnSnapshotReceived(late, null, cluster.Now));
        leader.Pump();
        Assert.True(leader.Raft.Snapshot.IsNone);
        Assert.Equal(0, leader.Raft.Log.Base.Index);
    }

    [Fact]
    public void A_follower_that_learns_of_a_new_term_takes_the_snapshot_from_the_new_leader()
    {
        var cluster = new Cluster(3);
        var snapshot = new SnapshotId(new LogPosition(1, 5), Member.SnapshotBytes, 5);
        cluster.Deliver(1, 3, new SnapshotChunk(1, snapshot, 0));
        cluster.Deliver(2, 3, new Heartbeat(2, 0, 1));
        Assert.False(cluster[3].Raft.OnSnapshotReceived(snapshot, null, cluster.Now));
        cluster[3].Pump();
        Assert.Equal(0, cluster[3].Raft.CommitIndex);
        cluster.Deliver(2, 3, new SnapshotChunk(2, snapshot, 0));
        Assert.True(cluster[3].Raft.OnSnapshotReceived(snapshot, null, cluster.Now));
        Assert.Equal(5, cluster[3].Raft.CommitIndex);
    }

    /// <summary>
    /// Node 2 has received all bytes of leader 1's snapshot, and is still verifying them. Leader 1 is permanently down, node 3 has lost power and
    /// entries, and an operator makes it accept the loss. Node 2 then leads without the entries in the snapshot.
    /// </summary>
    private static Cluster GivenUp(out SnapshotId late)
    {
        var cluster = new Cluster(3);
        Member leader = cluster.Elect(1);
        leader.Propose(1);
        cluster.Run();
        cluster.RunHeartbeat(1);
        cluster.Run();
        cluster.Cut(2);
        for (byte i = 2; i < 6; i++) leader.Propose(i);
        cluster.Run();
        cluster.RunHeartbeat(1);
        cluster.Run();
        late = leader.SaveSnapshot();
        cluster.Heal();
        cluster.Cut(1);
        cluster[3].RestartWithout(4);
        cluster.Mail.Clear();
        for (int i = 0; i < 13; i++)
        {
            cluster.Campaign(3);
            cluster.Run();
        }

        cluster[3].AcceptLoss();
        for (int i = 0; i < 6 && !cluster[2].Raft.IsLeader; i++)
        {
            cluster.Campaign(i == 0 ? 2u : 3u);
            cluster.Run();
        }

        return cluster;
    }
}
