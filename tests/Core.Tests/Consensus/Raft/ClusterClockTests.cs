using DEngine.Core.Replication;
using DEngine.Protocol.Identity;
using DEngine.Protocol.Log;
using DEngine.Protocol.Messages;
using DEngine.Protocol.Primitives;

namespace DEngine.Core.Tests.Raft;

/// <summary>Covers the time that leaders stamp entries with.</summary>
public sealed class ClusterClockTests
{
    /// <summary>Each entry is stamped in integer milliseconds, and the remainder carries over to the next entry.</summary>
    [Theory]
    [InlineData(350)]
    [InlineData(1500)]
    [InlineData(1900)]
    public void Cluster_time_runs_as_fast_as_the_clock_however_many_entries_there_are(int microseconds)
    {
        var clock = new ClusterClock(TimeSpan.Zero);
        TimeSpan now = TimeSpan.Zero;
        for (int i = 0; i < 5000; i++)
        {
            now += TimeSpan.FromMicroseconds(microseconds);
            clock.Follow(term: 1, clock.Stamp(now), now);
        }

        Assert.InRange(clock.Stamp(now), now - TimeSpan.FromMilliseconds(1), now);
    }

    /// <summary>
    /// The cluster time of the leader of term 2 is a minute behind that of term 1. If a node later jumped forward to the time of term 1, the timers that were
    /// set in term 2 would fire a minute early.
    /// </summary>
    [Fact]
    public void Time_that_a_leader_has_lost_is_not_regained_from_an_earlier_term()
    {
        var clock = new ClusterClock(TimeSpan.Zero);
        clock.Follow(term: 1, TimeSpan.FromSeconds(100), TimeSpan.Zero);
        clock.Follow(term: 2, TimeSpan.FromSeconds(40), TimeSpan.Zero);
        clock.OnVoter(term: 1, TimeSpan.FromSeconds(100), TimeSpan.Zero);
        Assert.Equal(TimeSpan.FromSeconds(41), clock.Stamp(TimeSpan.FromSeconds(1)));
    }

    /// <summary>One faulty machine must not stop any other, and the cluster must continue.</summary>
    [Fact]
    public void A_leader_can_be_elected_after_an_entry_with_the_maximum_timestamp()
    {
        var late = new EntryStamp(EntryStamp.TimeMax, FeatureLevel.First);
        var cluster = new Cluster(3, logs: [[1, 1], [1, 1], [1, 1]], term: 5);
        cluster.Deliver(2, 1, new AppendRequest(5, new LogPosition(1, 2), 2, 0, 1), new Entry(new LogPosition(5, 3), EntryKind.Noop, default, late));
        cluster.Mail.Clear();
        Member leader = cluster.Elect(1);
        leader.Propose(1);
        cluster.Run();
        Assert.Equal(leader.Raft.Log.LastIndex, leader.Raft.CommitIndex);
        Assert.Equal(late.Time, leader.Raft.Log[leader.Raft.Log.LastIndex].Stamp.Time);
    }

    [Fact]
    public void An_entry_is_stamped_with_the_time_of_its_proposal_and_not_of_the_pass_before()
    {
        var cluster = new Cluster(1, isForming: true);
        Member leader = cluster.Elect(1);
        long first = leader.Propose(1).Index;
        cluster.Pass(TimeSpan.FromSeconds(5));
        long second = leader.Propose(2).Index;
        Assert.Equal(TimeSpan.FromSeconds(5), leader.Raft.Log[second].Stamp.Time - leader.Raft.Log[first].Stamp.Time);
    }
}
