using DEngine.Hosting.Tests.Engine;
using DEngine.Network.Tests;

namespace DEngine.Hosting.Tests.Store;

public sealed class RemoteLeaseTests
{
    private static readonly TimeSpan TimeToLive = TimeSpan.FromHours(3);

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task A_lease_is_not_kept_in_a_restored_cluster_where_it_would_keep_a_released_lock(bool isDecorated)
    {
        await using EngineCluster cluster = await EngineCluster.StartAsync(1);
        await using var remote = DEngineClient.Connect($"{cluster.EndpointOf(1)},requestTimeout=60s");
        IKeyValueClient client = isDecorated ? new MeddlingClient(remote) : remote;
        var time = new SteppedTime();
        await using KeyLease lease = await KeyLease.GrantAsync(client, TimeToLive, time, CancellationToken.None);
        using var backup = new MemoryStream();
        await using (await client.LockAsync("job", new KeyLockOptions { Lease = lease })) await cluster.Any.WriteSnapshotAsync(backup);

        await cluster.StopNodeAsync(1);
        Directory.Delete(cluster.DirectoryOf(1), recursive: true);
        backup.Position = 0;
        await EmbeddedEngine.RestoreSnapshotAsync(backup, cluster.OptionsOf(1).Cluster.DbRootDir, 1);
        await cluster.StartNodeAsync(1);
        Assert.Single((await cluster.Any.Client.ScanAsync("job/")).Entries);
        await time.MoveToTimerAsync(TimeToLive / 3);

        await CoordinationNode.UntilCancelledAsync(lease.Lost);
    }

    [Fact]
    public async Task A_renewal_that_a_silent_node_leaves_unanswered_goes_to_another()
    {
        await using EngineCluster cluster = await EngineCluster.StartAsync(1);
        using LoopbackProxy one = new(cluster.PortOf(1)), other = new(cluster.PortOf(1));
        await using var client = new DEngineClient(new DEngineClientOptions
        {
            Endpoints = [one.Address, other.Address],
            DiscoversMembers = false,
            RequestTimeout = Timeout.InfiniteTimeSpan,
            SilenceTimeout = Timeout.InfiniteTimeSpan,
        });
        await client.PutAsync("connected", "");
        await using KeyLease lease = await client.LeaseAsync(TimeSpan.FromSeconds(6));

        foreach (LoopbackProxy.Pipe pipe in one.Pipes.Concat(other.Pipes)) pipe.Stall();
        await cluster.Any.Client.PutAsync("hourglass", "", lease.TimeToLive);
        await EngineCluster.UntilAsync(async () => await cluster.Any.Client.GetAsync("hourglass") is null);

        Assert.False(lease.Lost.IsCancellationRequested);
        Assert.NotNull(await cluster.Any.Client.GetLeaseAsync(lease.Id));
    }

    [Fact]
    public async Task A_lock_that_is_released_while_its_node_is_down_is_free_when_the_node_is_back()
    {
        await using EngineCluster cluster = await EngineCluster.StartAsync(1);
        await using var client = DEngineClient.Connect($"{cluster.EndpointOf(1)},requestTimeout=60s");
        var time = new SteppedTime();
        KeyLease lease = await KeyLease.GrantAsync(client, TimeToLive, time, CancellationToken.None);
        KeyLock held = await client.LockAsync("job", new KeyLockOptions { Lease = lease });
        await cluster.StopNodeAsync(1);

        Task disposal = lease.DisposeAsync().AsTask();
        time.MoveTo(KeyLease.DisposalTimeMax);
        await disposal.WaitAsync(EngineCluster.Patience);
        await time.MoveToTimerAsync(time.Now + TimeSpan.FromMilliseconds(250));
        await cluster.StartNodeAsync(1);

        await EngineCluster.UntilAsync(async () => await cluster.Any.Client.GetAsync(held.Key) is null);
    }
}
