using System.Diagnostics;
using DEngine.Server.Tests.Limits;
using DEngine.Server.Tests.Processes;
using Xunit.Abstractions;

namespace DEngine.Server.Tests.Situations;

/// <summary>Leases on real processes, in situations where users of other systems have seen keys expire too early, or never.</summary>
[Trait("Size", "Long")]
[Collection(nameof(Flood))]
public sealed class LeaseSituationTests(ITestOutputHelper output)
{
    [Fact]
    public async Task No_renewed_key_is_lost_when_a_leader_resumes_after_being_frozen_for_three_times_the_TTL()
    {
        const int Leases = 20;
        TimeSpan timeToLive = TimeSpan.FromSeconds(5);
        using RealCluster cluster = await RealCluster.StartAsync(3, RealCluster.DefaultTimeouts);
        int frozen = await cluster.LeaderAsync();
        await using DEngineClient client = cluster.ClientOf(StoreCluster.OthersThan(frozen));
        using CancellationTokenSource enough = new();
        List<Task<int>> renewing = [];
        for (int i = 0; i < Leases; i++)
        {
            LeaseInfo lease = await client.GrantLeaseAsync(timeToLive);
            await client.PutAsync($"renewed/{i}", "value", new PutOptions { Lease = lease.Id });
            renewing.Add(RenewAsync(client, lease, enough.Token));
        }

        await client.PutAsync("abandoned", "value", timeToLive);
        await cluster[frozen].SignalAsync("STOP");
        await Task.Delay(3 * timeToLive);
        await RealCluster.UntilAsync(async () => await client.GetAsync("abandoned") is null);
        await cluster[frozen].SignalAsync("CONT");

        // Wait a full TTL twice, with the old leader first as a follower and then as the leader again. If it still acts on lease deadlines from
        // before the freeze, keys expire in that time.
        await Task.Delay(timeToLive);
        await cluster.MakeLeaderAsync(frozen);
        await Task.Delay(timeToLive);
        for (int node = 1; node <= 3; node++)
        {
            await using DEngineClient reader = cluster.ClientOf(node);
            Assert.Equal(Leases, (await reader.GetRangeAsync(KeyRange.Prefix("renewed/"))).Entries.Count);
        }

        await enough.CancelAsync();
        output.WriteLine($"{Leases} keys lived through {(await Task.WhenAll(renewing)).Sum()} renewals, and the one without any ended.");
    }

    [Fact]
    public async Task A_key_expires_after_its_TTL_of_leader_time_although_each_leader_is_killed_before_that()
    {
        TimeSpan timeToLive = TimeSpan.FromSeconds(10), killInterval = TimeSpan.FromSeconds(4), second = TimeSpan.FromSeconds(1);
        using RealCluster cluster = await RealCluster.StartAsync(3, RealCluster.DefaultTimeouts);
        using NodeInspector inspector = new(cluster);
        await using DEngineClient client = cluster.ClientOf(1, 2, 3);
        var clock = Stopwatch.StartNew();
        await client.PutAsync("key", "value", timeToLive);

        // Time with a leader is counted between linearizable reads that found the key. They write nothing, so they do not advance the lease clock.
        (TimeSpan led, TimeSpan killedAt, int kills) = (TimeSpan.Zero, TimeSpan.Zero, 0);
        for (bool exists = true; exists && await client.GetAsync("key") is not null;)
        {
            for (TimeSpan since = clock.Elapsed, seen = since; exists && (seen < killedAt + killInterval || seen < since + second);)
            {
                await Task.Delay(50);
                TimeSpan asked = clock.Elapsed;
                exists = await client.GetAsync("key") is not null;
                if (exists) (led, seen) = (led + asked - seen, asked);
            }

            // The lease clock loses the time since a killed leader's last entry. That is at most a twentieth of the remaining TTL for each kill.
            Assert.True(led < timeToLive + (kills * timeToLive / 20) + second, $"the key is there after {led.TotalSeconds:0.0} s under {kills + 1} leaders");
            if (!exists) break;
            for (int node = 1; node <= 3; node++) await inspector.ReadyAsync(node);
            int leader = await cluster.LeaderAsync();
            await cluster[leader].KillAsync();
            (killedAt, kills) = (clock.Elapsed, kills + 1);
            cluster.Start(leader);
        }

        output.WriteLine($"The key ended after {clock.Elapsed.TotalSeconds:0.0} s and {kills} kills; a leader was seen for {led.TotalSeconds:0.0} s of them.");
        Assert.True(clock.Elapsed >= timeToLive, $"the key ended after {clock.Elapsed.TotalSeconds:0.0} s");
        Assert.True(kills >= 2, $"only {kills} leaders were killed in the key's life");
    }

    [Fact]
    public async Task A_key_with_a_time_to_live_arrives_by_snapshot_and_expires_when_that_node_leads()
    {
        TimeSpan timeToLive = TimeSpan.FromSeconds(20);
        using RealCluster cluster = await RealCluster.StartAsync(3, StoreCluster.ShortLog + RealCluster.DefaultTimeouts);
        using NodeInspector inspector = new(cluster);
        int late = StoreCluster.OthersThan(await cluster.LeaderAsync())[0];
        await cluster[late].KillAsync();
        await using DEngineClient writer = cluster.ClientOf(StoreCluster.OthersThan(late));
        var clock = Stopwatch.StartNew();
        long revision = await writer.PutAsync("short", "value", timeToLive);
        await writer.PutManyAsync("other/", 700);
        await cluster.UntilDroppedAsync(StoreCluster.OthersThan(late), revision);

        cluster.Start(late, "env", "LOG_LEVEL=info");
        Assert.InRange(await cluster.ReceivedSnapshotAsync(late), revision, long.MaxValue);
        await cluster.MakeLeaderAsync(late);
        await using DEngineClient client = cluster.ClientOf(late);
        Assert.Equal(revision, (await client.GetAsync("short"))?.Revision);

        await using RunningWatch watch = new(client, "short", new() { FromRevision = revision + 1 });
        await watch.UntilAsync(revision + 1);
        output.WriteLine($"The key with {timeToLive.TotalSeconds} s to live ended after {clock.Elapsed.TotalSeconds:0.0} s.");
        Assert.True(clock.Elapsed >= timeToLive, $"the key ended after {clock.Elapsed.TotalSeconds:0.0} s");
        Assert.Equal(KeyEventType.Delete, Assert.Single(Assert.Single(watch.Batches).Events).Type);
        Assert.Equal(late, await cluster.LeaderAsync());
        Assert.Null(await writer.GetAsync("short"));
        Assert.Empty(await client.ListLeasesAsync().ToListAsync());
        Assert.Null(await inspector.FindDifferenceAsync());
    }

    /// <returns>The number of renewals.</returns>
    private static async Task<int> RenewAsync(DEngineClient client, LeaseInfo lease, CancellationToken enough)
    {
        int renewals = 0;
        for (; !enough.IsCancellationRequested; renewals++)
        {
            Assert.NotNull(await client.RenewLeaseAsync(lease.Id, CancellationToken.None));
            await Task.Delay(lease.TimeToLive / 3, CancellationToken.None);
        }

        return renewals;
    }
}
