using System.Buffers;
using DEngine.Core.Persistence;
using DEngine.Protocol.KeyValue;
using DEngine.Protocol.Log;
using DEngine.Protocol.Messages;
using DEngine.Protocol.Primitives;
using DEngine.Storage.Disk;
using DEngine.Storage.Faster.KeyValue;
using DEngine.Storage.Faster.Log;

namespace DEngine.Server.Tests.Storage;

/// <summary>
/// A process that uses FASTER, or runs a cluster, while its thread pool is blocked. It exits without closing anything, so its files can be inspected.
/// </summary>
internal static class BlockedPool
{
    public const string Verb = "blocked-pool";
    public const int Writes = 200;

    public static int Run(string part, string directory)
    {
        Assert.True(ThreadPool.SetMinThreads(1, 1) && ThreadPool.SetMaxThreads(1, 1));
        if (part == "cluster") return KeepLeader();
        if (part == "calls") return Call();
        ThreadPool.QueueUserWorkItem(_ => Thread.Sleep(Timeout.Infinite));
        if (part == "log") WriteLog(new FasterLogStorage(new RealDisk(directory)));
        else WriteState(new FasterKeyValueStore(directory, new() { MemoryBytes = 4 << 20, SegmentBytes = 4 << 20, GarbageBytes = 4 << 20 }));
        return (int)ThreadPool.CompletedWorkItemCount;
    }

    /// <summary>Only the leader expires the key, by a commit, and only after it has led for longer than any election timeout.</summary>
    private static int KeepLeader()
    {
        EmbeddedTestCluster cluster = EmbeddedTestCluster.StartAsync(3).Result;
        EmbeddedEngine leader = cluster.WaitForLeaderAsync().Result;
        leader.Client.PutAsync("brief", "", TimeSpan.FromSeconds(7)).AsTask().Wait();
        foreach (EmbeddedEngine engine in cluster.Running) Assert.NotNull(engine.Client.GetAsync("brief").AsTask().Result);
        long term = leader.Metrics.Term;

        var release = new TaskCompletionSource();
        ThreadPool.QueueUserWorkItem(_ => release.Task.Wait());
        foreach (EmbeddedEngine engine in cluster.Running)
        {
            while (engine.Client.GetAsync("brief", ReadConsistency.Eventual).AsTask().Result is not null) Thread.Sleep(50);
        }

        Assert.True(ThreadPool.PendingWorkItemCount > 0 && leader.Metrics.IsLeader);
        Assert.Equal(term, leader.Metrics.Term);
        release.SetResult();
        cluster.DisposeAsync().AsTask().Wait();
        return 0;
    }

    /// <summary>Calls the leader and a follower from 50 concurrent threads.</summary>
    private static int Call()
    {
        EmbeddedTestCluster cluster = EmbeddedTestCluster.StartAsync(2, new EngineServices { RequestTimeout = TimeSpan.FromSeconds(60) }).Result;
        foreach (EmbeddedEngine engine in cluster.Running) engine.Client.PutAsync("ready", "").AsTask().Wait();
        var release = new TaskCompletionSource();
        ThreadPool.QueueUserWorkItem(_ => release.Task.Wait());
        Thread[] callers = [.. Enumerable.Range(0, 50).Select(caller => new Thread(() => Call(cluster.Running.ElementAt(caller % 2).Client, $"{caller}/")))];
        foreach (Thread caller in callers) caller.Start();
        foreach (Thread caller in callers) caller.Join();
        Assert.True(ThreadPool.PendingWorkItemCount > 0);
        release.SetResult();
        cluster.DisposeAsync().AsTask().Wait();
        return 0;
    }

    private static void Call(IKeyValueClient store, string key)
    {
        long revision = store.PutAsync(key, "first").AsTask().Result;
        Assert.Equal(revision, store.GetAsync(key).AsTask().Result?.Revision);
        Assert.True(store.CompareAndSwapAsync(key, "first", "second").AsTask().Result.Succeeded);
        Assert.Single(store.ScanAsync(key).AsTask().Result.Entries);
        LeaseInfo lease = store.GrantLeaseAsync(TimeSpan.FromMinutes(1)).AsTask().Result;
        Assert.NotNull(store.RenewLeaseAsync(lease.Id).AsTask().Result);
        Assert.Equal("second", store.CommitAsync(Txn.Do(Txn.Get(key), Txn.Put(key, "third"))).AsTask().Result.Responses[0].Entry?.ValueText);
        Assert.True(store.DeleteAsync(key).AsTask().Result.Succeeded);
        Assert.Empty(store.GetRangeAsync(KeyRange.Prefix(key)).AsTask().Result.Entries);
    }

    private static void WriteLog(FasterLogStorage log)
    {
        log.Open(_ => { });
        for (long index = 1; index <= Writes; index++)
        {
            var batch = new PersistBatch { Ticket = index, DropBefore = index % 50 == 0 ? index - 9 : null };
            batch.Add(new Entry(new LogPosition(1, index), EntryKind.Command, new byte[60_000]));
            log.Write(batch);
            log.Sync();
        }
    }

    private static void WriteState(FasterKeyValueStore store)
    {
        for (long index = 1; index <= Writes; index++)
        {
            KeyValueCommand put = KeyValueCommand.Put(index == 1 ? "cold"u8 : "hot"u8, new byte[1 << 20]);
            byte[] command = new byte[put.Size];
            put.Write(command);
            store.Apply(new(index), command, new ArrayBufferWriter<byte>());
            store.Publish(index);
            Assert.True(store.TryGet("cold"u8, out _));
        }
    }
}
