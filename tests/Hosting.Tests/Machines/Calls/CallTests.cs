using System.Collections.Concurrent;
using System.Collections.Immutable;
using DEngine.Hosting.Tests.Engine;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Diagnostics.HealthChecks;
using Microsoft.Extensions.Hosting;
using static DEngine.Hosting.Tests.Handlers.TheatreCluster;

namespace DEngine.Hosting.Tests.Calls;

/// <summary>Calls to the outside world on real nodes (U12), and what an operator does about those that fail (U13).</summary>
public sealed class CallTests : IDisposable
{
    private const string Name = "shop";

    private static volatile bool _isBroken;

    private readonly RecordingLoggers _loggers = new();

    public void Dispose() => _loggers.Dispose();

    [Fact]
    public async Task Calls_run_concurrently_and_one_that_keeps_failing_is_reported_and_can_be_given_up()
    {
        (int running, var allRun) = (0, new TaskCompletionSource());
        await using EmbeddedTestCluster cluster = await StartAsync(3, async (charge, _, token) =>
        {
            if (charge.Order == 0) throw new IOException("No route\nto the bank.");
            if (Interlocked.Increment(ref running) >= 20) allRun.TrySetResult();
            await allRun.Task.WaitAsync(token);
            return charge.Order == 1 ? throw new CallFailedException("declined") : "paid";
        });
        for (int order = 0; order <= 20; order++) await cluster.Running[0].Service(Name).SendAsync(new Order(order));
        string[] results = await ResultsAsync(cluster, 20);
        Assert.Equal(
            (19, 1), (results.Count(result => result.EndsWith("paid", StringComparison.Ordinal)), results.Count(result => result == "1 Failed declined")));

        StateMachineDetails details = null!;
        await Waiting.UntilAsync(
            async () => (details = await (await cluster.WaitForLeaderAsync()).GetStateMachineAsync(Name)).CallHandlers[0].Problem is not null);
        Assert.Contains("dengine machine give-up shop", details.CallHandlers[0].Problem, StringComparison.Ordinal);
        Assert.Equal(("invoice/0", "IOException: No route\nto the bank."), (Assert.Single(details.Calls).Key, details.Calls[0].LastFailure));

        Assert.True(await cluster.Running[1].GiveUpCallAsync(Name, "invoice/0"));
        Assert.False(await cluster.Running[2].GiveUpCallAsync(Name, "invoice/0"));
        Assert.Equal("0 Unknown", (await ResultsAsync(cluster, 21))[^1]);
        Assert.All(cluster.Running, engine => Assert.Equal(0, Measure(engine, "dengine_stuck_call_handlers")));
    }

    [Theory]
    [InlineData("hand-over")]
    [InlineData("restart")]
    public async Task A_call_in_flight_is_retried_with_the_same_key_and_applied_once_after_an_outage(string outage)
    {
        var keys = new ConcurrentQueue<string>();
        await using EmbeddedTestCluster cluster = await StartAsync(3, async (_, attempt, token) =>
        {
            keys.Enqueue(attempt.Key);
            if (keys.Count == 1) await Task.Delay(Timeout.Infinite, token);
            return "paid";
        });
        await cluster.Running[0].Service(Name).SendAsync(new Order(7));
        await Waiting.UntilAsync(() => !keys.IsEmpty);

        if (outage == "hand-over") await (await cluster.WaitForLeaderAsync()).TransferLeadershipAsync();
        if (outage == "restart")
        {
            await Task.WhenAll(cluster.Running.Select(engine => engine.StopAsync()));
            for (uint node = 1; node <= 3; node++) await cluster.StartNodeAsync(node);
        }

        Assert.Equal(["7 Answered paid"], await ResultsAsync(cluster, 1));
        Assert.Equal(["invoice/7"], keys.Distinct());
    }

    [Fact]
    public async Task An_attempt_that_hangs_is_cancelled_and_retried()
    {
        await using EmbeddedTestCluster cluster = await StartAsync(1, async (_, attempt, token) =>
        {
            if (attempt.Number == 1) await Task.Delay(Timeout.Infinite, token);
            return "paid";
        }, new CallHandlerOptions { AttemptTimeout = TimeSpan.FromMilliseconds(50) });
        await cluster.Running[0].Service(Name).SendAsync(new Order(1));

        Assert.Equal(["1 Answered paid"], await ResultsAsync(cluster, 1));
        Assert.Equal(1, Measure(cluster.Running[0], "dengine_call_failures_total"));
    }

    [Fact]
    public async Task A_call_is_given_up_at_its_deadline_and_its_late_response_is_counted_and_logged()
    {
        await using EmbeddedTestCluster cluster = await StartAsync(1, async (_, _, token) =>
        {
            await Task.Delay(Timeout.Infinite, token).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            return "paid";
        }, timeout: TimeSpan.FromSeconds(2));
        await cluster.Running[0].Service(Name).SendAsync(new Order(1));

        await Waiting.UntilAsync(() => Measure(cluster.Running[0], "dengine_late_call_outcomes_total") == 1);
        await Waiting.UntilAsync(() => _loggers.LinesOf(DEngine.Engine.EngineLog.EngineCategory)
            .Any(line => line.Contains("\"invoice/1\" of \"shop\" had already ended", StringComparison.Ordinal)));
        Assert.Equal(["1 Unknown"], await ResultsAsync(cluster, 1));
    }

    [Fact]
    public async Task In_a_host_a_result_and_a_timer_that_throw_degrade_health_until_they_are_retried_or_dropped()
    {
        await using var nodes = new EngineCluster(1);
        HostApplicationBuilder builder = Host.CreateEmptyApplicationBuilder(new());
        builder.Services.AddDEngine(options => options.Cluster = nodes.OptionsOf(1).Cluster)
            .AddDEngineService<FragileShop>(Name).AddCallHandler<Charge, Cashier>(concurrency: 2);
        builder.Services.AddHealthChecks().AddDEngineHealthCheck();
        using IHost host = builder.Build();
        await host.StartAsync();
        (EmbeddedEngine engine, HealthCheckService health) =
            (host.Services.GetRequiredService<EmbeddedEngine>(), host.Services.GetRequiredService<HealthCheckService>());
        _isBroken = true;
        await engine.Service(Name).SendAsync(new Order(1));
        await engine.Service(Name).SendAsync(new RemindAt(DateTimeOffset.UtcNow.AddMilliseconds(200)));
        await Waiting.UntilAsync(() => Measure(engine, "dengine_failed_timers") == 1 && Measure(engine, "dengine_failed_call_results") == 1);

        Assert.Contains("dengine machine retry shop", (await health.CheckHealthAsync()).Entries["dengine"].Description, StringComparison.Ordinal);
        Assert.Equal(new RetryFailedResult(0, 2), await engine.RetryFailedAsync(Name));
        IReadOnlyList<StateMachineFailure> failed = (await engine.GetStateMachineAsync(Name)).Failed;
        StateMachineFailure result = failed.Single(failure => failure.Outcome is not null);
        Assert.Equal(("invoice/1", "\"paid\"", nameof(KeyNotFoundException)), (result.Key, $"{result.Answer}", result.Error));

        _isBroken = false;
        Assert.Equal(new RetryFailedResult(1, 0), await engine.RetryFailedAsync(Name, result.Index));
        Assert.Equal(default, await engine.RetryFailedAsync(Name, result.Index));
        Assert.Equal(1, await engine.DropFailedAsync(Name, index: null));
        Assert.Equal(["1 Answered paid"], await engine.Service(Name).QueryAsync(new Results()));
        Assert.Equal(HealthStatus.Healthy, (await health.CheckHealthAsync()).Status);
        await host.StopAsync();
    }

    [Fact]
    public async Task Calls_without_a_handler_wait_and_are_reported()
    {
        await using EmbeddedTestCluster cluster =
            await LoggedCluster.StartAsync(1, new EngineServices { StateMachines = { [Name] = () => new Shop(Timeout.InfiniteTimeSpan) } });
        await cluster.Running[0].Service(Name).SendAsync(new Order(1));
        Assert.Contains("AddCallHandler", Assert.Single((await cluster.Running[0].GetStateMachineAsync(Name)).CallHandlers).Problem, StringComparison.Ordinal);
    }

    private static async Task<string[]> ResultsAsync(EmbeddedTestCluster cluster, int count)
    {
        string[] results = [];
        await Waiting.UntilAsync(async () => (results = [.. await cluster.Running[0].Service(Name).QueryAsync(new Results())]).Length >= count);
        return results;
    }

    private Task<EmbeddedTestCluster> StartAsync(
        int nodes, Func<Charge, CallAttempt, CancellationToken, Task<string>> bank, CallHandlerOptions? options = null, TimeSpan? timeout = null) =>
        LoggedCluster.StartAsync(nodes, new EngineServices
        {
            StateMachines = { [Name] = () => new Shop(timeout ?? Timeout.InfiniteTimeSpan) },
            Calls = { [Name] = new CallHandlers().Add(bank, options ?? new() { Concurrency = 32, PauseMin = TimeSpan.FromMilliseconds(10) }) },
            LoggerFactory = _loggers,
            RequestTimeout = Waiting.Limit,
        }, EngineCluster.Quick);

    internal sealed record Order(int Id) : ICommand<bool>;

    internal sealed record RemindAt(DateTimeOffset Date) : ICommand<bool>;

    internal sealed record Remind;

    internal sealed record Charge(int Order) : ICall<string>;

    internal sealed record Results : IQuery<ImmutableList<string>>;

    internal sealed class Cashier : ICallHandler<Charge, string>
    {
        public Task<string> CallAsync(Charge request, CallAttempt attempt, CancellationToken cancellationToken) => Task.FromResult("paid");
    }

    /// <summary>Represents a release with a bug that the next release fixes. It runs on one node.</summary>
    internal sealed class FragileShop() : Shop(Timeout.InfiniteTimeSpan, isFragile: true);

    internal class Shop : ReplicatedService<ImmutableList<string>>
    {
        public Shop(TimeSpan timeout, bool isFragile = false)
            : base([])
        {
            AddCommand<Order, bool>((results, order, context) =>
            {
                context.Call($"invoice/{order.Id}", new Charge(order.Id));
                return (results, true);
            });
            AddCommand<RemindAt, bool>((results, remind, context) =>
            {
                context.ScheduleAt("reminder", remind.Date, new Remind());
                return (results, true);
            });
            AddTimer<Remind>((results, _, _) => AddResult(results, "reminded"));
            AddCall<Charge, string>((results, charge, result, _) =>
                AddResult(results, $"{charge.Order} {result.Outcome} {(result.Outcome == CallOutcome.Answered ? result.Answer : result.Error)}".Trim()))
                    .GiveUpAfter(timeout);
            AddQuery<Results, ImmutableList<string>>((results, _) => results);

            ImmutableList<string> AddResult(ImmutableList<string> results, string line) =>
                isFragile && _isBroken ? throw new KeyNotFoundException() : results.Add(line);
        }
    }
}
