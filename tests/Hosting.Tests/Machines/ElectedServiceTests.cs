using System.Diagnostics.CodeAnalysis;
using System.Threading.Channels;
using DEngine.Hosting.Tests.Engine;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Diagnostics.HealthChecks;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;

namespace DEngine.Hosting.Tests.Machines;

/// <summary>
/// Tests the leader services of two application instances that embed no node. A service keeps running after cancellation until the test ends it.
/// </summary>
[SuppressMessage("Design", "CA1001", Justification = "xunit calls DisposeAsync.")]
public sealed class ElectedServiceTests : IAsyncLifetime
{
    private readonly EngineCluster _cluster = new(1);
    private readonly Channel<Billing> _started = Channel.CreateUnbounded<Billing>();
    private readonly TaskCompletionSource _testIsOver = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly List<IHost> _hosts = [];

    private IKeyValueClient Store => _cluster.Any.Client;

    public Task InitializeAsync() => _cluster.StartNodeAsync(1);

    public async Task DisposeAsync()
    {
        _testIsOver.SetResult();
        await Task.WhenAll(_hosts.Select(host => host.StopAsync()));
        _hosts.ForEach(host => host.Dispose());
        await _cluster.DisposeAsync();
    }

    [Fact]
    public async Task A_stop_hands_over_only_after_the_service_has_ended_and_the_service_can_write_until_then()
    {
        Billing first = await StartTwoAsync(EngineCluster.WaitLimit);
        Task stopping = _hosts[0].StopAsync();
        await first.Cancelled.WaitAsync(EngineCluster.WaitLimit);
        long put = await first.Store.PutAsync("owner", "first");
        Assert.True((await first.Store.CompareAndSwapAsync("owner", "first", "still")).Succeeded);
        Assert.False((await first.Store.PutIfAbsentAsync("owner", "again")).Succeeded);
        TxnResult result = await first.Store.CommitAsync(Txn.If(Txn.Revision("owner").Is(put)).Then(Txn.Put("a", "b")).Else(Txn.Get("owner")));
        Assert.Equal((false, "still"), (result.Succeeded, result.Responses[0].Entry?.ValueText));
        Assert.Equal((true, false), ((await first.Store.DeleteAsync("owner")).Succeeded, (await first.Store.DeleteAsync("owner")).Succeeded));
        Assert.Equal(0, _started.Reader.Count);

        first.End();
        await stopping.WaitAsync(EngineCluster.WaitLimit);
        Assert.True((await NextAsync()).FencingNumber > first.FencingNumber);
    }

    [Fact]
    public async Task A_deposed_service_is_cancelled_writes_nothing_and_makes_its_instance_unhealthy_until_it_ends()
    {
        Billing first = await StartTwoAsync(TimeSpan.FromMilliseconds(50));
        await Store.RevokeLeaseAsync((await Store.GetElectionLeaderAsync($"leaders/shop/{typeof(Billing)}"))!.Value.Lease);

        Func<Task>[] writes =
        [
            async () => await first.Store.PutAsync("owner", "first"), async () => await first.Store.DeleteAsync("owner"),
            async () => await first.Store.PutIfAbsentAsync("owner", "first"), async () => await first.Store.UpdateJsonAsync<int>("owner", count => count + 1),
        ];
        foreach (Func<Task> write in writes) await Assert.ThrowsAsync<NoLeaderException>(write);
        Assert.Null(await first.Store.GetAsync("owner"));
        await (await first.Store.LockAsync("lock").AsTask().WaitAsync(EngineCluster.WaitLimit)).DisposeAsync();
        await _hosts[0].Services.GetRequiredService<IKeyValueClient>().PutAsync("not of the service", "");

        await first.Cancelled.WaitAsync(EngineCluster.WaitLimit);
        await (await NextAsync()).Store.PutAsync("owner", "second");
        await UntilHealthAsync(HealthStatus.Unhealthy);
        await UntilCandidatesAsync(1);
        first.End();
        await UntilHealthAsync(HealthStatus.Healthy);
        await UntilCandidatesAsync(2);
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task A_warning_is_logged_when_a_leader_service_gets_a_client_that_is_not_fenced(bool isOwn)
    {
        var loggers = new RecordingLoggers();
        HostApplicationBuilder builder = Host.CreateEmptyApplicationBuilder(null);
        builder.Services.AddSingleton(this).AddSingleton<ILoggerFactory>(loggers).AddLeaderHostedService<Billing>().AddDEngineClient(_cluster.EndpointOf(1));
        if (isOwn) builder.Services.AddSingleton<IKeyValueClient>(provider => provider.GetRequiredService<DEngineClient>());
        bool hasWarned = false;
        loggers.OnLine = line => _ = line.Contains("not fenced", StringComparison.Ordinal) && (hasWarned = true);
        _hosts.Add(builder.Build());
        await _hosts[0].StartAsync();

        Billing service = await NextAsync();
        Assert.Equal(isOwn, hasWarned);
        _hosts[0].Services.GetRequiredService<IHostApplicationLifetime>().StopApplication();
        await service.Cancelled.WaitAsync(EngineCluster.WaitLimit);
    }

    [Fact]
    public async Task Without_a_client_the_startup_fails_and_names_AddDEngineClient()
    {
        HostApplicationBuilder builder = Host.CreateEmptyApplicationBuilder(null);
        builder.Services.AddLeaderHostedService<Billing>();
        using IHost host = builder.Build();
        Assert.Contains("AddDEngineClient", (await Assert.ThrowsAsync<InvalidOperationException>(() => host.StartAsync())).Message, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Another_application_has_its_own_election()
    {
        await StartTwoAsync(EngineCluster.WaitLimit);
        await StartAsync("warehouse", EngineCluster.WaitLimit);
        Assert.NotNull(await NextAsync());
    }

    private Task<Billing> NextAsync() => _started.Reader.ReadAsync().AsTask().WaitAsync(EngineCluster.WaitLimit);

    private Task UntilCandidatesAsync(int count) => EngineCluster.UntilAsync(async () => (await Store.ScanAsync("leaders/shop/")).Entries.Count == count);

    private Task UntilHealthAsync(HealthStatus status) =>
        EngineCluster.UntilAsync(async () => (await _hosts[0].Services.GetRequiredService<HealthCheckService>().CheckHealthAsync()).Status == status);

    private async Task<Billing> StartTwoAsync(TimeSpan stopTimeout)
    {
        await StartAsync("shop", stopTimeout);
        Billing first = await NextAsync();
        await StartAsync("shop", stopTimeout);
        await UntilCandidatesAsync(2);
        return first;
    }

    private async Task StartAsync(string application, TimeSpan stopTimeout)
    {
        HostApplicationBuilder builder = Host.CreateEmptyApplicationBuilder(new HostApplicationBuilderSettings { ApplicationName = application });
        if (_hosts.Count % 2 == 0) builder.Services.AddLeaderHostedService<Billing>();
        builder.Services.AddDEngineClient($"{_cluster.EndpointOf(1)},requestTimeout=60s").AddHealthChecks().AddDEngineHealthCheck();
        if (_hosts.Count % 2 == 1) builder.Services.AddLeaderHostedService<Billing>();
        builder.Services.AddSingleton(this)
            .Configure<LeaderServiceOptions>(options => (options.StopTimeout, options.TimeToLive) = (stopTimeout, TimeSpan.FromHours(1)));
        _hosts.Add(builder.Build());
        await _hosts[^1].StartAsync();
    }

    private sealed class Billing(ElectedServiceTests test, Leadership leadership, IKeyValueClient store) : BackgroundService
    {
        private readonly TaskCompletionSource _cancelled = new(TaskCreationOptions.RunContinuationsAsynchronously), _ended =
            new(TaskCreationOptions.RunContinuationsAsynchronously);

        public IKeyValueClient Store => store;

        public long FencingNumber => leadership.FencingNumber;

        public Task Cancelled => _cancelled.Task;

        public void End() => _ended.SetResult();

        protected override async Task ExecuteAsync(CancellationToken stoppingToken)
        {
            stoppingToken.Register(_cancelled.SetResult);
            test._started.Writer.TryWrite(this);
            await Task.WhenAny(_ended.Task, test._testIsOver.Task);
        }
    }
}
