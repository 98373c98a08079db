using DEngine.Configuration;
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

    /// <summary>Node 2 loses power and node 3 is gone, while node 1 keeps running with its callers.</summary>
    [Fact]
    public async Task A_lease_is_lost_after_an_accepted_loss_even_at_a_node_that_kept_running()
    {
        await using EngineCluster cluster = await EngineCluster.StartAsync(3, options =>
        {
            EngineCluster.Quick(options);
            options.Persistence.Strategy = PersistenceStrategy.MemFirst;
        });
        await using var remote = new DEngineClient(
            new DEngineClientOptions { Endpoints = [cluster.EndpointOf(1)], DiscoversMembers = false, RequestTimeout = EngineCluster.WaitLimit });
        await cluster.Engines[1]!.Client.PutAsync("key", "1");
        SteppedTime remoteTime = new(), embeddedTime = new();
        await using KeyLease ofRemote = await KeyLease.GrantAsync(remote, TimeToLive, remoteTime, CancellationToken.None);
        await using KeyLease ofEmbedded = await KeyLease.GrantAsync(cluster.Any.Client, TimeToLive, embeddedTime, CancellationToken.None);
        Dictionary<string, byte[]> killed = RecoveryTests.FilesOf(cluster, 2);
        for (int node = 2; node <= 3; node++) await cluster.StopNodeAsync(node);
        await EngineCluster.UntilAsync(() => cluster.Any.Leader is null);
        RecoveryTests.PutBack(cluster, 2, killed);
        cluster.MachineRun = 2;
        EmbeddedEngine waiting = await cluster.StartNodeAsync(2);
        await cluster.UntilLoggedAsync("No leader can be elected without node 3");

        await waiting.AcceptLossAsync([3]);
        await remote.PutAsync("key", "2");
        Assert.NotNull(await remote.GetLeaseAsync(ofRemote.Id));
        await remoteTime.MoveToTimerAsync(TimeToLive / 3);
        await embeddedTime.MoveToTimerAsync(TimeToLive / 3);

        await CoordinationNode.UntilCancelledAsync(ofEmbedded.Lost);
        await CoordinationNode.UntilCancelledAsync(ofRemote.Lost);
    }

    [Fact]
    public async Task An_observer_detects_a_restore_between_its_first_read_and_its_watch()
    {
        await using EngineCluster cluster = await EngineCluster.StartAsync(1);
        await using var remote = DEngineClient.Connect($"{cluster.EndpointOf(1)},requestTimeout=60s");
        using var backup = new MemoryStream();
        await cluster.Any.WriteSnapshotAsync(backup);
        KeyLease lease = await KeyLease.GrantAsync(remote, TimeToLive, new SteppedTime(), CancellationToken.None);
        await remote.PutAsync($"chair/{lease.Id:x}", "first", new PutOptions { Lease = lease.Id });
        await using IAsyncEnumerator<KeyValueEntry?> leaders = remote.ObserveElectionAsync("chair").GetAsyncEnumerator();
        Assert.True(await leaders.MoveNextAsync());
        Assert.Equal("first", leaders.Current?.ValueText);

        await cluster.StopNodeAsync(1);
        Directory.Delete(cluster.DirectoryOf(1), recursive: true);
        backup.Position = 0;
        await EmbeddedEngine.RestoreSnapshotAsync(backup, cluster.OptionsOf(1).Cluster.DbRootDir, 1);
        await cluster.StartNodeAsync(1);

        InvalidRequestException error =
            await Assert.ThrowsAsync<InvalidRequestException>(() => leaders.MoveNextAsync().AsTask().WaitAsync(EngineCluster.WaitLimit));
        Assert.Equal(ErrorCodes.HistoryChanged, error.Code);
    }

    [Fact]
    public async Task A_renewal_that_gets_no_response_from_a_silent_node_is_sent_to_another()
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

        // The client has two fifths of this time to live to switch to the other node. That must be enough on a busy machine.
        await using KeyLease lease = await client.LeaseAsync(TimeSpan.FromSeconds(24));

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
        await disposal.WaitAsync(EngineCluster.WaitLimit);
        await time.MoveToTimerAsync(time.Now + TimeSpan.FromMilliseconds(250));
        await cluster.StartNodeAsync(1);

        await EngineCluster.UntilAsync(async () => await cluster.Any.Client.GetAsync(held.Key) is null);
    }
}
