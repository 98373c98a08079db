using System.Collections.Concurrent;
using DEngine.Server.Tests.Etcd.Support;
using DEngine.Server.Tests.Processes;
using dotnet_etcd;
using Etcdserverpb;
using Grpc.Core;

namespace DEngine.Server.Tests.Etcd.Clients;

/// <summary>Each library holds a watch, a lease and a lock while the leader is killed, and keeps using them afterwards.</summary>
[Trait("Size", "Long")]
public sealed class LibraryTests
{
    [FactWith("python3:etcd3")]
    public Task Pythons_etcd3_works() => RunScriptAsync("python3:etcd3", "with_etcd3.py", takesManyEndpoints: false);

    [FactWith("python3:etcd3gw")]
    public Task Pythons_etcd3gw_works() => RunScriptAsync("python3:etcd3gw", "with_etcd3gw.py", takesManyEndpoints: false);

    [FactWith("node:etcd3")]
    public Task Npms_etcd3_works() => RunScriptAsync("node:etcd3", "with_etcd3.js", takesManyEndpoints: true);

    [Fact]
    public async Task Dotnet_etcd_works()
    {
        using TestedCluster cluster = await TestedCluster.StartAsync(3);

        // The library connects to the first endpoint that responds.
        int leader = await cluster.LeaderAsync();
        string endpoints =
            string.Join(',', cluster.Addresses.OrderBy(address => address != cluster.Addresses[leader - 1]).Select(address => $"http://{address}"));
        using EtcdClient client = new(endpoints, configureChannelOptions: options => options.Credentials = ChannelCredentials.Insecure);
        ConcurrentQueue<string> seen = [];

        long start = (await client.PutAsync("app/a", "1")).Header.Revision;
        await client.WatchAsync(
            new WatchRequest { CreateRequest = new() { Key = Bytes.Of("app/"), RangeEnd = Bytes.Of("app0"), StartRevision = start } },
            (WatchResponse response) =>
            {
                foreach (Mvccpb.Event change in response.Events) seen.Enqueue($"{change.Type} {change.Kv.Key.ToStringUtf8()}={change.Kv.Value.ToStringUtf8()}");
            });
        long lease = (await client.LeaseGrantAsync(new() { TTL = 120 })).ID;
        await client.PutAsync(new PutRequest { Key = Bytes.Of("app/b"), Value = Bytes.Of("2"), Lease = lease });
        V3Lockpb.LockResponse held = await client.LockAsync(new V3Lockpb.LockRequest { Name = Bytes.Of("report"), Lease = lease });
        V3Electionpb.CampaignResponse won = await client.CampaignAsync(
            new V3Electionpb.CampaignRequest { Name = Bytes.Of("chief"), Value = Bytes.Of("one"), Lease = lease });
        await RealCluster.UntilAsync(() => Task.FromResult(seen.Count == 2));

        await cluster.KillLeaderAsync();

        Assert.Equal("2", await client.GetValAsync("app/b"));
        long other = (await client.LeaseGrantAsync(new() { TTL = 120 })).ID;
        Task<V3Lockpb.LockResponse> waiting = client.LockAsync(new V3Lockpb.LockRequest { Name = Bytes.Of("report"), Lease = other });
        await RealCluster.UntilAsync(async () => (await client.GetRangeAsync("report/")).Count == 2);
        Assert.False(waiting.IsCompleted);
        await client.UnlockAsync(new V3Lockpb.UnlockRequest { Key = held.Key });
        Assert.Equal($"report/{other:x}", (await waiting.WaitAsync(RealCluster.WaitLimit)).Key.ToStringUtf8());
        await client.ProclaimAsync(new V3Electionpb.ProclaimRequest { Leader = won.Leader, Value = Bytes.Of("two") });
        Assert.Equal("two", (await client.LeaderAsync(new V3Electionpb.LeaderRequest { Name = Bytes.Of("chief") })).Kv.Value.ToStringUtf8());
        await client.LeaseRevokeAsync(new() { ID = lease });
        await RealCluster.UntilAsync(() => Task.FromResult(seen.Count >= 3));
        Assert.Equal(["Put app/a=1", "Put app/b=2", "Delete app/b="], seen);
    }

    private static async Task RunScriptAsync(string library, string name, bool takesManyEndpoints)
    {
        using TestedCluster cluster = await TestedCluster.StartAsync(3);
        string endpoints = takesManyEndpoints ? string.Join(',', cluster.Addresses) : await cluster.FollowerAddressAsync();
        using Tool script = new(Programs.Find(library)!, [Path.Combine(AppContext.BaseDirectory, "Etcd", "Clients", "Scripts", name), endpoints]);
        await script.UntilPrintedAsync("ready");

        await cluster.KillLeaderAsync();

        await script.In.WriteLineAsync("killed");
        Assert.True(await script.EndAsync() == 0, $"{script}");
        Assert.Equal("ready\ndone\n", script.Out);
    }
}
