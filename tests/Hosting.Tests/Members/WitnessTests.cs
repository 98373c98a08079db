using DEngine.Configuration;
using DEngine.Hosting.Tests.Engine;

namespace DEngine.Hosting.Tests.Members;

public sealed class WitnessTests
{
    [Fact]
    public async Task A_witness_stands_in_for_a_server_and_never_gets_a_value()
    {
        await using EngineCluster cluster = await StartAsync();
        await cluster.StopNodeAsync(3);
        await WriteAsync(cluster.Any, 300);
        EmbeddedEngine witness = await cluster.StartNodeAsync(3);
        await cluster.StopNodeAsync(1);
        await WriteAsync(cluster.Any, 3000);
        await cluster.UntilLoggedAsync("the only full copy of new writes");

        await witness.WaitReadyAsync().WaitAsync(EngineCluster.WaitLimit);
        await Assert.ThrowsAsync<NotReadyException>(async () => await witness.Client.GetAsync("key1", Protocol.Messages.ReadConsistency.Eventual));
        await Assert.ThrowsAsync<InvalidRequestException>(() => witness.TransferLeadershipAsync(3));
        await Assert.ThrowsAsync<InvalidRequestException>(() => witness.ChangeMembersAsync([], [1, 2]));
        await EngineCluster.UntilAsync(() => witness.Metrics.LastIndex - witness.Metrics.SnapshotIndex < 256);
        await cluster.StopNodeAsync(3);
        byte[] stored = [.. Directory.GetFiles(cluster.DirectoryOf(3)).SelectMany(File.ReadAllBytes)];
        Assert.InRange(stored.Length, 1, 64 << 10);
        Assert.Equal(-1, stored.AsSpan().IndexOf("secret"u8));
        await Assert.ThrowsAsync<IOException>(() => EmbeddedEngine.SaveDirectoryAsync(cluster.DirectoryOf(3), Stream.Null));
    }

    [Fact]
    public async Task A_witness_knows_no_users_so_its_admin_requests_are_rejected_while_authentication_is_required()
    {
        await using EngineCluster cluster = await StartAsync();
        await Access.SecuredCluster.SecureAsync(await cluster.LeaderAsync());
        InvalidRequestException rejection = await Assert.ThrowsAsync<InvalidRequestException>(() => cluster.Engines[2]!.RemoveMemberAsync(3));
        Assert.Contains("cannot verify credentials", rejection.Message, StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_server_that_is_behind_the_witness_reports_it_and_waits_for_the_node_that_has_the_data()
    {
        await using EngineCluster cluster = await StartAsync();
        await cluster.StopNodeAsync(2);
        await cluster.Any.Client.PutAsync("only", "on node 1");
        await cluster.StopNodeAsync(1);
        EmbeddedEngine behind = await cluster.StartNodeAsync(2);
        await cluster.UntilLoggedAsync("[Node 2] Node 3, a witness, has seen entries");
        Assert.Contains("only full copy", (await behind.GetReadinessAsync()).Reason, StringComparison.Ordinal);
        await EngineCluster.UntilAsync(() => cluster.Engines[2]!.Leader is null);
        await cluster.StartNodeAsync(1);
        Assert.Equal("on node 1", (await behind.Client.GetAsync("only"))?.ValueText);
    }

    [Fact]
    public async Task A_witness_directory_rejoins_as_a_witness_regardless_of_its_configuration()
    {
        await using EngineCluster cluster = await StartAsync();
        await using IAsyncEnumerator<IReadOnlyList<MemberDescription>> changes = cluster.Any.MembershipChanges.GetAsyncEnumerator();
        async Task<MemberDescription> LastMemberAsync() =>
            await changes.MoveNextAsync().AsTask().WaitAsync(EngineCluster.WaitLimit) ? changes.Current[^1] : null!;
        MemberDescription before = await LastMemberAsync();
        await cluster.Any.RemoveMemberAsync(3);
        await cluster.StopNodeAsync(3);
        await cluster.StartNodeAsync(3, options => options.Cluster.InitialCluster[2].Witness = false);
        await cluster.Any.JoinMemberAsync(3, cluster.EndpointOf(3));

        Assert.Equal(new MemberDescription(3, cluster.EndpointOf(3), IsVoter: true, IsWitness: true), before);
        Assert.Equal(2u, (await LastMemberAsync()).Id);
        Assert.Equal(before with { IsVoter = false }, await LastMemberAsync());
        Assert.Equal(before, await LastMemberAsync());
    }

    private static async Task<EngineCluster> StartAsync()
    {
        var cluster = new EngineCluster(3, options =>
        {
            options.Cluster.InitialCluster[2].Witness = true;
            if (options.Cluster.NodeId < 3) options.Snapshot = new SnapshotOptions { MaxLogEntriesBeforeSnapshot = 200, RetainedLogEntries = 10 };
        });
        for (int node = 1; node <= 3; node++) await cluster.StartNodeAsync(node);
        long index = await cluster.Any.Client.PutAsync("first", "secret");
        await EngineCluster.UntilAsync(() => cluster.Running.All(engine => engine.Metrics.AppliedIndex >= index));
        return cluster;
    }

    private static Task WriteAsync(EmbeddedEngine engine, int count) => Parallel.ForAsync(
        0, count, new ParallelOptions { MaxDegreeOfParallelism = 20 }, async (i, token) => await engine.Client.PutAsync($"key{i}", "secret", token));
}
