using System.Collections.Concurrent;
using System.Diagnostics;
using System.Text.Json.Serialization;
using DEngine.Hosting.Tests.Engine;
using Jobs;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;

namespace DEngine.Hosting.Tests.Machines;

public sealed partial class HostTests
{
    private readonly ConcurrentQueue<Run> _runs = new();

    [Fact]
    public async Task A_leader_service_is_cancelled_before_the_next_starts_with_a_higher_fencing_number()
    {
        await using var cluster = new EngineCluster(3);
        IHost[] hosts = [.. Enumerable.Range(1, 3).Select(node => Build(cluster, node, services => services.AddLeaderHostedService<Duty>()))];
        for (int i = 0; i < 3; i++) await hosts[i].StartAsync();
        for (int i = 0; i < 3; i++) cluster.Engines[i] = hosts[i].Services.GetRequiredService<EmbeddedEngine>();
        async Task<Run> NextAsync(Run? last)
        {
            await EngineCluster.UntilAsync(() => _runs.Any(run => run.Number > (last?.Number ?? 0)));
            return _runs.Last();
        }

        Run first = await NextAsync(null);
        await cluster.Any.TransferLeadershipAsync();
        Run second = await NextAsync(first);
        await hosts[second.Node - 1].StopAsync();
        Run third = await NextAsync(second);
        foreach (IHost other in hosts.Where((_, i) => i + 1 != third.Node)) other.Dispose();
        await EngineCluster.UntilAsync(() => third.Token.IsCancellationRequested);
        hosts[third.Node - 1].Dispose();

        Assert.All(_runs, run => Assert.True(run.WasAlone));
        Assert.Equal(_runs.OrderBy(run => run.Number), _runs);
    }

    [Fact]
    public async Task A_service_that_was_added_first_uses_the_engine_as_it_starts_and_stops_and_is_traced()
    {
        await using var cluster = new EngineCluster(1);
        ConcurrentQueue<Activity> spans = new();
        using var listener = new ActivityListener
        {
            ShouldListenTo = source => source.Name == "DEngine",
            Sample = (ref _) => ActivitySamplingResult.AllData,
            ActivityStopped = spans.Enqueue,
        };
        ActivitySource.AddActivityListener(listener);
        using IHost host = Build(cluster, 1, services => services.AddHostedService<Early>());
        await host.StartAsync();
        await host.StopAsync();

        Assert.Equal(["start", "stop"], host.Services.GetRequiredService<IReplicated<JobQueue>>().Local.State.Jobs.Select(job => job.Text));
        Assert.Contains(spans, span => span.GetTagItem("dengine.state_machine") is "JobQueue" && span.Status == ActivityStatusCode.Unset);
    }

    [Fact]
    public async Task Json_values_are_read_back_and_swapped()
    {
        await using EngineCluster cluster = await EngineCluster.StartAsync(1);
        IKeyValueClient store = cluster.Any.Client;
        Assert.Null(await store.GetJsonAsync("job", JobJson.Default.Job));
        Assert.True((await store.CompareAndSwapJsonAsync("job", null, new Job(1, "a"), JobJson.Default.Job)).Succeeded);
        await store.PutJsonAsync("job", new Job(2, "b"), JobJson.Default.Job);
        JsonEntry<Job>? read = await store.GetJsonAsync("job", JobJson.Default.Job);
        Assert.Equal(new Job(2, "b"), read?.Value);
        Assert.True((await store.CompareAndSwapJsonAsync("job", read, new Job(3, "c"), JobJson.Default.Job)).Succeeded);
        Assert.False((await store.CompareAndSwapJsonAsync("job", read, new Job(4, "d"), JobJson.Default.Job)).Succeeded);
    }

    private IHost Build(EngineCluster cluster, int node, Action<IServiceCollection> first)
    {
        HostApplicationBuilder builder = Host.CreateEmptyApplicationBuilder(null);
        first(builder.Services.AddSingleton(_runs).AddSingleton(new EngineServices { RequestTimeout = EngineCluster.WaitLimit }));
        builder.Services.AddDEngine<JobQueue>(options => options.Cluster = cluster.OptionsOf(node).Cluster);
        return builder.Build();
    }

    private sealed record Run(uint Node, long Number, bool WasAlone, CancellationToken Token);

    private sealed class Duty(EmbeddedEngine engine, Leadership leadership, ConcurrentQueue<Run> runs) : BackgroundService
    {
        protected override Task ExecuteAsync(CancellationToken stoppingToken)
        {
            runs.Enqueue(new Run(engine.NodeId, leadership.FencingNumber, runs.All(run => run.Token.IsCancellationRequested), stoppingToken));
            return Task.Delay(Timeout.Infinite, stoppingToken);
        }
    }

    private sealed class Early(EmbeddedEngine engine, [FromKeyedServices("JobQueue")] IReplicated<JobQueue> queue) : IHostedService
    {
        public async Task StartAsync(CancellationToken cancellationToken) =>
            await engine.StateMachine<JobQueue>().ProposeAsync(new Enqueue("start"), cancellationToken);

        public async Task StopAsync(CancellationToken cancellationToken) => await queue.ProposeAsync(new Enqueue("stop"), cancellationToken);
    }

    [JsonSerializable(typeof(Job))]
    private sealed partial class JobJson : JsonSerializerContext;
}
