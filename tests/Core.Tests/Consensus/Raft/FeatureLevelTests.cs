using DEngine.Core.Members;
using DEngine.Core.Raft;
using DEngine.Protocol.Identity;
using DEngine.Protocol.Log;

namespace DEngine.Core.Tests.Raft;

/// <summary>A cluster writes nothing that one of its members could not read.</summary>
public sealed class FeatureLevelTests
{
    private static readonly FeatureLevel Older = FeatureLevel.OldestServed;

    [Fact]
    public void A_cluster_is_formed_at_the_level_of_its_oldest_release()
    {
        Assert.Equal(FeatureLevel.Newest, Formed(oldest: FeatureLevel.Newest).Elect(1).Raft.Membership.Level);
        Assert.Equal(Older, Formed(oldest: Older).Elect(1).Raft.Membership.Level);
    }

    [Fact]
    public void An_admin_request_raises_the_level_once_the_last_member_has_started_with_the_new_release()
    {
        Cluster cluster = Formed(oldest: Older);
        Member leader = cluster.Elect(1);
        leader.Propose(1);
        cluster.Run();
        Assert.Equal((MembershipStatus.Unchanged, Older), Raise(cluster, leader));

        cluster[3].Level = FeatureLevel.Newest;
        cluster[3].Restart();
        RunHeartbeatRounds(cluster);
        Assert.Equal(Older, leader.Raft.Membership.Level);
        Assert.Equal((MembershipStatus.Proposed, FeatureLevel.Newest), Raise(cluster, leader));
        Assert.Equal((MembershipStatus.Unchanged, FeatureLevel.Newest), Raise(cluster, leader));
        leader.Propose(2);
        RunHeartbeatRounds(cluster);
        RaftNode follower = cluster[2].Raft;
        Assert.Equal(FeatureLevel.Newest, follower.Membership.Level);
        Assert.Equal(FeatureLevel.Newest, follower.Log[follower.Log.LastIndex].Stamp.Level);

        // A node that reads the entry that raises the level has to know the level already.
        Assert.Equal(FeatureLevel.Newest, follower.Log[follower.MembershipIndex].Stamp.Level);
        Assert.Equal(Older, follower.Log[follower.MembershipIndex - 1].Stamp.Level);
        cluster[2].Restart();
        Assert.Equal(FeatureLevel.Newest, cluster[2].Raft.Membership.Level);
    }

    [Fact]
    public void Only_a_leader_raises_the_feature_level()
    {
        Cluster cluster = Formed(oldest: Older);
        cluster.Elect(1);
        Assert.Equal(MembershipStatus.NotLeader, cluster[2].Raft.RaiseFeatureLevel(cluster.Now, out _));
    }

    /// <summary>Cluster time continues from the end of the log, whichever node leads and whatever that node's own clock shows.</summary>
    [Fact]
    public void Entry_timestamps_never_decrease_along_the_log()
    {
        var cluster = new Cluster(3, isForming: true);
        TimeSpan start = cluster.Now;
        for (uint turn = 0; turn < 6; turn++)
        {
            uint next = 1 + (turn % 3);
            if (turn > 0) cluster.Pass(TimeSpan.FromSeconds(10));
            Member leader = cluster.Elect(next);
            for (int i = 0; i < 3; i++)
            {
                cluster.Pass(TimeSpan.FromMilliseconds(7));
                leader.Propose((byte)i);
                cluster.Run();
            }
        }

        RaftNode node = cluster[1].Raft;
        TimeSpan last = TimeSpan.Zero;
        for (long index = node.Log.FirstIndex; index <= node.Log.LastIndex; index++)
        {
            EntryStamp stamp = node.Log[index].Stamp;
            Assert.True(stamp.Time >= last, $"entry {index}: {stamp.Time} follows {last}");
            last = stamp.Time;
        }

        // The time under each leader counts, and so does the time between leaders, because no node restarted.
        Assert.InRange(last, cluster.Now - start - TimeSpan.FromSeconds(1), cluster.Now - start);
    }

    private static Cluster Formed(FeatureLevel oldest)
    {
        var cluster = new Cluster(3, isForming: true);
        cluster[3].Level = oldest;
        cluster[3].Restart();
        return cluster;
    }

    private static (MembershipStatus Status, FeatureLevel Newest) Raise(Cluster cluster, Member leader)
    {
        MembershipStatus status = leader.Raft.RaiseFeatureLevel(cluster.Now, out FeatureLevel newest);
        leader.Pump();
        cluster.Run();
        return (status, newest);
    }

    private static void RunHeartbeatRounds(Cluster cluster)
    {
        for (int i = 0; i < 3; i++)
        {
            cluster.RunHeartbeat(1);
            cluster.Run();
        }
    }
}
