using DEngine.Server.Tests.Etcd.Support;
using DEngine.Server.Tests.Processes;

namespace DEngine.Server.Tests.Etcd.Clients;

/// <summary>The commands of etcdctl that work on keys.</summary>
public sealed class EtcdctlTests
{
    [FactWith("etcdctl")]
    public async Task Keys_transactions_history_and_leases_work()
    {
        using TestedCluster cluster = await TestedCluster.StartAsync(1);
        Etcdctl ctl = new(cluster.Addresses);

        long first = await ctl.PutAsync("app/a", "1");
        Assert.Equal("OK app/a 1", await ctl.RunAsync("put app/a 2 --prev-kv"));
        Assert.Equal("SUCCESS OK app/a 2", await ctl.RunAsync("txn", "value(\"app/a\") = \"2\"\n\nput app/b 3\nget app/a\n\ndel app/a\n\n"));
        Assert.Equal("app/b 3 app/a 2", await ctl.RunAsync("get app/ --prefix --order=DESCEND"));
        Assert.Equal("app/a 1", await ctl.RunAsync($"get app/a --rev={first}"));

        using Tool watch = ctl.Start($"watch app/ --prefix --rev={first}");
        string lease = await ctl.GrantAsync(600);
        Assert.Equal("OK", await ctl.RunAsync($"put app/c 4 --lease={lease}"));
        Assert.Matches(@"granted with TTL\(600s\), remaining\(\d+s\), attached keys\(\[app/c\]\)", await ctl.RunAsync($"lease timetolive {lease} --keys"));
        Assert.Equal($"found 1 leases {lease}", await ctl.RunAsync("lease list"));
        Assert.Equal($"lease {lease} keepalived with TTL(600)", await ctl.RunAsync($"lease keep-alive {lease} --once"));
        Assert.Equal($"lease {lease} revoked", await ctl.RunAsync($"lease revoke {lease}"));
        await watch.UntilPrintedAsync("DELETE\napp/c");
        Assert.Equal("PUT app/a 1 PUT app/a 2 PUT app/b 3 PUT app/c 4 DELETE app/c", Etcdctl.OneLine(watch.Out));

        Assert.Equal("2", await ctl.RunAsync("del app/ --prefix"));
        long last = await ctl.PutAsync("end", "1");
        Assert.Equal($"compacted revision {last}", await ctl.RunAsync($"compaction {last}"));
        Assert.Contains("required revision has been compacted", await ctl.FailAsync($"get app/a --rev={first}"), StringComparison.Ordinal);
    }

    [FactWith("etcdctl")]
    [Trait("Size", "Long")]
    public async Task Watches_leases_locks_and_elections_outlive_the_leader()
    {
        using TestedCluster cluster = await TestedCluster.StartAsync(3);
        Etcdctl ctl = new(cluster.Addresses), atFollower = new(await cluster.FollowerAddressAsync());
        long start = await ctl.PutAsync("w/a", "before");

        // etcdctl spreads its calls over the endpoints, so of several watches some are at the leader.
        using Tool watch1 = ctl.Start($"watch w/ --prefix --rev={start}"), watch2 = ctl.Start($"watch w/ --prefix --rev={start}");
        using Tool interactive = ctl.Start("watch -i");
        await interactive.In.WriteAsync($"watch w/a --rev={start}\nwatch w/b --rev={start}\n");
        await interactive.In.FlushAsync();
        using Tool holder = ctl.Start("lock report --ttl=30"), winner = ctl.Start("elect chief one");
        await holder.UntilPrintedAsync("report/");
        await winner.UntilPrintedAsync("one");
        using Tool waiter = atFollower.Start("lock report --ttl=30"), rival = atFollower.Start("elect chief two"), listener = ctl.Start("elect chief --listen");
        await RealCluster.UntilAsync(async () => await CountAsync(ctl, "report/") == 2 && await CountAsync(ctl, "chief/") == 2);
        await listener.UntilPrintedAsync("one");
        string kept = await ctl.GrantAsync(15);
        using Tool keepAlive = ctl.Start($"lease keep-alive {kept}");
        await ctl.RunAsync($"put kept 1 --lease={kept}");
        await ctl.RunAsync($"put abandoned 1 --lease={await ctl.GrantAsync(20)}");
        foreach (Tool watch in (Tool[])[watch1, watch2, interactive]) await watch.UntilPrintedAsync("before");

        await cluster.KillLeaderAsync();

        await ctl.PutAsync("w/b", "after");
        await RealCluster.UntilAsync(async () => await ctl.RunAsync("get abandoned") == "");
        Assert.Equal("kept 1", await ctl.RunAsync("get kept"));
        foreach (Tool watch in (Tool[])[watch1, watch2, interactive])
        {
            await watch.UntilPrintedAsync("after");
            Assert.Equal("PUT w/a before PUT w/b after", Etcdctl.OneLine(watch.Out));
        }

        Assert.Equal(("", ""), (waiter.Out, rival.Out));
        Assert.Equal((0, 0), (await holder.InterruptAsync(), await winner.InterruptAsync()));
        await waiter.UntilPrintedAsync("report/");
        await rival.UntilPrintedAsync("two");
        await listener.UntilPrintedAsync("two");
        Assert.Equal("ran", await ctl.RunAsync("lock other -- echo ran"));
    }

    [FactWith("etcdctl")]
    [Trait("Size", "Long")]
    public async Task A_mirror_gets_the_keys_and_then_their_changes()
    {
        using TestedCluster source = await TestedCluster.StartAsync(1), mirror = await TestedCluster.StartAsync(1);
        Etcdctl from = new(source.Addresses), to = new(mirror.Addresses);
        await from.PutAsync("m/a", "1");
        await from.PutAsync("other", "1");

        using Tool mirroring = from.Start($"make-mirror --prefix=m/ {mirror.Addresses[0]}");

        await RealCluster.UntilAsync(async () => await to.RunAsync("get a --from-key") == "m/a 1");
        await from.PutAsync("m/b", "2");
        await from.RunAsync("del m/a");
        await RealCluster.UntilAsync(async () => await to.RunAsync("get a --from-key") == "m/b 2");
    }

    private static async Task<int> CountAsync(Etcdctl ctl, string prefix) =>
        (await ctl.JsonAsync($"get {prefix} --prefix")).GetProperty("count").GetInt32();
}
