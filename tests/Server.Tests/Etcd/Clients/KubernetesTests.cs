using System.Collections.Concurrent;
using DEngine.Server.Tests.Etcd.Support;
using DEngine.Server.Tests.Processes;
using Etcdserverpb;
using Google.Protobuf;
using Grpc.Core;
using Grpc.Net.Client;
using Xunit.Abstractions;
using Change = Mvccpb.Event;
using Pod = Mvccpb.KeyValue;

namespace DEngine.Server.Tests.Etcd.Clients;

/// <summary>The requests of Kubernetes' API server: guarded creates, updates and deletes, leases, paged lists, compactions and watches.</summary>
[Trait("Size", "Long")]
public sealed class KubernetesTests(ITestOutputHelper output)
{
    private const int Kills = 5, Writers = 8, Informers = 6, Pods = 30, WritesBetweenKills = 300;

    private readonly ConcurrentQueue<(long Revision, ByteString Key, ByteString Value)> _acknowledged = [];
    private readonly ConcurrentQueue<ByteString> _rejected = [];
    private readonly ConcurrentQueue<(long Revision, List<Pod> Pods)> _lists = [];
    private int _compactions;

    private static DateTime Deadline => DateTime.UtcNow.AddSeconds(20);

    [Fact]
    public async Task No_event_is_lost_duplicated_or_reordered_while_leaders_are_killed()
    {
        using TestedCluster cluster = await TestedCluster.StartAsync(3);
        using GrpcChannel first = Open(0), second = Open(1), third = Open(2);
        using CancellationTokenSource endOfLoad = new(), endOfWatches = new();
        GrpcChannel[] nodes = [first, second, third];
        long listed = (await ListAsync(first)).Revision;
        Informer[] informers = [.. Enumerable.Range(0, Informers).Select(node => new Informer(nodes, node, listed))];
        Task[] watching = [.. informers.Select(informer => informer.RunAsync(endOfWatches.Token))];
        Task[] load =
        [
            .. Enumerable.Range(0, Writers).Select(seed => RepeatAsync(nodes, seed, WriteAsync, pauseMs: 5, endOfLoad.Token)),
            RepeatAsync(nodes, Writers, async (node, _) => _lists.Enqueue(await ListAsync(node)), pauseMs: 100, endOfLoad.Token),
            RepeatAsync(nodes, Writers + 1, (node, _) => CompactAsync(node, informers.Min(informer => informer.Revision)), pauseMs: 1000, endOfLoad.Token),
        ];
        try
        {
            for (int kill = 0; kill <= Kills; kill++)
            {
                int goal = _acknowledged.Count + WritesBetweenKills;
                await UntilAsync(() => _acknowledged.Count >= goal, [.. load, .. watching]);
                if (kill < Kills) await cluster.RestartAsync(await cluster.KillLeaderAsync());
            }

            await endOfLoad.CancelAsync();
            await Task.WhenAll(load);

            // No watch covers this key, so only progress can bring the informers to its revision.
            using GrpcChannel fresh = Open(0);
            long end = (await new KV.KVClient(fresh).PutAsync(new() { Key = Bytes.Of("end") })).Header.Revision;
            _lists.Enqueue(await ListAsync(fresh));
            await UntilAsync(() => informers.All(informer => informer.Revision >= Math.Max(end, _lists.Last().Revision)), watching);
        }
        finally
        {
            await endOfLoad.CancelAsync();
            await endOfWatches.CancelAsync();
        }

        await Task.WhenAll(watching);
        Change[][] histories = [.. informers.Select(informer => informer.Events.Where(change => change.Kv.ModRevision <= _lists.Last().Revision).ToArray())];
        Assert.All(histories, history => Assert.Equal(histories[0], history));
        Check(histories[0]);
        Assert.NotEqual(0, _compactions);
        output.WriteLine($"{Kills} kills, {_acknowledged.Count} acknowledged writes, {histories[0].Length} events at each of {Informers} watchers, "
            + $"{informers.Sum(informer => informer.Resumptions)} resumptions, {_lists.Count} lists, {_compactions} compactions");

        GrpcChannel Open(int node) => TestedCluster.OpenChannel(cluster.Addresses[node]);
    }

    private static Task UntilAsync(Func<bool> isSo, Task[] running) => RealCluster.UntilAsync(async () =>
    {
        if (running.FirstOrDefault(task => task.IsCompleted) is { } failed) await failed;
        return isSo();
    });

    private static async Task RepeatAsync(GrpcChannel[] nodes, int seed, Func<GrpcChannel, Random, Task> step, int pauseMs, CancellationToken end)
    {
        for (Random random = new(seed); !end.IsCancellationRequested; await Task.Delay(pauseMs, CancellationToken.None))
        {
            try
            {
                await step(nodes[random.Next(nodes.Length)], random);
            }
            catch (RpcException error) when (Informer.IsOutage(error) || error.Status.Detail.EndsWith("has been compacted", StringComparison.Ordinal)
                || error.Status.Detail.EndsWith("lease not found", StringComparison.Ordinal))
            {
                // A write may or may not have happened. A slow list has lost its revision, or a slow write its lease.
                await Task.Delay(50, CancellationToken.None);
            }
        }
    }

    private static async Task<(long Revision, List<Pod> Pods)> ListAsync(GrpcChannel node)
    {
        List<Pod> pods = [];
        RangeRequest request = new() { Key = Bytes.Of(Informer.Prefix), RangeEnd = Bytes.Of(Informer.PrefixEnd), Limit = 7 };
        while (true)
        {
            RangeResponse page = await new KV.KVClient(node).RangeAsync(request, deadline: Deadline);
            if (request.Revision == 0) request.Revision = page.Header.Revision;
            pods.AddRange(page.Kvs);
            if (!page.More) return (request.Revision, pods);
            request.Key = Bytes.Of(pods[^1].Key.ToStringUtf8() + "\0");
        }
    }

    private async Task WriteAsync(GrpcChannel node, Random random)
    {
        KV.KVClient client = new(node);
        RangeRequest get = new() { Key = Bytes.Of($"{Informer.Prefix}{random.Next(Pods)}") };
        long revision = (await client.RangeAsync(get, deadline: Deadline)).Kvs.SingleOrDefault()?.ModRevision ?? 0;
        bool deletes = revision != 0 && random.Next(4) == 0;
        ByteString value = deletes ? ByteString.Empty : Bytes.Of($"{random.NextInt64():x}");
        long lease = random.Next(20) == 0 ? (await new Etcdserverpb.Lease.LeaseClient(node).LeaseGrantAsync(new() { TTL = 2 }, deadline: Deadline)).ID : 0;
        TxnRequest write = new()
        {
            Compare = { new Compare { Key = get.Key, Target = Compare.Types.CompareTarget.Mod, ModRevision = revision } },
            Success = { deletes
                ? new() { RequestDeleteRange = new() { Key = get.Key } }
                : new RequestOp { RequestPut = new() { Key = get.Key, Value = value, Lease = lease } } },
            Failure = { new RequestOp { RequestRange = get } },
        };
        Etcdserverpb.TxnResponse response = await client.TxnAsync(write, deadline: Deadline);
        if (response.Succeeded) _acknowledged.Enqueue((response.Header.Revision, get.Key, value));
        else if (!deletes) _rejected.Enqueue(value);
    }

    /// <summary>
    /// Compacts to a revision that all informers have reached. Their watches must survive, and later events need their previous values.
    /// </summary>
    private async Task CompactAsync(GrpcChannel node, long revision)
    {
        KV.KVClient client = new(node);
        RangeRequest get = new() { Key = Bytes.Of("compact_rev_key") };
        long version = (await client.RangeAsync(get, deadline: Deadline)).Kvs.SingleOrDefault()?.Version ?? 0;
        TxnRequest claim = new()
        {
            Compare = { new Compare { Key = get.Key, Target = Compare.Types.CompareTarget.Version, Version = version } },
            Success = { new RequestOp { RequestPut = new() { Key = get.Key, Value = Bytes.Of($"{revision}") } } },
            Failure = { new RequestOp { RequestRange = get } },
        };
        if (!(await client.TxnAsync(claim, deadline: Deadline)).Succeeded) return;
        await client.CompactAsync(new() { Revision = revision }, deadline: Deadline);
        _compactions++;
    }

    private void Check(Change[] history)
    {
        Assert.Equal(history.Select(change => change.Kv.ModRevision).Order(), history.Select(change => change.Kv.ModRevision));
        Assert.Empty(_acknowledged.Except(history.Select(change => (change.Kv.ModRevision, change.Kv.Key, change.Kv.Value))));
        ByteString[] values = [.. history.Where(change => change.Type == Change.Types.EventType.Put).Select(change => change.Kv.Value)];
        Assert.Distinct(values);
        Assert.Empty(values.Intersect(_rejected));

        // Each event follows from the one before it, and each list is the state at its revision.
        SortedDictionary<string, Pod> pods = new(StringComparer.Ordinal);
        Queue<Change> changes = new(history);
        foreach ((long revision, List<Pod> list) in _lists.OrderBy(list => list.Revision))
        {
            while (changes.TryPeek(out Change? change) && change.Kv.ModRevision <= revision)
            {
                string key = changes.Dequeue().Kv.Key.ToStringUtf8();
                Assert.Equal(pods.GetValueOrDefault(key), change.PrevKv);
                if (change.Type == Change.Types.EventType.Put) pods[key] = change.Kv;
                else Assert.True(pods.Remove(key), $"{key} was deleted twice");
            }

            Assert.Equal(pods.Values, list);
        }
    }
}
