namespace DEngine.Storage.Tests.Raw;

/// <summary>Tests how much of a cluster's idle time a state machine sees as elapsed time (L4).</summary>
public sealed class ElapsedTimeTests
{
    /// <summary>The idle period ends long after the last entry that an idle leader writes, so that the log alone does not cover all of it.</summary>
    private static readonly TimeSpan Idle = TimeSpan.FromSeconds(21.9);

    [Theory]
    [InlineData(1)]
    [InlineData(3)]
    public void Killing_all_nodes_loses_at_most_about_two_seconds_of_elapsed_time(int nodes)
    {
        uint[] all = [.. Enumerable.Range(1, nodes).Select(id => (uint)id)];
        using var cluster = new ClockedCluster(nodes);
        cluster.Start(all);
        cluster.Elect(1);
        TimeSpan asked = cluster.Now, before = cluster.ProposeForTimes().Elapsed;
        cluster.Run(Idle);
        cluster.Kill(all);
        cluster.Run(TimeSpan.FromSeconds(10));

        TimeSpan restarted = cluster.Now;
        cluster.Start(all);
        cluster.Elect(1);
        TimeSpan elapsed = cluster.ProposeForTimes().Elapsed - before;
        Assert.InRange(elapsed, Idle + (cluster.Now - restarted) - TimeSpan.FromSeconds(2.3), cluster.Now - asked);
    }

    /// <summary>The leader dies before the follower is back, so the follower can learn the time only from the third node.</summary>
    [Fact]
    public void A_follower_that_restarts_and_becomes_leader_loses_none_of_the_time_that_elapsed_under_the_old_leader()
    {
        using var cluster = new ClockedCluster(3);
        cluster.Start(1, 2, 3);
        cluster.Elect(1);
        TimeSpan asked = cluster.Now, before = cluster.ProposeForTimes().Elapsed;
        cluster.Run(Idle);
        cluster.Kill(1, 2);
        cluster.Start(2);
        cluster.Elect(2);
        Assert.InRange(cluster.ProposeForTimes().Elapsed - before, Idle - ClockedCluster.Heartbeat, cluster.Now - asked);
    }

    [Fact]
    public void A_follower_that_has_caught_up_on_old_entries_and_leads_loses_no_time()
    {
        using var cluster = new ClockedCluster(3);
        cluster.Start(1, 2, 3);
        cluster.Elect(1);
        cluster.Kill(2);
        TimeSpan asked = cluster.Now, before = cluster.ProposeForTimes().Elapsed, responded = cluster.Now;
        cluster.Run(Idle - TimeSpan.FromSeconds(0.7));
        cluster.Start(2);
        cluster.Run(TimeSpan.FromSeconds(0.5));

        // The other voter restarts, and so forgets the time that it has received.
        cluster.Kill(1, 3);
        cluster.Start(3);
        cluster.Elect(2);
        TimeSpan between = cluster.Now - responded;
        Assert.InRange(cluster.ProposeForTimes().Elapsed - before, between - ClockedCluster.Heartbeat, cluster.Now - asked);
    }
}
