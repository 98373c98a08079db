using System.Diagnostics;
using static DEngine.Hosting.Tests.Handlers.TheatreCluster;

namespace DEngine.Hosting.Tests.Handlers;

/// <summary>A timer fires once, and never early (U10).</summary>
public sealed class TimerTests
{
    [Theory]
    [InlineData("failover")]
    [InlineData("restart")]
    [InlineData("restore")]
    public async Task Timers_fire_once_and_never_early_across_a(string outage)
    {
        // Some timers fire before the outage, some are due during it, and the last are due after it.
        int[] delaysMs = [.. Enumerable.Range(0, 15).Select(step => step * 250)];
        await using var cluster = new TheatreCluster();
        await cluster.StartAsync(outage == "restore" ? 1 : 3);
        await cluster.Seats.SendAsync(new BuyLater(99_999, DelayMs: 3_600_000));
        long began = Stopwatch.GetTimestamp();
        await Task.WhenAll(delaysMs.Select(delay => cluster.Seats.SendAsync(new BuyLater(Seat: delay, delay)).AsTask()));
        await Waiting.UntilAsync(() => SalesAt(cluster.Any).Count > 0);

        if (outage == "failover") await cluster.CrashLeaderAsync();
        if (outage == "restore") await cluster.RestoreAsync(await cluster.BackUpAsync());
        if (outage == "restart")
        {
            await Task.WhenAll(cluster.Nodes.Running.Select(engine => engine.StopAsync()));
            for (uint node = 1; node <= 3; node++) await cluster.Nodes.StartNodeAsync(node);
        }

        await Waiting.UntilAsync(() => cluster.Nodes.Running.All(engine => SalesAt(engine).Count >= delaysMs.Length));
        Assert.Equal(delaysMs, (await cluster.Seats.QueryAsync(new Sales())).Order());
        Assert.All(cluster.Nodes.Running, engine => Assert.Equal(1, Measure(engine, "dengine_pending_timers")));

        IReadOnlyList<int> SalesAt(EmbeddedEngine engine)
        {
            IReadOnlyList<int> sales = engine.StateMachine<Theatre>().Local.State.Sales;
            Assert.All(sales, delay => Assert.True(Stopwatch.GetElapsedTime(began).TotalMilliseconds >= delay, $"The timer of {delay} ms is early."));
            return sales;
        }
    }

    [Fact]
    public async Task Skipping_a_timer_command_that_halted_the_state_machine_consumes_the_timer()
    {
        await using var cluster = new TheatreCluster();
        await cluster.StartAsync(3);
        await cluster.Seats.SendAsync(new BuyLater(1, DelayMs: 1000));
        await cluster.Seats.SendAsync(new BuyLater(Theatre.HaltingSeat, DelayMs: 0));
        await cluster.Any.SkipCommandAsync(Name, await cluster.UntilHaltedAsync());

        await cluster.UntilCalledAsync(1);
        await cluster.BuyAsync(2);
        foreach (EmbeddedEngine engine in cluster.Nodes.Running)
        {
            Assert.Equal([1, 2], await engine.Service(Name).QueryAsync(new Sales()));
            Assert.Equal(0, Measure(engine, "dengine_pending_timers"));
        }
    }
}
