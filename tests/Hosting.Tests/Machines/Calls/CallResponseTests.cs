using System.Collections.Concurrent;
using System.Collections.Immutable;
using DEngine.Hosting.Tests.Engine;

namespace DEngine.Hosting.Tests.Calls;

/// <summary>A call response that the leader holds is not discarded, whatever keeps it out of the log (U12).</summary>
public sealed class CallResponseTests
{
    private const string Name = "shop";

    /// <summary>The bank never responds for this order.</summary>
    private const int Unanswered = 9;

    private static readonly TimeSpan Never = TimeSpan.FromDays(1), AtOnce = TimeSpan.FromMilliseconds(1);
    private static readonly Receipt TooLong = new(new string('x', 300_000));

    private readonly ConcurrentQueue<int> _charged = new();

    [Fact]
    public async Task A_response_with_a_new_member_waits_for_the_version_raise_past_its_deadline_and_blocks_no_other_call()
    {
        await using var cluster = new EngineCluster(1);
        await using (EmbeddedEngine first = await StartAsync(cluster, new FirstShop(), calls: null)) await OrderAsync(first, 1);

        var shop = new Shop(Never);
        await using EmbeddedEngine engine = await StartAsync(cluster, shop, Cashier(order => new Receipt("paid", Fee: order < 3 ? 30 : 0)));
        await OrderAsync(engine, 2, 3);
        await UntilEndedAsync(engine, "3 Answered");
        await cluster.UntilLoggedAsync("dengine machine raise shop");
        await PassDeadlinesAsync(engine, shop, "3 Answered");
        Assert.Contains("dengine machine raise shop", await ProblemAsync(engine), StringComparison.Ordinal);

        await engine.RaiseVersionAsync(Name);
        await UntilEndedAsync(engine, "1 Answered", "2 Answered", "3 Answered", "9 Unknown");
        Assert.Equal([1, 2, 3], _charged.Order());
        Assert.Null(await ProblemAsync(engine));
    }

    [Fact]
    public async Task A_response_that_cannot_be_stored_waits_past_its_deadline_for_a_release_with_a_fixed_handler_and_a_longer_timeout()
    {
        await using var cluster = new EngineCluster(1);
        var shop = new Shop(Never);
        await using (EmbeddedEngine faulty = await StartAsync(cluster, shop, Cashier(order => order < 3 ? TooLong : new Receipt("paid"))))
        {
            await OrderAsync(faulty, 1, 2, 3);
            await UntilEndedAsync(faulty, "3 Answered");
            await PassDeadlinesAsync(faulty, shop, "3 Answered");
            Assert.Contains("cannot be stored", await ProblemAsync(faulty), StringComparison.Ordinal);

            await faulty.GiveUpCallAsync(Name, "invoice/2");
            await cluster.UntilLoggedAsync("\"invoice/2\" of \"shop\" had already ended");
        }

        await using EmbeddedEngine afterFix = await StartAsync(cluster, new Shop(Never), Cashier(_ => new Receipt("paid")));
        await UntilEndedAsync(afterFix, "1 Answered", "2 Unknown", "3 Answered", "9 Unknown");
        Assert.Equal([1, 1, 2, 3], _charged.Order());
    }

    [Fact]
    public async Task A_new_leader_gives_up_calls_whose_grace_period_is_over_without_attempting_them()
    {
        await using var cluster = new EngineCluster(1);
        await using (EmbeddedEngine first = await StartAsync(cluster, new Shop(Never), calls: null))
        {
            await OrderAsync(first, 1, 2);

            // The service's time does not advance while the cluster is down, so an entry has to record that the grace period is over.
            await Waiting.UntilAsync(async () => (await first.GetStateMachineAsync(Name)).Calls.All(call => call.Age > 10 * AtOnce));
            await first.Client.PutAsync("time", "passes");
        }

        await using EmbeddedEngine engine = await StartAsync(cluster, new Shop(AtOnce), Cashier(_ => new Receipt("paid")));
        await UntilEndedAsync(engine, "1 Unknown", "2 Unknown");
        Assert.Empty(_charged);
    }

    [Fact]
    public async Task A_release_without_the_handler_lets_pending_calls_time_out()
    {
        await using var cluster = new EngineCluster(1);
        await using (EmbeddedEngine first = await StartAsync(cluster, new Shop(Never), Cashier(_ => TooLong))) await OrderAsync(first, Unanswered);
        await using EmbeddedEngine engine = await StartAsync(cluster, new Shop(AtOnce), calls: null);
        await UntilEndedAsync(engine, "9 Unknown");
    }

    private static async Task<EmbeddedEngine> StartAsync(EngineCluster cluster, AnyShop shop, CallHandlers? calls)
    {
        var services = new EngineServices { StateMachines = { [Name] = () => shop }, LoggerFactory = cluster.Loggers, RequestTimeout = Waiting.Limit };
        if (calls is not null) services.Calls[Name] = calls;
        EmbeddedEngine engine = await EmbeddedEngine.StartAsync(cluster.OptionsOf(1), services);
        await engine.WaitReadyAsync();
        return engine;
    }

    private static async Task OrderAsync(EmbeddedEngine engine, params int[] orders)
    {
        foreach (int order in orders) await engine.Service(Name).SendAsync(new Order(order));
    }

    private static async Task UntilEndedAsync(EmbeddedEngine engine, params string[] expected)
    {
        ImmutableList<string> results = [];
        await Waiting.UntilAsync(async () => (results = await engine.Service(Name).QueryAsync(new Results())).Count >= expected.Length);
        Assert.Equal(expected, results.Order(StringComparer.Ordinal));
    }

    /// <summary>
    /// Makes the pending calls overdue once the log has rejected their responses. Giving up a later call shows that the leader has skipped the
    /// others.
    /// </summary>
    private static async Task PassDeadlinesAsync(EmbeddedEngine engine, Shop shop, string ended)
    {
        await Waiting.UntilAsync(async () => (await engine.GetStateMachineAsync(Name)).Calls.All(call => call.HasOutcome));
        shop.Charges.GiveUpAfter(AtOnce);
        await OrderAsync(engine, Unanswered);
        await UntilEndedAsync(engine, ended, $"{Unanswered} Unknown");
    }

    private static async Task<string?> ProblemAsync(EmbeddedEngine engine) => (await engine.GetStateMachineAsync(Name)).CallHandlers[0].Problem;

    /// <summary>Creates a handler with a single slot, so each waiting response must have released its slot.</summary>
    private CallHandlers Cashier(Func<int, Receipt> response) => new CallHandlers().Add<Charge, Receipt>((charge, _, _) =>
    {
        if (charge.Order == Unanswered) throw new IOException("The bank does not answer.");
        _charged.Enqueue(charge.Order);
        return Task.FromResult(response(charge.Order));
    }, new CallHandlerOptions { Concurrency = 1 });

    internal sealed record Order(int Id) : ICommand<bool>;

    internal sealed record Charge(int Order) : ICall<Receipt>, ICall<FirstShop.Receipt>;

    internal sealed record Receipt(string Number, int Fee = 0);

    internal sealed record Results : IQuery<ImmutableList<string>>;

    internal sealed class FirstShop : AnyShop
    {
        public FirstShop()
            : base(version: 1) => AddCall<Charge, Receipt>((results, charge, result, _) => results.Add($"{charge.Order} {result.Outcome}"));

        internal sealed record Receipt(string Number);
    }

    internal sealed class Shop : AnyShop
    {
        public Shop(TimeSpan timeout)
            : base(version: 2) =>
                Charges = AddCall<Charge, Receipt>((results, charge, result, _) => results.Add($"{charge.Order} {result.Outcome}")).GiveUpAfter(timeout);

        public CallRegistration Charges { get; }
    }

    internal abstract class AnyShop : ReplicatedService<ImmutableList<string>>
    {
        protected AnyShop(int version)
            : base([], version)
        {
            AddCommand<Order, bool>((results, order, context) =>
            {
                context.Call<Receipt>($"invoice/{order.Id}", new Charge(order.Id));
                return (results, true);
            });
            AddQuery<Results, ImmutableList<string>>((results, _) => results);
        }
    }
}
