using DEngine.Configuration;
using DEngine.Directories;
using DEngine.Hosting.Tests.Engine;
using DEngine.Protocol.Identity;
using DEngine.Protocol.Messages;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;

namespace DEngine.Hosting.Tests.Store;

/// <summary>Fencing tokens keep increasing, and a lock keeps a single holder, when a cluster continues from an earlier state.</summary>
public sealed class FencingTests
{
    private static readonly KeyLockOptions Short = new() { TimeToLive = TimeSpan.FromSeconds(4) };

    private long _token;

    [Fact]
    public async Task Tokens_increase_when_one_backup_is_restored_twice_on_each_node_separately()
    {
        await using EngineCluster cluster = await EngineCluster.StartAsync(3);
        await using var remote = DEngineClient.Connect($"{cluster.EndpointOf(2)},requestTimeout=60s");
        using var backup = new MemoryStream();
        await cluster.Any.Client.PutAsync("key", "1");
        await cluster.Any.WriteSnapshotAsync(backup);
        await TakeTokensAsync(remote, cluster.Any.Client);
        for (int restores = 0; restores < 2; restores++)
        {
            await RestoreAsync(cluster, backup);
            await Task.WhenAll(Enumerable.Range(1, 3).Select(node => cluster.StartNodeAsync(node)));
            await TakeTokensAsync(remote, cluster.Any.Client);
        }
    }

    [Fact]
    public async Task Tokens_increase_after_a_recovery_from_a_node_that_was_behind()
    {
        await using EngineCluster cluster = await EngineCluster.StartAsync(1);
        await cluster.Any.Client.PutAsync("key", "1");
        Dictionary<string, byte[]> behind = RecoveryTests.FilesOf(cluster, 1);
        await TakeTokensAsync(cluster.Any.Client);
        await cluster.StopNodeAsync(1);
        RecoveryTests.PutBack(cluster, 1, behind);
        using (var directory = new OfflineDirectory(cluster.DirectoryOf(1))) _ = OfflineBackups.Recover(directory, rootPassword: null);

        await TakeTokensAsync((await cluster.StartNodeAsync(1)).Client);
    }

    /// <summary>Node 1 is down while the tokens are issued. Node 2 then loses them in a power loss, and node 3 is gone.</summary>
    [Fact]
    public async Task Tokens_increase_after_an_accepted_loss()
    {
        await using EngineCluster cluster = await EngineCluster.StartAsync(3, options =>
        {
            EngineCluster.Quick(options);
            options.Persistence.Strategy = PersistenceStrategy.MemFirst;
        });
        await cluster.Engines[1]!.Client.PutAsync("key", "1");
        await cluster.StopNodeAsync(1);
        await cluster.LeaderAsync();
        Dictionary<string, byte[]> killed = RecoveryTests.FilesOf(cluster, 2);
        await TakeTokensAsync(cluster.Any.Client);
        for (int node = 2; node <= 3; node++) await cluster.StopNodeAsync(node);
        RecoveryTests.PutBack(cluster, 2, killed);
        await cluster.StartNodeAsync(1);
        cluster.MachineRun = 2;
        EmbeddedEngine waiting = await cluster.StartNodeAsync(2);
        await using var remote = DEngineClient.Connect($"{cluster.EndpointOf(1)},requestTimeout=60s");
        await remote.GetAsync("key", ReadConsistency.Eventual);
        await cluster.UntilLoggedAsync("No leader can be elected without node 3");

        await waiting.AcceptLossAsync([3]);
        await TakeTokensAsync(remote, waiting.Client);

        // The etcd API reports this token as the write's revision.
        long revision = await waiting.Client.PutAsync("key", "2");
        AssertIncreased(waiting.Parts.Store.Jumps.TokenOf(revision));
    }

    [Fact]
    public async Task The_tokens_of_a_leader_service_increase_across_restores_and_restarts()
    {
        await using EngineCluster cluster = await EngineCluster.StartAsync(1);
        using var backup = new MemoryStream();
        await cluster.Any.Client.PutAsync("key", "1");
        await cluster.Any.WriteSnapshotAsync(backup);
        await cluster.StopNodeAsync(1);
        for (int starts = 0; starts < 5; starts++)
        {
            if (starts is 2 or 4) await RestoreAsync(cluster, backup);
            var token = new TaskCompletionSource<long>(TaskCreationOptions.RunContinuationsAsynchronously);
            HostApplicationBuilder builder = Host.CreateEmptyApplicationBuilder(null);
            builder.Services.AddSingleton(token).AddLeaderHostedService<Duty>();
            builder.Services.AddDEngine(options => (options.Cluster, options.Election) = (cluster.OptionsOf(1).Cluster, cluster.OptionsOf(1).Election));
            using IHost host = builder.Build();
            await host.StartAsync();
            AssertIncreased(await token.Task.WaitAsync(EngineCluster.WaitLimit));
            await host.StopAsync();
        }
    }

    /// <summary>The old holder cannot reach the restored cluster, so only its time to live ends its hold.</summary>
    [Fact]
    public async Task A_restored_cluster_grants_a_lock_only_after_a_holder_that_it_does_not_know_has_lost_it()
    {
        await using EngineCluster old = await EngineCluster.StartAsync(1);
        await using var remote = DEngineClient.Connect(old.EndpointOf(1));
        using var backup = new MemoryStream();
        await remote.PutAsync("key", "1");
        await old.Any.WriteSnapshotAsync(backup);
        await using var cluster = new EngineCluster(1);
        await RestoreAsync(cluster, backup);
        KeyLock former = await remote.LockAsync("report");
        await old.StopNodeAsync(1);

        await using KeyLock held = await (await cluster.StartNodeAsync(1)).Client.LockAsync("report");
        Assert.True(former.Lost.IsCancellationRequested);
    }

    /// <summary>A node of the last release would use the term and the revision, so its tokens would be lower than those of the other nodes.</summary>
    [Fact]
    public async Task A_token_is_the_revision_while_a_member_may_run_the_last_release()
    {
        await using var cluster = new EngineCluster(1) { KnownLevel = FeatureLevel.Sixth };
        using var backup = new MemoryStream();
        await (await cluster.StartNodeAsync(1)).Client.PutAsync("key", "1");
        await cluster.Any.WriteSnapshotAsync(backup);
        await RestoreAsync(cluster, backup);

        IKeyValueClient store = (await cluster.StartNodeAsync(1)).Client;
        await using KeyLock held = await store.LockAsync("report");
        Assert.Equal((await store.GetAsync(held.Key))?.CreateRevision, held.FencingNumber);
    }

    private static async Task RestoreAsync(EngineCluster cluster, MemoryStream backup)
    {
        await Task.WhenAll(cluster.Running.ToArray().Select(engine => cluster.StopNodeAsync((int)engine.NodeId)));
        for (int node = 1; node <= cluster.Engines.Length; node++)
        {
            if (Directory.Exists(cluster.DirectoryOf(node))) Directory.Delete(cluster.DirectoryOf(node), recursive: true);
            await RevisionBumpTests.RestoreAsync(backup, cluster, node, bump: 0);
        }
    }

    private async Task TakeTokensAsync(params IKeyValueClient[] clients)
    {
        foreach (IKeyValueClient client in clients)
        {
            await using (KeyLock held = await client.LockAsync("report", Short)) AssertIncreased(held.FencingNumber);
            await using KeyLeadership won = await client.CampaignAsync("chair", "ada", Short);
            AssertIncreased(won.FencingNumber);
        }
    }

    private void AssertIncreased(long token)
    {
        Assert.InRange(token, _token + 1, (1L << 53) - 1);
        _token = token;
    }

    private sealed class Duty(Leadership leadership, TaskCompletionSource<long> token) : BackgroundService
    {
        protected override Task ExecuteAsync(CancellationToken stoppingToken) => Task.FromResult(token.TrySetResult(leadership.FencingNumber));
    }
}
