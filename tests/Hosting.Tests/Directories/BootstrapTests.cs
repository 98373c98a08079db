using DEngine.Configuration;
using DEngine.Hosting.Tests.Engine;

namespace DEngine.Hosting.Tests.Directories;

/// <summary>The founder of a cluster loses its directory, and its file lists only itself.</summary>
public sealed class BootstrapTests
{
    [Fact]
    public async Task Without_bootstrap_an_empty_directory_reports_what_it_waits_for_and_one_with_data_starts_normally()
    {
        await using var cluster = new EngineCluster(1);
        EmbeddedEngine empty = await cluster.StartNodeAsync(1, options => options.Cluster.Bootstrap = false);
        await cluster.UntilLoggedAsync("cluster.bootstrap is false");
        Assert.Contains("cluster.bootstrap is false", (await empty.GetReadinessAsync()).Reason, StringComparison.Ordinal);
        await cluster.StopNodeAsync(1);

        await (await cluster.StartNodeAsync(1, options => options.Cluster.Bootstrap = true)).Client.PutAsync("a", "1");
        await cluster.StopNodeAsync(1);
        EmbeddedEngine formed = await cluster.StartNodeAsync(1, options => options.Cluster.Bootstrap = false);
        Assert.Equal("1", (await formed.Client.GetAsync("a"))?.ValueText);
    }

    [Fact]
    public async Task The_wiped_first_node_of_a_grown_cluster_forms_no_cluster_before_its_peers_reconnect()
    {
        await using EngineCluster cluster = await EngineCluster.StartAsync(3);
        await cluster.StopNodeAsync(1);
        Directory.Delete(cluster.DirectoryOf(1), recursive: true);
        EmbeddedEngine wiped = await cluster.StartNodeAsync(1, options => options.Cluster.InitialCluster = [options.Cluster.InitialCluster[0]]);
        await EngineCluster.UntilAsync(async () => (await wiped.GetReadinessAsync()).Reason?.Contains("dengine replace 1", StringComparison.Ordinal) == true);
        Assert.Equal(0, wiped.Metrics.AppliedIndex);
    }

    [Fact]
    public async Task A_single_node_whose_directory_is_deleted_starts_again_once_peers_would_have_reconnected()
    {
        await using var cluster = new EngineCluster(2, options => options.Cluster.InitialCluster = [options.Cluster.InitialCluster[0]]);
        await (await cluster.StartNodeAsync(1)).Client.PutAsync("a", "1");
        await cluster.StopNodeAsync(1);
        Directory.Delete(cluster.DirectoryOf(1), recursive: true);
        long began = TimeProvider.System.GetTimestamp();
        Assert.Null(await (await cluster.StartNodeAsync(1)).Client.GetAsync("a"));
        Assert.True(TimeProvider.System.GetElapsedTime(began) > new DEngine.Network.TransportOptions().RedialMax);
    }

    [Fact]
    public async Task A_client_waits_for_its_own_cluster_and_writes_nothing_at_the_wiped_founder()
    {
        await using EngineCluster cluster = await EngineCluster.StartAsync(3);
        await using var client = new DEngineClient(new() { Endpoints = [cluster.EndpointOf(1)], RequestTimeout = EngineCluster.WaitLimit });
        await client.PutAsync("a", "1");
        await cluster.StopNodeAsync(3);
        await cluster.StopNodeAsync(1);
        Directory.Delete(cluster.DirectoryOf(1), recursive: true);
        EmbeddedEngine founder = await cluster.StartNodeAsync(
            1, options => options.Cluster.InitialCluster = [new ClusterMember { Id = 1, Address = cluster.EndpointOf(1) }]);
        Task<long> put = client.PutAsync("b", "2").AsTask();
        await EngineCluster.UntilAsync(async () => (await founder.GetReadinessAsync()).Reason?.Contains("dengine replace 1", StringComparison.Ordinal) == true);

        EmbeddedEngine third = await cluster.StartNodeAsync(3);
        await put;
        Assert.Equal("2", (await third.Client.GetAsync("b"))?.ValueText);
    }
}
