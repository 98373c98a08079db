using DEngine.Hosting.Tests.Engine;
using DEngine.Hosting.Tests.Handlers;

namespace DEngine.Hosting.Tests.Calls;

/// <summary>Follows the procedures that a node recommends for failed or hung timers, calls and event handlers, and checks that they work.</summary>
public sealed class AdviceTests
{
    private const string Name = "shop";

    [Fact]
    public async Task A_failed_timer_and_call_result_succeed_after_a_new_version_is_rolled_out_and_raised_and_no_node_halts()
    {
        await using EmbeddedTestCluster cluster = await LoggedCluster.StartAsync(3, Release(version: 1), EngineCluster.Quick);
        await cluster[1].Service(Name).SendAsync(new Order(1, Reminds: true));
        await Waiting.UntilAsync(async () => (await cluster[1].GetStateMachineAsync(Name)).FailedCount == 2);
        Assert.Matches("(?s)new version.*dengine machine raise shop.*dengine machine retry shop", cluster[1].Parts.Handlers.Find(Name)!.ProblemOfFailed);

        for (uint node = 1; node <= 3; node++)
        {
            EmbeddedEngine updated = await cluster.StartNodeAsync(node, Release(version: 2));
            await Waiting.UntilAsync(async () => (await updated.GetReadinessAsync()).IsReady);
        }

        // A node can be ready just before the log has its new version.
        await Waiting.UntilAsync(async () => (await cluster[1].GetStateMachinesAsync()).Single().Members.All(member => member.Version == 2));
        Assert.Equal(new RetryFailedResult(Succeeded: 0, FailedAgain: 2), await cluster[1].RetryFailedAsync(Name));
        await cluster[1].RaiseVersionAsync(Name);
        Assert.Equal(new RetryFailedResult(Succeeded: 2, FailedAgain: 0), await cluster[1].RetryFailedAsync(Name));
        foreach (EmbeddedEngine engine in cluster.Running)
        {
            Assert.Equal(2, await engine.Service(Name).QueryAsync(new Done()));
            Assert.True((await engine.GetReadinessAsync()).IsReady);
        }
    }

    [Fact]
    public async Task An_attempt_that_ignores_its_token_is_reported_with_the_restart_that_frees_its_slot()
    {
        var hang = new TaskCompletionSource<bool>();
        await using EmbeddedTestCluster cluster =
            await LoggedCluster.StartAsync(1, Release(version: 2, charge => charge.Order == 1 ? hang.Task : Task.FromResult(true)));
        await cluster[1].Service(Name).SendAsync(new Order(1));
        await Waiting.UntilAsync(async () => await ProblemAsync() is not null);
        Assert.True(await cluster[1].GiveUpCallAsync(Name, "invoice/1"));
        await cluster[1].Service(Name).SendAsync(new Order(2));

        string? problem = await ProblemAsync();
        Assert.Contains("restart the process of node 1", problem, StringComparison.Ordinal);
        Assert.DoesNotContain("dengine machine give-up", problem, StringComparison.Ordinal);

        await cluster.StartNodeAsync(1, Release(version: 2));
        await Waiting.UntilAsync(async () => await cluster[1].Service(Name).QueryAsync(new Done()) == 2);
        Assert.Null(await ProblemAsync());
        hang.SetResult(true);

        async Task<string?> ProblemAsync() => (await cluster[1].GetStateMachineAsync(Name)).CallHandlers[0].Problem;
    }

    [Fact]
    public async Task After_a_hung_event_is_skipped_its_node_can_lead_again_without_a_restart()
    {
        await using var cluster = new TheatreCluster { StopTimeout = TimeSpan.FromMilliseconds(200) };
        cluster.OnMail = mail => mail.Seat == 1 ? new TaskCompletionSource().Task : Task.CompletedTask;
        await cluster.StartAsync(2);
        await cluster.BuyAsync(1, 2);
        EventPosition hung = (await cluster.UntilCalledAsync(1)).Context.Position;
        EmbeddedEngine first = await cluster.Nodes.WaitForLeaderAsync();
        await first.SkipEventAsync(TheatreCluster.Name, "Mailer:Sold", hung);
        await cluster.UntilCalledAsync(2);

        await first.TransferLeadershipAsync();
        await first.TransferLeadershipAsync(first.NodeId);
        await cluster.BuyAsync(3);
        await cluster.UntilCalledAsync(3);
        Assert.Null(first.Parts.Tenures.Services.Hung);
        Assert.Same(first, await cluster.Nodes.WaitForLeaderAsync());
    }

    private static EngineServices Release(int version, Func<Charge, Task<bool>>? bank = null) => new()
    {
        StateMachines = { [Name] = () => new Shop(version) },
        Calls =
        {
            [Name] = new CallHandlers().Add<Charge, bool>(
                (charge, _, _) => bank?.Invoke(charge) ?? Task.FromResult(true),
                new CallHandlerOptions { Concurrency = 1, AttemptTimeout = TimeSpan.FromMilliseconds(50) }),
        },
        RequestTimeout = Waiting.Limit,
        HandlerStopTimeout = TimeSpan.FromMilliseconds(200),
    };

    internal sealed record Order(int Id, bool Reminds = false) : ICommand<bool>;

    internal sealed record Remind;

    internal sealed record Charge(int Order) : ICall<bool>;

    internal sealed record Done : IQuery<int>;

    /// <summary>Version 1 throws on timers and call results. Version 2 fixes that, and keeps the bug for the entries of version 1.</summary>
    private sealed class Shop : ReplicatedService<int>
    {
        public Shop(int version)
            : base(0, version)
        {
            AddCommand<Order, bool>((done, order, context) =>
            {
                context.Call($"invoice/{order.Id}", new Charge(order.Id));
                if (order.Reminds) context.Schedule("reminder", TimeSpan.Zero, new Remind());
                return (done, true);
            });
            AddTimer<Remind>((done, _, context) => Count(done, context.Version));
            AddCall<Charge, bool>((done, _, _, context) => Count(done, context.Version));
            AddQuery<Done, int>((done, _) => done);
        }

        private static int Count(int done, int version) => version < 2 ? throw new FormatException("The bug of version 1.") : done + 1;
    }
}
