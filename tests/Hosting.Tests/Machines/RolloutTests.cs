using DEngine.Hosting.Tests.Engine;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Diagnostics.HealthChecks;
using Microsoft.Extensions.Hosting;

namespace DEngine.Hosting.Tests.Machines;

/// <summary>An orchestrator replaces the nodes one at a time, and continues when the replaced node is ready.</summary>
public sealed class RolloutTests
{
    [Fact]
    public async Task A_rollback_after_a_version_raise_stops_at_its_first_node_and_the_service_stays_available()
    {
        await using EngineCluster cluster = await StartAsync(version: 2);
        string reason = await NeverReadyAsync(await InstallAsync(cluster, 3, () => new Till(version: 1)), "has halted");
        Assert.All(["\"till\"", "needs version 2", "Do not stop any other node"], part => Assert.Contains(part, reason, StringComparison.Ordinal));
        await cluster.UntilLoggedAsync("Do not stop any other node");

        // A restart of the same release does not get the rollout past the node.
        EmbeddedEngine again = await InstallAsync(cluster, 3, () => new Till(version: 1));
        await NeverReadyAsync(again, "has halted");
        await again.Client.PutAsync("goes", "on");
        Assert.Equal(2, await cluster.Any.Service("till").SendAsync(new Sell()));

        await InstallAsync(cluster, 3, () => new Till(version: 2));
        await UntilAllAreReadyAsync(cluster);
    }

    [Fact]
    public async Task A_release_that_fails_on_an_old_command_stops_at_its_first_node_and_readiness_reveals_no_data()
    {
        await using EngineCluster cluster = await StartAsync(version: 1);
        EmbeddedEngine broken = await InstallAsync(cluster, 3, () => new BrokenTill());
        await NeverReadyAsync(broken, "has halted");

        // A peer's state lets the replica run again, but does not fix its code.
        await cluster.UntilLoggedAsync("runs again on node 3");
        string reason = await NeverReadyAsync(broken, "copied another member's state");
        Assert.Contains("this node's log", reason, StringComparison.Ordinal);
        Assert.DoesNotContain(BrokenTill.Secret, reason, StringComparison.Ordinal);

        await InstallAsync(cluster, 3, () => new Till(version: 1));
        await UntilAllAreReadyAsync(cluster);
    }

    [Fact]
    public async Task A_release_that_gives_other_replies_to_old_commands_stops_at_its_first_node_until_it_is_rolled_back()
    {
        await using EngineCluster cluster = await StartAsync(version: 1);
        await NeverReadyAsync(await InstallAsync(cluster, 3, () => new Till(version: 2, step: 2)), "copied another member's state");

        await InstallAsync(cluster, 3, () => new Till(version: 1));
        await UntilAllAreReadyAsync(cluster);
    }

    [Fact]
    public async Task A_rollout_that_is_forced_past_its_first_node_leaves_a_majority_ready()
    {
        await using EngineCluster cluster = await StartAsync(version: 1);
        await NeverReadyAsync(await InstallAsync(cluster, 3, () => new BrokenTill()), "copied another member's state");
        await InstallAsync(cluster, 2, () => new BrokenTill());
        await Waiting.UntilAsync(
            async () => (await Task.WhenAll(cluster.Running.Select(engine => engine.GetReadinessAsync()))).Count(node => node.IsReady) >= 2);
    }

    [Fact]
    public async Task The_health_check_of_a_host_whose_release_lacks_the_service_fails()
    {
        await using EngineCluster cluster = await StartAsync(version: 1);
        await cluster.StopNodeAsync(3);
        HostApplicationBuilder builder = Host.CreateEmptyApplicationBuilder(null);
        builder.Services.AddDEngine(options => (options.Cluster, options.Election) = (cluster.OptionsOf(3).Cluster, cluster.OptionsOf(3).Election));
        builder.Services.AddHealthChecks().AddDEngineHealthCheck();
        using IHost host = builder.Build();
        await host.StartAsync();

        await Waiting.UntilAsync(async () =>
        {
            HealthReport report = await host.Services.GetRequiredService<HealthCheckService>().CheckHealthAsync();
            Assert.Equal(HealthStatus.Unhealthy, report.Status);
            return report.Entries["dengine"].Description!.Contains("this program does not have it", StringComparison.Ordinal);
        });
        await host.StopAsync();
    }

    [Fact]
    public async Task If_the_service_has_halted_everywhere_all_nodes_stay_ready_while_the_fix_is_rolled_out()
    {
        await using EngineCluster cluster = await StartAsync(version: 2);
        for (int node = 1; node <= 3; node++) await InstallAsync(cluster, node, () => new Till(version: 1));
        await UntilHaltedAsync(cluster, count: 3);
        await UntilAllAreReadyAsync(cluster);

        for (int node = 1; node <= 3; node++)
        {
            await InstallAsync(cluster, node, () => new Till(version: 2));
            await UntilHaltedAsync(cluster, count: 3 - node);
            await UntilAllAreReadyAsync(cluster);
        }

        Assert.Equal(2, await cluster.Any.Service("till").SendAsync(new Sell()));
    }

    [Fact]
    public async Task Halts_never_take_a_majority_out_of_service()
    {
        await using EngineCluster cluster = await StartAsync(version: 2);
        for (int node = 2; node <= 3; node++) await InstallAsync(cluster, node, () => new Till(version: 1));
        await UntilHaltedAsync(cluster, count: 2);
        await UntilAllAreReadyAsync(cluster);
    }

    [Fact]
    public async Task A_test_cluster_finds_its_leader_when_a_single_node_has_halted()
    {
        static EngineServices Release(int version) => new() { StateMachines = { ["till"] = () => new Till(version) } };
        await using EmbeddedTestCluster cluster = await SteadyCluster.StartAsync(3, Release(2));
        await cluster[1].Service("till").SendAsync(new Sell());
        await NeverReadyAsync(await cluster.StartNodeAsync(3, Release(1)), "has halted");
        Assert.Equal(2, await (await cluster.WaitForLeaderAsync()).Service("till").SendAsync(new Sell()));
    }

    private static async Task<EngineCluster> StartAsync(int version)
    {
        var cluster = new EngineCluster(3) { StateMachines = { ["till"] = () => new Till(version) } };
        for (int node = 1; node <= 3; node++) await cluster.StartNodeAsync(node);
        await cluster.Any.Service("till").SendAsync(new Sell());

        // A node that stops before it has a hash of the command writes a snapshot, and the next release would have nothing to replay.
        foreach (EmbeddedEngine engine in cluster.Running)
            await Waiting.UntilAsync(async () => (await engine.GetStateMachinesAsync()).Single().ComparedIndex > 0);
        await UntilAllAreReadyAsync(cluster);
        return cluster;
    }

    private static async Task<EmbeddedEngine> InstallAsync(EngineCluster cluster, int node, Func<ReplicatedService<int>> code)
    {
        await cluster.StopNodeAsync(node);
        cluster.StateMachines["till"] = code;
        return await cluster.StartNodeAsync(node);
    }

    /// <summary>Probes a node from its startup until the cluster knows of its halt.</summary>
    /// <returns>The reason that the node is not ready.</returns>
    private static async Task<string> NeverReadyAsync(EmbeddedEngine engine, string cause)
    {
        string reason = "";
        await Waiting.UntilAsync(async () =>
        {
            Readiness readiness = await engine.GetReadinessAsync();
            Assert.False(readiness.IsReady);
            return (reason = readiness.Reason).Contains(cause, StringComparison.Ordinal);
        }, () => reason);
        return reason;
    }

    private static async Task UntilAllAreReadyAsync(EngineCluster cluster) =>
        await Task.WhenAll(cluster.Running.Select(engine => Waiting.UntilAsync(async () => (await engine.GetReadinessAsync()).IsReady)));

    private static Task UntilHaltedAsync(EngineCluster cluster, int count) => Task.WhenAll(cluster.Running.Select(engine =>
        Waiting.UntilAsync(async () => (await engine.GetStateMachinesAsync()).Single().Members.Count(member => member.HaltedAt is not null) == count)));

    private sealed record Sell : ICommand<int>;

    private sealed class Till : ReplicatedService<int>
    {
        public Till(int version, int step = 1)
            : base(0, version) => AddCommand<Sell, int>((sold, _, _) => (sold + step, sold + step));
    }

    private sealed class BrokenTill : ReplicatedService<int>
    {
        public const string Secret = "a customer's name";

        public BrokenTill()
            : base(0, version: 2) => AddCommand<Sell, int>((_, _, _) => throw new InsufficientExecutionStackException(Secret));
    }
}
