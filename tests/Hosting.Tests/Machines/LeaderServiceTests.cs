using System.Diagnostics.CodeAnalysis;
using System.Threading.Channels;
using DEngine.Hosting.Tests.Engine;
using Jobs;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Diagnostics.HealthChecks;
using Microsoft.Extensions.Hosting;

namespace DEngine.Hosting.Tests.Machines;

/// <summary>A leader service runs on one node at a time. Here a service keeps running after cancellation until the test ends it.</summary>
[SuppressMessage("Design", "CA1001", Justification = "xunit calls DisposeAsync.")]
public sealed class LeaderServiceTests : IAsyncLifetime
{
    private readonly EngineCluster _cluster = new(3);
    private readonly Channel<Billing> _started = Channel.CreateUnbounded<Billing>();
    private readonly TaskCompletionSource _testIsOver = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private IHost[] _hosts = [];

    public Task InitializeAsync() => Task.CompletedTask;

    public async Task DisposeAsync()
    {
        _testIsOver.SetResult();
        await Task.WhenAll(_hosts.Select(host => host.StopAsync()));
        foreach (IHost host in _hosts) host.Dispose();
        await _cluster.DisposeAsync();
    }

    [Theory]
    [InlineData("host")]
    [InlineData("signal")]
    [InlineData("engine")]
    [InlineData("transfer")]
    public async Task A_graceful_handover_waits_for_the_service_which_can_still_write(string how)
    {
        Billing first = await StartAsync(EngineCluster.WaitLimit);
        IHost host = _hosts[first.Engine.NodeId - 1];
        if (how == "signal") host.Services.GetRequiredService<IHostApplicationLifetime>().StopApplication();
        Task handOver = how switch
        {
            "host" => host.StopAsync(),
            "engine" => first.Engine.StopAsync(),
            "transfer" => _cluster.Running.First(engine => engine != first.Engine).TransferLeadershipAsync(),
            _ => Task.CompletedTask,
        };
        await first.Cancelled.WaitAsync(EngineCluster.WaitLimit);
        for (int i = 0; i < 20; i++)
        {
            await first.Store.PutAsync("owner", "first");
            await Task.Delay(10);
        }

        Assert.True(first.Engine.IsLeader);
        first.End();
        await handOver.WaitAsync(EngineCluster.WaitLimit);
        await EngineCluster.UntilAsync(() => _cluster.Running.Any(engine => engine != first.Engine && engine.IsLeader));
    }

    [Fact]
    public async Task A_service_that_hangs_is_logged_fenced_reported_unhealthy_and_started_on_another_node()
    {
        Billing first = await StartAsync(stopTimeout: TimeSpan.FromMilliseconds(200));
        EmbeddedEngine engine = first.Engine;
        HealthCheckService health = _hosts[engine.NodeId - 1].Services.GetRequiredService<HealthCheckService>();
        await engine.TransferLeadershipAsync();
        await _cluster.UntilLoggedAsync($"[Node {engine.NodeId}] The leader service Billing did not stop within");
        HealthReportEntry report = (await health.CheckHealthAsync()).Entries["dengine"];
        Assert.Equal(HealthStatus.Unhealthy, report.Status);
        Assert.Contains("Billing", report.Description, StringComparison.Ordinal);

        Billing second = await NextAsync();
        await second.Store.PutAsync("owner", "second");
        foreach (IKeyValueClient fenced in (IKeyValueClient[])[first.Store, first.Repository.Store, first.StoreOfOwnScope])
            await Assert.ThrowsAsync<NoLeaderException>(() => fenced.PutAsync("owner", "first").AsTask());
        await Assert.ThrowsAsync<NoLeaderException>(() => first.Queue.ProposeAsync(new Enqueue("late")).AsTask());
        Assert.Equal("second", (await first.Store.GetAsync("owner"))?.ValueText);
        await first.Cache.Store.PutAsync("cached", "by a singleton");

        second.End();
        await engine.TransferLeadershipAsync(engine.NodeId);
        Assert.NotSame(engine, (await NextAsync()).Engine);

        first.End();
        await EngineCluster.UntilAsync(async () => (await health.CheckHealthAsync()).Status == HealthStatus.Healthy);
    }

    private async Task<Billing> StartAsync(TimeSpan stopTimeout)
    {
        _hosts = [.. Enumerable.Range(1, 3).Select(node =>
        {
            HostApplicationBuilder builder = Host.CreateEmptyApplicationBuilder(null);
            builder.ConfigureContainer(new DefaultServiceProviderFactory(new ServiceProviderOptions { ValidateScopes = true, ValidateOnBuild = true }));
            builder.Services
                .AddSingleton(this).AddScoped<Repository>().AddSingleton<Cache>()
                .AddSingleton(new EngineServices { RequestTimeout = EngineCluster.WaitLimit, LoggerFactory = _cluster.Loggers })
                .AddDEngine<JobQueue>(options => options.Cluster = _cluster.OptionsOf(node).Cluster)
                .AddLeaderHostedService<Billing>()
                .Configure<LeaderServiceOptions>(options => options.StopTimeout = stopTimeout)
                .AddHealthChecks().AddDEngineHealthCheck();
            return builder.Build();
        })];
        await Task.WhenAll(_hosts.Select(host => host.StartAsync()));
        for (int i = 0; i < 3; i++) _cluster.Engines[i] = _hosts[i].Services.GetRequiredService<EmbeddedEngine>();
        return await NextAsync();
    }

    private Task<Billing> NextAsync() => _started.Reader.ReadAsync().AsTask().WaitAsync(EngineCluster.WaitLimit);

    private sealed record Repository(IKeyValueClient Store);

    private sealed record Cache(IKeyValueClient Store);

    private sealed class Billing(
        LeaderServiceTests test, EmbeddedEngine engine, IKeyValueClient store, IReplicated<JobQueue> queue, Repository repository, Cache cache,
        IServiceScopeFactory scopes) : BackgroundService
    {
        private readonly TaskCompletionSource _cancelled = new(TaskCreationOptions.RunContinuationsAsynchronously);
        private readonly TaskCompletionSource _mayEnd = new(TaskCreationOptions.RunContinuationsAsynchronously);

        public EmbeddedEngine Engine => engine;

        public IKeyValueClient Store => store;

        public IKeyValueClient StoreOfOwnScope { get; private set; } = null!;

        public IReplicated<JobQueue> Queue => queue;

        public Repository Repository => repository;

        public Cache Cache => cache;

        public Task Cancelled => _cancelled.Task;

        public void End() => _mayEnd.SetResult();

        protected override async Task ExecuteAsync(CancellationToken stoppingToken)
        {
            using IServiceScope scope = scopes.CreateScope();
            StoreOfOwnScope = scope.ServiceProvider.GetRequiredService<IKeyValueClient>();
            using CancellationTokenRegistration throwing = stoppingToken.Register(() => throw new InvalidOperationException("A callback fails."));
            test._started.Writer.TryWrite(this);
            await Task.Delay(Timeout.Infinite, stoppingToken).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            _cancelled.SetResult();
            await Task.WhenAny(_mayEnd.Task, test._testIsOver.Task);
        }
    }
}
