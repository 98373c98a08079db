using System.Collections.Concurrent;
using DEngine.Configuration;
using DEngine.Hosting.Tests.Engine;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Diagnostics.HealthChecks;
using Microsoft.Extensions.Hosting;

namespace DEngine.Hosting.Tests.Handlers;

/// <summary>With <c>handlers.hold</c> an application runs no background work, reports the hold, and loses none of that work.</summary>
public sealed class HeldHandlersTests
{
    private const string Name = "shop";

    private readonly ConcurrentQueue<string> _world = new();

    [Fact]
    public async Task Held_work_waits_is_listed_by_a_restore_and_runs_after_a_startup_without_the_hold()
    {
        await using var cluster = new EngineCluster(1);
        using var backup = new MemoryStream();
        using (IHost held = await StartAsync(cluster, isHeld: true, timeout: TimeSpan.FromMilliseconds(1)))
        {
            EmbeddedEngine engine = held.Services.GetRequiredService<EmbeddedEngine>();
            await engine.Service(Name).SendAsync(new Order());

            // Each command is a chance for the leader to fire the timer and to give up on the call.
            await EngineCluster.UntilAsync(async () => (await engine.GetStateMachineAsync(Name)).Timers is [{ TimeLeft.Ticks: < 0 }]);
            for (int occasion = 0; occasion < 3; occasion++) await engine.Service(Name).SendAsync(new Nothing());
            Assert.Equal("", await engine.Service(Name).QueryAsync(new Notes()));
            StateMachineDetails details = await engine.GetStateMachineAsync(Name);
            Assert.Equal((true, 1, 1), (details.AreHandlersHeld, details.Calls.Count, Assert.Single(details.Handlers).Pending));
            HealthReport health = await held.Services.GetRequiredService<HealthCheckService>().CheckHealthAsync();
            Assert.Contains("handlers.hold",
                Assert.Single(health.Entries, entry => entry.Value.Status == HealthStatus.Degraded).Value.Description, StringComparison.Ordinal);
            await cluster.UntilLoggedAsync("handlers.hold");
            await engine.WriteSnapshotAsync(backup);
            await held.StopAsync();
        }

        Assert.Empty(_world);
        await using var restored = new EngineCluster(1);
        backup.Position = 0;
        await EmbeddedEngine.RestoreSnapshotAsync(backup, restored.OptionsOf(1).Cluster.DbRootDir, 1, new EngineServices { LoggerFactory = restored.Loggers });
        await restored.UntilLoggedAsync(
            "\"shop\" has 1 pending call, 1 timer, 1 unhandled event. The application runs this work at startup. "
            + "For a restore drill, or to inspect the state first, start the application with handlers.hold");
        await restored.UntilLoggedAsync("The pause counts toward GiveUpAfter");

        // The pause counts toward GiveUpAfter, so the call needs a longer timeout if it is still to be made.
        using IHost free = await StartAsync(restored, isHeld: false, timeout: TimeSpan.FromDays(1));
        await EngineCluster.UntilAsync(() => _world.ToHashSet().SetEquals(["call", "event", "leader"]));
        IServiceClient shop = free.Services.GetRequiredService<EmbeddedEngine>().Service(Name);
        await EngineCluster.UntilAsync(async () => await shop.QueryAsync(new Notes()) is "timerAnswered" or "Answeredtimer");
        await free.StopAsync();
    }

    private async Task<IHost> StartAsync(EngineCluster cluster, bool isHeld, TimeSpan timeout)
    {
        HostApplicationBuilder builder = Host.CreateEmptyApplicationBuilder(settings: null);
        builder.Services.AddSingleton<Microsoft.Extensions.Logging.ILoggerFactory>(cluster.Loggers).AddSingleton(_world).AddSingleton(new Terms(timeout));
        builder.Services.AddDEngine(options => (options.Cluster, options.Handlers) = (cluster.OptionsOf(1).Cluster, new HandlersOptions { Hold = isHeld }));
        builder.Services.AddDEngineService<Shop>(Name).AddEventHandler<Ordered, World>().AddCallHandler<Charge, World>();
        builder.Services.AddLeaderHostedService<Sweeper>().AddHealthChecks().AddDEngineHealthCheck();
        IHost host = builder.Build();
        await host.StartAsync();
        return host;
    }

    internal sealed record Terms(TimeSpan Patience);

    internal sealed record Order : ICommand<bool>;

    internal sealed record Nothing : ICommand<bool>;

    internal sealed record Ordered : IEvent;

    internal sealed record Charge : ICall<string>;

    internal sealed record Remind;

    internal sealed record Notes : IQuery<string>;

    internal sealed record Book(string Notes);

    internal sealed class World(ConcurrentQueue<string> world) : IEventHandler<Ordered>, ICallHandler<Charge, string>
    {
        public Task HandleAsync(Ordered emitted, EventContext context, CancellationToken cancellationToken)
        {
            world.Enqueue("event");
            return Task.CompletedTask;
        }

        public Task<string> CallAsync(Charge request, CallAttempt attempt, CancellationToken cancellationToken)
        {
            world.Enqueue("call");
            return Task.FromResult("paid");
        }
    }

    internal sealed class Sweeper(ConcurrentQueue<string> world) : BackgroundService
    {
        protected override Task ExecuteAsync(CancellationToken stoppingToken)
        {
            world.Enqueue("leader");
            return Task.Delay(Timeout.Infinite, stoppingToken);
        }
    }

    internal sealed class Shop : ReplicatedService<Book>
    {
        public Shop(Terms terms)
            : base(new Book(""))
        {
            AddCommand<Order, bool>(static (book, _, context) =>
            {
                context.Call("invoice", new Charge());
                context.Emit(new Ordered());
                context.Schedule("reminder", TimeSpan.FromMilliseconds(500), new Remind());
                return (book, true);
            });
            AddCommand<Nothing, bool>(static (book, _, _) => (book, true));
            AddTimer<Remind>(static (book, _, _) => new Book(book.Notes + "timer"));
            AddCall<Charge, string>(static (book, _, result, _) => new Book(book.Notes + result.Outcome)).GiveUpAfter(terms.Patience);
            AddQuery<Notes, string>(static (book, _) => book.Notes);
            AddEvent<Ordered>();
        }
    }
}
