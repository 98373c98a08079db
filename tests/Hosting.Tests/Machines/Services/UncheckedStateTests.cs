using System.Collections.Immutable;
using System.Text.Json.Serialization;
using DEngine.Hosting.Tests.Engine;

namespace DEngine.Hosting.Tests.Services;

/// <summary>A computed property of a state is not checked when a command is applied, so it can fail later, in a snapshot.</summary>
public sealed class UncheckedStateTests
{
    [Fact]
    public async Task Startup_warns_about_a_computed_property_and_the_suggested_fix_ends_the_halt()
    {
        await using var cluster = new EngineCluster(1) { StateMachines = { ["shop"] = () => new Shop<Basket>(prices => new(prices)) } };
        EmbeddedEngine engine = await cluster.StartNodeAsync(1);
        await cluster.UntilLoggedAsync("Basket.Dearest is computed for each snapshot, and must never throw: mark it [JsonIgnore]");
        await engine.Service("shop").SendAsync(new Fill([2, 3]));
        await engine.Service("shop").SendAsync(new Fill([]));
        await cluster.UntilLoggedAsync("cannot save the state");
        await cluster.StopNodeAsync(1);

        cluster.StateMachines["shop"] = () => new Shop<FixedBasket>(prices => new(prices));
        engine = await cluster.StartNodeAsync(1);

        // A state that cannot be saved has no hash, so nothing confirms that the fixed build reproduces it.
        // If a check has hashed an earlier state, that hash includes the ignored property. The remedy is the same for both halts.
        await cluster.UntilLoggedAsync("`dengine machine adopt shop 1`");
        await EngineCluster.UntilAsync(async () => await Record.ExceptionAsync(() => engine.AdoptStateAsync("shop", 1)) is null);
        await EngineCluster.UntilAsync(async () => await Record.ExceptionAsync(async () => await engine.Service("shop").SendAsync(new Fill([]))) is null);
        await engine.WriteSnapshotAsync(Stream.Null);
        Assert.True(await engine.Service("shop").SendAsync(new Fill([4])));
    }

    private sealed record Fill(ImmutableList<int> Prices) : ICommand<bool>;

    private sealed record Basket(ImmutableList<int> Prices)
    {
        public int Dearest => Prices.Max();
    }

    private sealed record FixedBasket(ImmutableList<int> Prices)
    {
        [JsonIgnore]
        public int Dearest => Prices.Max();
    }

    private sealed class Shop<TBasket> : ReplicatedService<TBasket>
    {
        public Shop(Func<ImmutableList<int>, TBasket> create)
            : base(create([1])) => AddCommand<Fill, bool>((_, fill, _) => (create(fill.Prices), true));
    }
}
