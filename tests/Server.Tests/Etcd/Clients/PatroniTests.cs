using DEngine.Server.Tests.Etcd.Support;

namespace DEngine.Server.Tests.Etcd.Clients;

[Trait("Size", "Long")]
public sealed class PatroniTests
{
    [FactWith("patroni", "pg_controldata", "psql", "etcdctl")]
    public async Task The_database_fails_over_once_when_its_primary_dies_and_never_because_of_the_store()
    {
        using TestedCluster store = await TestedCluster.StartAsync(3);
        using Tool leaders = new Etcdctl(store.Addresses).Start("watch /service/shop/leader --rev=1");
        using PatroniCluster patroni = new(store.Addresses);
        await UntilAsync(async () => await patroni.StatesAsync() is { Length: 3 } states && states.Count(state => state.IsPrimary) == 1);
        DatabaseState[] before = await patroni.StatesAsync();
        int primary = before.Single(state => state.IsPrimary).Node;
        Assert.NotNull(await patroni.SqlAsync(primary, "create table orders (id int); insert into orders values (1)"));

        int killed = await store.KillLeaderAsync();
        await OutlastLeaseAsync();
        await store.RestartAsync(killed);
        for (int node = 1; node <= 3; node++)
        {
            await store.StopAsync(node);
            await store.RestartAsync(node);
        }

        await OutlastLeaseAsync();

        // A demotion restarts the server, and a promotion begins a timeline.
        Assert.True((await patroni.StatesAsync()).SequenceEqual(before), patroni.Logs);
        Assert.Equal($"PUT /service/shop/leader pg{primary}", Etcdctl.OneLine(leaders.Out));
        foreach (DatabaseState state in before) await UntilAsync(async () => await patroni.SqlAsync(state.Node, "select count(*) from orders") == "1");

        patroni.Kill(primary);

        await UntilAsync(async () => (await patroni.StatesAsync()).Any(state => state.IsPrimary));
        int successor = (await patroni.StatesAsync()).Single(state => state.IsPrimary).Node;
        Assert.NotNull(await patroni.SqlAsync(successor, "insert into orders values (2)"));
        await UntilAsync(async () => await patroni.SqlAsync(3 - primary - successor, "select count(*) from orders") == "2");
        await OutlastLeaseAsync();
        Assert.Equal([before[0].Timeline + 1, before[0].Timeline + 1], (await patroni.StatesAsync()).Select(state => state.Timeline));
        Assert.Equal($"PUT /service/shop/leader pg{primary} DELETE /service/shop/leader PUT /service/shop/leader pg{successor}", Etcdctl.OneLine(leaders.Out));

        Task UntilAsync(Func<Task<bool>> isSo) => Waiting.UntilAsync(isSo, () => patroni.Logs, limit: TimeSpan.FromMinutes(4));
    }

    /// <summary>A failover that must not happen gives no condition to wait for. It would have begun when the primary's lease ran out.</summary>
    private static Task OutlastLeaseAsync() => Task.Delay(TimeSpan.FromSeconds(PatroniCluster.TimeToLiveSeconds + 5));
}
