using DEngine.Configuration;
using DEngine.Hosting.Tests.Engine;
using DEngine.Network.Access;

namespace DEngine.Hosting.Tests.Store;

/// <summary>Watches while members come and go.</summary>
public sealed class WatchClusterTests
{
    [Theory]
    [InlineData(StateMachineKind.Memory)]
    [InlineData(StateMachineKind.Faster)]
    public async Task After_a_snapshot_install_a_future_watch_gets_no_older_events_and_a_watch_that_missed_changes_ends(StateMachineKind kind)
    {
        await using EngineCluster cluster = await EngineCluster.StartAsync(2, options =>
        {
            SecondIsLearner(options);
            options.Storage.StateMachine = kind;
            options.Snapshot = new SnapshotOptions { MaxLogEntriesBeforeSnapshot = 20, RetainedLogEntries = 0 };
        });
        IKeyValueClient store = cluster.Any.Client;
        long seen = await cluster.Engines[1]!.Client.PutAsync("key", "seen");
        await cluster.StopNodeAsync(2);
        List<long> revisions = [];
        for (int i = 0; i < 60; i++)
        {
            revisions.Add(await store.PutAsync("key", $"{i}"));
            if (i == 5) await store.CompactAsync(revisions[i]);
        }

        await cluster.UntilLoggedAsync("Saved a snapshot");
        await cluster.StopNodeAsync(1);
        IKeyValueClient learner = (await cluster.StartNodeAsync(2)).Client;
        await using Watcher future = await Watcher.BeginAsync(learner, "key", new() { FromRevision = revisions[10] });
        await using Watcher overtaken = await Watcher.BeginAsync(learner, "key", new() { FromRevision = seen + 1 });
        Task<WatchBatch> first = future.NextChangeAsync(), lost = overtaken.NextChangeAsync();
        await cluster.StartNodeAsync(1);

        Assert.Equal("Put key=10", Watcher.Describe(await first));
        await future.ExpectAsync([.. Enumerable.Range(11, 49).Select(i => $"Put key={i}")]);
        await Assert.ThrowsAsync<RevisionCompactedException>(() => lost);
        await cluster.UntilLoggedAsync("Received a snapshot");
    }

    [Fact]
    [Trait("Size", "Long")]
    public async Task Without_a_leader_a_remote_caller_is_sent_elsewhere_and_an_embedded_watch_continues()
    {
        await using EngineCluster cluster = await EngineCluster.StartAsync(2, SecondIsLearner);
        EmbeddedEngine learner = cluster.Engines[1]!;
        await using Watcher embedded = await Watcher.BeginAsync(learner.Client, "key");
        await using Watcher remote = await Watcher.BeginAsync(learner.Parts.Store.ClientFor(Caller.Trusted), "key");
        Task<WatchBatch> next = embedded.NextChangeAsync();

        await cluster.StopNodeAsync(1);
        NotReadyException ended = await Assert.ThrowsAsync<NotReadyException>(remote.NextChangeAsync);
        await (await cluster.StartNodeAsync(1)).Client.PutAsync("key", "1");

        Assert.Contains("has not caught up with a leader", ended.Message, StringComparison.Ordinal);
        Assert.Equal("Put key=1", Watcher.Describe(await next));
    }

    [Fact]
    public async Task A_removed_member_ends_its_watches()
    {
        await using EngineCluster cluster = await EngineCluster.StartAsync(2, SecondIsLearner);
        await using Watcher watcher = await Watcher.BeginAsync(cluster.Engines[1]!.Client, "key");
        Task<WatchBatch> next = watcher.NextChangeAsync();

        await cluster.Any.RemoveMemberAsync(2);

        Assert.Contains("is not a member", (await Assert.ThrowsAsync<NotReadyException>(() => next)).Message, StringComparison.Ordinal);
    }

    /// <summary>A reader is given the store's own memory, so the test can flip a bit in it. The digests differ once that version is dropped.</summary>
    [Fact]
    public async Task A_node_with_an_unresolved_digest_mismatch_ends_its_watches()
    {
        await using EngineCluster cluster = await EngineCluster.StartAsync(2);
        EmbeddedEngine leader = await cluster.LeaderAsync();
        IKeyValueClient store = leader.Client;
        await store.PutAsync("damaged", "1");
        await using Watcher watcher = await Watcher.BeginAsync(store, "key");
        Task<WatchBatch> next = watcher.NextChangeAsync();

        FaultyMemory.FlipBit(leader, "damaged");
        Task writing = ReplaceAndCompactAsync();

        await Assert.ThrowsAsync<NotReadyException>(() => next);
        await EngineCluster.UntilAsync(() => cluster.Running.Any(engine => engine.Metrics.DoubtIndex > 0));
        await Task.WhenAny(writing);

        async Task ReplaceAndCompactAsync()
        {
            await store.PutAsync("damaged", "2");
            await store.CompactAsync(await store.PutAsync("other", "1"));
        }
    }

    [Fact]
    public async Task A_witness_rejects_a_watch()
    {
        await using EngineCluster cluster = await EngineCluster.StartAsync(3, options => options.Cluster.InitialCluster[2].Witness = true);

        NotReadyException rejected =
            await Assert.ThrowsAsync<NotReadyException>(() => Watcher.BeginAsync(cluster.Engines[2]!.Client, "key", new() { FromRevision = 1 }));

        Assert.Contains("witness", rejected.Message, StringComparison.Ordinal);
    }

    /// <summary>Node 2 loses power and node 3 is gone, while node 1 keeps running with its watch.</summary>
    [Fact]
    [Trait("Size", "Long")]
    public async Task An_accepted_loss_ends_a_watch_because_revisions_may_be_used_again()
    {
        await using EngineCluster cluster = await EngineCluster.StartAsync(3, options =>
        {
            EngineCluster.Quick(options);
            options.Persistence.Strategy = PersistenceStrategy.MemFirst;
        });
        await cluster.Engines[1]!.Client.PutAsync("key", "1");
        await using Watcher watcher = await Watcher.BeginAsync(cluster.Any.Client, "key");
        Task<WatchBatch> next = watcher.NextChangeAsync();
        Dictionary<string, byte[]> killed = RecoveryTests.FilesOf(cluster, 2);
        for (int node = 2; node <= 3; node++) await cluster.StopNodeAsync(node);
        await EngineCluster.UntilAsync(() => cluster.Any.Leader is null);
        RecoveryTests.PutBack(cluster, 2, killed);
        cluster.MachineRun = 2;
        EmbeddedEngine waiting = await cluster.StartNodeAsync(2);
        await cluster.UntilLoggedAsync("No leader can be elected without node 3");

        await waiting.AcceptLossAsync([3]);

        Assert.Equal(ErrorCodes.HistoryChanged, (await Assert.ThrowsAsync<InvalidRequestException>(() => next)).Code);
    }

    /// <summary>The only voter remains the leader whatever the timeouts are.</summary>
    private static void SecondIsLearner(DEngineOptions options)
    {
        EngineCluster.Quick(options);
        (options.Cluster.InitialCluster[1].Role, options.Cluster.InitialCluster[1].Status) = (MemberRole.Learner, MemberStatus.ReadOnly);
    }
}
