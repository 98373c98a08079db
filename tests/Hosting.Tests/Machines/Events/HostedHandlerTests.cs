using System.Collections.Concurrent;
using DEngine.Core.StateMachine;
using DEngine.Hosting.Tests.Engine;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Diagnostics.HealthChecks;
using Microsoft.Extensions.Hosting;

namespace DEngine.Hosting.Tests.Handlers;

/// <summary>Services and their handlers in a .NET host.</summary>
public sealed class HostedHandlerTests
{
    private readonly ConcurrentQueue<Mailer> _mailers = new();
    private readonly ConcurrentQueue<int> _counts = new();
    private volatile bool _isDown;

    [Fact]
    public async Task Each_event_has_its_own_scope_and_a_handler_that_keeps_failing_degrades_health_and_blocks_no_other()
    {
        await using var cluster = new EngineCluster(1);
        using IHost host =
            Build(cluster, 1, services => services.AddDEngineService<Theatre>("seats").AddEventHandler<Sold, Mailer>().AddEventHandler<Counted, Counter>());
        IServiceClient seats = host.Services.GetRequiredKeyedService<IServiceClient>("seats");
        HealthCheckService health = host.Services.GetRequiredService<HealthCheckService>();
        await host.StartAsync();
        await seats.SendAsync(new Buy(1));
        await seats.SendAsync(new Buy(2));
        await Waiting.UntilAsync(() => _mailers.Count(mailer => mailer.IsDisposed) == 2);
        Assert.Equal([1, 2], _mailers.Select(mailer => mailer.Seat));

        _isDown = true;
        await seats.SendAsync(new Buy(3));
        await Waiting.UntilAsync(async () => (await health.CheckHealthAsync()).Status == HealthStatus.Degraded);
        Assert.Contains("Mailer:Sold", (await health.CheckHealthAsync()).Entries["dengine"].Description, StringComparison.Ordinal);
        await Waiting.UntilAsync(() => _counts.Contains(3));

        _isDown = false;
        await Waiting.UntilAsync(async () => (await health.CheckHealthAsync()).Status == HealthStatus.Healthy);
        await host.StopAsync();
    }

    [Fact]
    public async Task The_clients_of_a_handler_write_only_while_its_node_leads()
    {
        await using var cluster = new EngineCluster(2, EngineCluster.Quick);
        IHost[] hosts = [.. Enumerable.Range(1, 2)
            .Select(node => Build(cluster, node, services => services.AddDEngineService<Theatre>("seats").AddEventHandler<Sold, Mailer>()))];
        await Task.WhenAll(hosts.Select(host => host.StartAsync()));
        EmbeddedEngine engine = hosts[0].Services.GetRequiredService<EmbeddedEngine>();
        await engine.Service("seats").SendAsync(new Buy(1));
        await Waiting.UntilAsync(() => _mailers.Any(mailer => mailer.IsDisposed));

        await engine.TransferLeadershipAsync();
        await Assert.ThrowsAsync<NoLeaderException>(() => _mailers.First().Seats.SendAsync(new Buy(2)).AsTask());
        await Task.WhenAll(hosts.Select(host => host.StopAsync()));
        Array.ForEach(hosts, host => host.Dispose());
    }

    [Fact]
    public async Task A_JSON_state_machine_also_has_event_handlers_and_a_stored_event_limit()
    {
        await using var cluster = new EngineCluster(1);
        using IHost host = Build(cluster, 1, services =>
            services.AddDEngineService<Tally>("tally").AddEventHandler<Counted, Counter>("Audit").ConfigureEvents(events => events.BytesMax = 1234));
        await host.StartAsync();
        await host.Services.GetRequiredService<IReplicated<Tally>>().ProposeAsync(7);
        await Waiting.UntilAsync(() => _counts.Contains(7));

        Assert.Equal(1234, TheatreCluster.Measure(host.Services.GetRequiredService<EmbeddedEngine>(), "dengine_stored_events_limit_bytes"));
        await host.StopAsync();
    }

    [Fact]
    public async Task Handlers_that_could_never_run_are_rejected()
    {
        var counter = new Counter(this);
        Assert.Throws<ArgumentException>(() => new StoredEventOptions().AddHandler(counter).AddHandler(counter));
        Assert.Throws<ArgumentException>(() => new StoredEventOptions().AddHandler(counter, "two words"));
        await AssertRejectedAsync("stalls", new StoredEventOptions().AddHandler(counter), "[seats]");
        await AssertRejectedAsync("seats", new StoredEventOptions().AddHandler<IEvent>("All", (_, _, _) => Task.CompletedTask), "for each concrete type");

        static async Task AssertRejectedAsync(string name, StoredEventOptions events, string advice)
        {
            var services = new EngineServices { StateMachines = { ["seats"] = () => new Theatre() }, Events = { [name] = events } };
            Assert.Contains(
                advice, (await Assert.ThrowsAsync<InvalidOperationException>(() => LoggedCluster.StartAsync(1, services))).Message, StringComparison.Ordinal);
        }
    }

    private IHost Build(EngineCluster cluster, int node, Action<IServiceCollection> add)
    {
        HostApplicationBuilder builder = Host.CreateEmptyApplicationBuilder(null);
        builder.ConfigureContainer(new DefaultServiceProviderFactory(new ServiceProviderOptions { ValidateScopes = true, ValidateOnBuild = true }));
        builder.Services.AddSingleton(this).AddSingleton(new EngineServices { RequestTimeout = Waiting.Limit }).AddHealthChecks().AddDEngineHealthCheck();
        add(builder.Services.AddDEngine(options => (options.Cluster, options.Election) = (cluster.OptionsOf(node).Cluster, cluster.OptionsOf(node).Election)));
        return builder.Build();
    }

    private sealed class Mailer(HostedHandlerTests test, [FromKeyedServices("seats")] IServiceClient seats) : IEventHandler<Sold>, IDisposable
    {
        public IServiceClient Seats => seats;

        public int Seat { get; private set; }

        public bool IsDisposed { get; private set; }

        public Task HandleAsync(Sold sold, EventContext context, CancellationToken cancellationToken)
        {
            if (test._isDown) throw new IOException("The mail server is down.");
            Seat = sold.Seat;
            test._mailers.Enqueue(this);
            return Task.CompletedTask;
        }

        public void Dispose() => IsDisposed = true;
    }

    private sealed class Counter(HostedHandlerTests test) : IEventHandler<Counted>
    {
        public Task HandleAsync(Counted counted, EventContext context, CancellationToken cancellationToken)
        {
            test._counts.Enqueue(counted.Sales);
            return Task.CompletedTask;
        }
    }

    private sealed class Tally() : JsonStateMachine<int, int, int>(0)
    {
        protected override (int, int) Apply(int sum, int added, ApplyContext context)
        {
            context.Emit(new Counted(sum + added));
            return (sum + added, sum + added);
        }
    }
}
