using System.Collections.Concurrent;
using DEngine.Hosting.Tests.Engine;

namespace DEngine.Hosting.Tests.Store;

public sealed class LockFailoverTests
{
    [Fact]
    public async Task A_lock_has_one_holder_and_rising_fencing_numbers_while_the_leader_stops()
    {
        const int Rounds = 6;
        await using EngineCluster cluster = await EngineCluster.StartAsync(3);
        EmbeddedEngine leader = await cluster.LeaderAsync();
        IKeyValueClient[] followers = [.. cluster.Running.Where(engine => engine != leader).Select(engine => engine.Client)];
        IKeyValueClient[] contenders = [.. followers, .. followers, .. followers];
        ConcurrentQueue<long> fencingNumbers = [];
        Task stopped = Task.CompletedTask;
        int holders = 0;

        await Task.WhenAll(contenders.Select(ContendAsync)).WaitAsync(EngineCluster.WaitLimit * 2);

        await stopped;
        Assert.Equal(contenders.Length * Rounds, fencingNumbers.Distinct().Count());
        Assert.Equal(fencingNumbers.Order(), fencingNumbers);
        Assert.NotSame(leader, await cluster.LeaderAsync());

        async Task ContendAsync(IKeyValueClient store)
        {
            for (int round = 0; round < Rounds; round++)
            {
                await using KeyLock held = await store.LockAsync("busy", new KeyLockOptions { TimeToLive = TimeSpan.FromSeconds(30) });
                Assert.Equal(1, Interlocked.Increment(ref holders));
                fencingNumbers.Enqueue(held.FencingNumber);
                if (fencingNumbers.Count == contenders.Length * 2) stopped = cluster.StopNodeAsync(Array.IndexOf(cluster.Engines, leader) + 1);
                Assert.True((await store.CommitAsync(Txn.If(held.IsHeld).Then(Txn.Put("work", "done")))).Succeeded);
                Interlocked.Decrement(ref holders);
            }
        }
    }

    [Fact]
    [Trait("Size", "Long")]
    public async Task A_lease_keeps_its_key_through_a_failover_and_many_times_to_live()
    {
        TimeSpan timeToLive = TimeSpan.FromSeconds(6);
        await using EngineCluster cluster = await EngineCluster.StartAsync(3);
        EmbeddedEngine leader = await cluster.LeaderAsync();
        IKeyValueClient store = cluster.Running.First(engine => engine != leader).Client;
        await using KeyLease lease = await store.LeaseAsync(timeToLive);
        await store.PutAsync("kept", "x", new PutOptions { Lease = lease.Id });

        await cluster.StopNodeAsync(Array.IndexOf(cluster.Engines, leader) + 1);
        await store.PutAsync("hourglass", "x", timeToLive * 3);
        await EngineCluster.UntilAsync(async () => await store.GetAsync("hourglass") is null);

        Assert.False(lease.Lost.IsCancellationRequested);
        Assert.NotNull(await store.GetAsync("kept"));
    }
}
