using System.Threading.Channels;
using DEngine.Hosting.Tests.Engine;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;

namespace DEngine.Hosting.Tests.Machines;

/// <summary>A leader service starts a job and does not wait for it. The job creates its scope when the service has ended and another instance leads.</summary>
public sealed class StrayJobTests
{
    private readonly Channel<Billing> _started = Channel.CreateUnbounded<Billing>();

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task The_job_of_a_deposed_service_writes_nothing_unless_it_has_left_the_services_execution_context(bool isEmbedded)
    {
        await using var cluster = new EngineCluster(isEmbedded ? 3 : 1);
        if (!isEmbedded) await cluster.StartNodeAsync(1);
        IHost[] hosts = [.. Enumerable.Range(1, 3).Select(instance =>
        {
            HostApplicationBuilder builder = Host.CreateEmptyApplicationBuilder(new HostApplicationBuilderSettings { ApplicationName = "shop" });
            builder.Services.AddSingleton(this).AddSingleton(new EngineServices { RequestTimeout = EngineCluster.WaitLimit, LoggerFactory = cluster.Loggers });
            if (isEmbedded) builder.Services.AddDEngine(options => options.Cluster = cluster.OptionsOf(instance).Cluster);
            else builder.Services.AddDEngineClient($"{cluster.EndpointOf(1)},requestTimeout=60s");
            builder.Services.AddLeaderHostedService<Billing>();
            return builder.Build();
        })];
        await Task.WhenAll(hosts.Select(host => host.StartAsync()));
        try
        {
            IKeyValueClient store = hosts[0].Services.GetRequiredService<IKeyValueClient>();
            Billing first = await NextAsync();
            if (isEmbedded) await first.Services.GetRequiredService<EmbeddedEngine>().TransferLeadershipAsync();
            else await store.RevokeLeaseAsync((await store.GetElectionLeaderAsync($"leaders/shop/{typeof(Billing)}"))!.Value.Lease);
            await first.Disposed.Task.WaitAsync(EngineCluster.WaitLimit);

            Billing second = await NextAsync();
            second.Invoice.SetResult("second");
            await second.Job;
            first.Invoice.SetResult("first");

            await Assert.ThrowsAsync<NoLeaderException>(() => first.Job);
            Assert.Equal("second", (await store.GetAsync("invoice"))?.ValueText);
            await first.JobOutsideTheFlow;
            await second.JobOutsideTheFlow;
        }
        finally
        {
            await Task.WhenAll(hosts.Select(host => host.StopAsync()));
            Array.ForEach(hosts, host => host.Dispose());
        }
    }

    private Task<Billing> NextAsync() => _started.Reader.ReadAsync().AsTask().WaitAsync(EngineCluster.WaitLimit);

    private sealed class Billing(StrayJobTests test, IServiceScopeFactory scopes, IServiceProvider services) : BackgroundService
    {
        public TaskCompletionSource<string> Invoice { get; } = new(TaskCreationOptions.RunContinuationsAsynchronously);

        public TaskCompletionSource Disposed { get; } = new(TaskCreationOptions.RunContinuationsAsynchronously);

        public IServiceProvider Services => services;

        public Task Job { get; private set; } = Task.CompletedTask;

        public Task JobOutsideTheFlow { get; private set; } = Task.CompletedTask;

        public override void Dispose()
        {
            base.Dispose();
            Disposed.SetResult();
        }

        protected override Task ExecuteAsync(CancellationToken stoppingToken)
        {
            Job = WriteAsync("invoice");
            using (ExecutionContext.SuppressFlow()) JobOutsideTheFlow = Task.Run(() => WriteAsync("statistics"), CancellationToken.None);
            test._started.Writer.TryWrite(this);
            return Task.Delay(Timeout.Infinite, stoppingToken);
        }

        private async Task WriteAsync(string key)
        {
            string value = await Invoice.Task;
            using IServiceScope scope = scopes.CreateScope();
            await scope.ServiceProvider.GetRequiredService<IKeyValueClient>().PutAsync(key, value);
        }
    }
}
