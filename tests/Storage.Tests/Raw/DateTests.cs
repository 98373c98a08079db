namespace DEngine.Storage.Tests.Raw;

/// <summary>Tests the date (the wall-clock time of an entry) that a state machine receives when the nodes' wall clocks are wrong (L5).</summary>
public sealed class DateTests
{
    private static readonly TimeSpan Year = TimeSpan.FromDays(365), Tolerance = TimeSpan.FromMilliseconds(150);

    [Theory]
    [InlineData(1u, 1)]
    [InlineData(1u, -1)]
    [InlineData(2u, 1)]
    [InlineData(2u, -1)]
    [InlineData(3u, 1)]
    [InlineData(3u, -1)]
    public void One_wrong_clock_of_three_changes_nothing_for_the_first_command_of_any_term(uint wrong, int years)
    {
        using var cluster = new ClockedCluster(3);
        cluster.ClockErrors[wrong] = Year * years;
        cluster.Start(1, 2, 3);
        cluster.Elect(1);
        AssertDate(cluster);

        cluster.Kill(1);
        cluster.Elect(2);
        AssertDate(cluster);
        cluster.Run(TimeSpan.FromSeconds(10));
        AssertDate(cluster);

        cluster.Kill(2, 3);
        cluster.Run(TimeSpan.FromSeconds(60));
        cluster.Start(1, 2, 3);
        cluster.Elect(3);
        AssertDate(cluster);
    }

    [Theory]
    [InlineData(1, 1)]
    [InlineData(2, 2)]
    [InlineData(3, 2)]
    public void The_date_follows_a_change_of_most_clocks_and_elapsed_time_does_not(int nodes, int set)
    {
        using var cluster = new ClockedCluster(nodes);
        cluster.Start([.. Enumerable.Range(1, nodes).Select(id => (uint)id)]);
        cluster.Elect(1);
        TimeSpan asked = cluster.Now, before = cluster.ProposeForTimes().Elapsed;
        for (int id = 1; id <= set; id++) cluster.ClockErrors[id] = -Year;
        cluster.Run(ClockedCluster.Heartbeat * 3);
        AssertDate(cluster, error: -Year);
        Assert.InRange(cluster.ProposeForTimes().Elapsed - before, ClockedCluster.Heartbeat * 3, cluster.Now - asked);
    }

    /// <summary>A cluster of three has two voters while one is being replaced.</summary>
    [Theory]
    [InlineData(1u, 1)]
    [InlineData(1u, -1)]
    [InlineData(2u, 1)]
    public void One_clock_of_two_that_goes_wrong_changes_nothing(uint wrong, int years)
    {
        using var cluster = new ClockedCluster(2);
        cluster.Start(1, 2);
        cluster.Elect(1);
        cluster.ClockErrors[wrong] = Year * years;
        cluster.Run(TimeSpan.FromSeconds(10));
        AssertDate(cluster);
    }

    [Fact]
    public void Slow_responses_and_small_clock_differences_do_not_move_the_date()
    {
        using var cluster = new ClockedCluster(3);
        cluster.Start(1, 2, 3);
        cluster.Elect(1);
        ClockedCluster.Times first = cluster.ProposeForTimes();
        cluster.ClockErrors[2] = cluster.ClockErrors[3] = TimeSpan.FromMilliseconds(-50);
        cluster.Delay = TimeSpan.FromMilliseconds(400);
        cluster.Run(TimeSpan.FromSeconds(5));
        ClockedCluster.Times later = cluster.ProposeForTimes();
        Assert.Equal(later.Elapsed - first.Elapsed, later.Date - first.Date);
    }

    [Fact]
    public void A_node_that_started_from_a_snapshot_gives_later_commands_the_same_date_as_the_other_nodes()
    {
        using var cluster = new ClockedCluster(3) { EntriesPerSnapshot = 20 };
        cluster.Start(1, 2, 3);
        cluster.Elect(1);
        cluster.Kill(3);
        for (int i = 0; i < 50; i++) cluster.ProposeForTimes();
        cluster.Start(3);

        // The commands follow each other too closely for an idle leader's entry, which would also carry the date.
        for (int i = 0; i < 10; i++)
        {
            ClockedCluster.Times times = cluster.ProposeForTimes();
            cluster.RunUntil(() => cluster[3].AppliedIndex == cluster[1].AppliedIndex);
            Assert.Equal(times, cluster.TimesAt(3));
        }

        Assert.True(cluster[3].SnapshotIndex > 20);
    }

    private static void AssertDate(ClockedCluster cluster, TimeSpan error = default)
    {
        DateTimeOffset asked = cluster.TrueDate + error;
        Assert.InRange(cluster.ProposeForTimes().Date, asked - Tolerance, cluster.TrueDate + error + Tolerance);
    }
}
