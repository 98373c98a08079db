using System.Collections.Immutable;
using System.Text.Json;
using System.Text.Json.Serialization;
using DEngine.Protocol.Identity;
using DEngine.Protocol.Services;

namespace DEngine.Core.Tests.Machines;

/// <summary>Covers which commands with the same idempotency key count as a retry.</summary>
public sealed partial class RetryTests
{
    [Theory]
    [InlineData("{'Amount':1.0,'Text':'a'}", "{'Text':'\\u0061','Amount':1.00}")]
    [InlineData("{'Amount':100}", "{'Amount':1e2}")]
    [InlineData("{}", "{'Amount':-0.00,'Note':null}")]
    [InlineData("{'Prices':{'a':1,'b':2.50}}", "{'Prices':{'b':2.5,'a':1}}")]
    [InlineData("{'Sorted':{'a':1.0,'b':2}}", "{'Sorted':{'b':2,'a':1}}")]
    [InlineData("{'Tags':['a','b']}", "{'Tags':['b','a']}")]
    [InlineData("{'At':'2030-01-01T12:00:00Z'}", "{'At':'2030-01-01T14:00:00.000+02:00'}")]
    [InlineData("{'Rates':{'2030-01-01T12:00:00Z':1}}", "{'Rates':{'2030-01-01T07:00:00-05:00':1}}")]
    [InlineData("{'By':{'$type':'card','Until':'2030-01-01T12:00:00Z'}}", "{'By':{'$type':'card','Until':'2030-01-01T13:00:00+01:00'}}")]
    [InlineData("{'Extra':{'a':[1.50],'b':1e99999999999}}", "{'Extra':{'b':1e99999999999,'a':[15e-1]}}")]
    [InlineData("{'Text':'\\uD800','Note':'\\uD800'}", "{'Note':'\\uD800','Text':'\\uD800'}")]
    public void An_equivalent_command_that_is_spelled_differently_gets_the_first_reply(string first, string repeat)
    {
        var till = new LoneService(new Till<Pay>());
        Assert.Equal(["1", "1"], [till.Send("Pay", first, "k").Text, till.RestoredIn(new Till<Pay>()).Send("Pay", repeat, "k").Text]);
    }

    [Theory]
    [InlineData("{'Amount':1}", "{'Amount':10}")]
    [InlineData("{'Amount':1}", "{'Amount':-1}")]
    [InlineData("{'Amount':0.1}", "{'Amount':0.01}")]
    [InlineData("{'Amount':1.0000000000000000000000000001}", "{'Amount':1}")]
    [InlineData("{'Text':'1.0'}", "{'Text':'1.00'}")]
    [InlineData("{'Text':'2030-01-01T12:00:00Z'}", "{'Text':'2030-01-01T14:00:00+02:00'}")]
    [InlineData("{'Text':'a'}", "{'Note':'a'}")]
    [InlineData("{'At':'2030-01-01T12:00:00Z'}", "{'At':'2030-01-01T12:00:00+02:00'}")]
    [InlineData("{'Prices':{'a':1,'b':2}}", "{'Prices':{'a':2,'b':1}}")]
    [InlineData("{'Prices':{'a':0}}", "{'Prices':{}}")]
    [InlineData("{'Seats':[1,2]}", "{'Seats':[2,1]}")]
    [InlineData("{'Seats':[]}", "{}")]
    [InlineData("{'Priority':0}", "{}")]
    [InlineData("{'By':{'$type':'cash'}}", "{'By':{'$type':'card'}}")]
    [InlineData("{'Extra':{'a':1}}", "{'Extra':{'a':'1'}}")]
    public void A_command_that_means_something_else_is_rejected(string first, string other)
    {
        var till = new LoneService(new Till<Pay>());
        Assert.Equal([ServiceStatus.Ok, ServiceStatus.KeyReused], [till.Send("Pay", first, "k").Status, till.Send("Pay", other, "k").Status]);
    }

    [Fact]
    public void Replicas_remember_the_same_keys_even_if_an_initializer_differs_on_each()
    {
        LoneService[] replicas = [.. Enumerable.Range(0, 8).Select(_ => new LoneService(new Till<MarkedBuy>()))];
        for (int first = 0; first < replicas.Length; first++)
        {
            MarkedBuy.NextMark = first;
            replicas[first].Send("Buy", "{'Mark':7}", "k");
        }

        Assert.All(replicas, replica => Assert.Equal(replicas[0].Snapshot(), replica.Snapshot()));
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void A_release_that_adds_optional_members_remembers_the_same_keys_and_recognizes_a_retry(bool isGenerated)
    {
        JsonSerializerOptions? json = isGenerated ? BuyContext.Default.Options : null;
        LoneService old = new(new Till<OldBuy>()), updated = new(new Till<NewBuy>(json));
        foreach (LoneService till in (LoneService[])[old, updated]) till.Send("Buy", "{'Item':'tea','Count':2}", "k");
        Assert.Equal(old.Snapshot(), updated.Snapshot());

        updated = old.RestoredIn(new Till<NewBuy>(json));
        Assert.Equal("1", updated.Send("Buy", "{'Item':'tea','Count':2}", "k").Text);
        Assert.Equal(ServiceStatus.KeyReused, updated.Send("Buy", "{'Item':'tea','Count':2,'Priority':1}", "k").Status);
    }

    [Theory]
    [InlineData("k", "\"k\"", "1")]
    [InlineData("\"k\"", "k", "1")]
    [InlineData("a\"b\\c", "\"a\\\"b\\\\c\"", "1")]
    [InlineData("\"a\\\"b\\\\c\"", "a\"b\\c", "1")]
    [InlineData("a\"b", "\"a\"b\"", "2")]
    [InlineData("k", "\"k", "2")]
    [InlineData("\"", "\"\"", "2")]
    public void A_quoted_key_equals_the_unquoted_key_even_if_it_is_from_before_the_upgrade(string first, string second, string reply)
    {
        foreach (FeatureLevel level in (FeatureLevel[])[FeatureLevel.Fourth, FeatureLevel.Fifth])
        {
            var till = new LoneService(new Till<Pay>());
            till.Context = till.Context with { Level = level };
            till.Send("Pay", "{'Amount':1.50}", first);
            till.Context = till.Context with { Level = FeatureLevel.Fifth };
            Assert.Equal([reply, "1"], [till.Send("Pay", "{'Amount':1.50}", second).Text, till.Send("Pay", "{'Amount':1.50}", first).Text]);
            Assert.Equal(ServiceStatus.KeyReused, till.Send("Pay", "{'Amount':2}", first).Status);
        }
    }

    [Fact]
    public void Below_level_0_5_the_spelling_counts_as_it_does_for_the_nodes_of_0_4()
    {
        var till = new LoneService(new Till<Pay>());
        till.Context = till.Context with { Level = FeatureLevel.Fourth };
        till.Send("Pay", "{'Amount':1.0}", "k");
        Assert.Equal(ServiceStatus.KeyReused, till.Send("Pay", "{'Amount':1.00}", "k").Status);
        Assert.Equal("2", till.Send("Pay", "{'Amount':1.0}", "\"k\"").Text);
    }

    private sealed record Pay(
        decimal Amount = 0, string? Text = null, DateTimeOffset? At = null, Dictionary<string, decimal>? Prices = null,
        ImmutableSortedDictionary<string, decimal>? Sorted = null, Dictionary<DateTimeOffset, int>? Rates = null, HashSet<string>? Tags = null,
        int[]? Seats = null, Means? By = null) : ICommand<int>
    {
        public int Priority { get; init; } = 5;

        public string? Note { get; init; }

        public JsonElement? Extra { get; init; }
    }

    [JsonDerivedType(typeof(Card), "card"), JsonDerivedType(typeof(Cash), "cash")]
    private abstract record Means;

    private sealed record Card(DateTimeOffset? Until = null) : Means;

    private sealed record Cash : Means;

    /// <summary>A command whose initializer gives each instance a new mark.</summary>
    [MessageName("Buy")]
    private sealed record MarkedBuy : ICommand<int>
    {
        public int Mark { get; init; } = NextMark++;

        public static int NextMark { get; set; }
    }

    [MessageName("Buy")]
    private sealed record OldBuy(string Item, int Count) : ICommand<int>;

    [MessageName("Buy")]
    private sealed record NewBuy(int Count, string Item, bool IsGift = false) : ICommand<int>
    {
        public int Priority { get; init; } = 5;

        public string? Note { get; init; }

        public int Pairs => Count / 2;
    }

    [JsonSerializable(typeof(NewBuy)), JsonSerializable(typeof(int))]
    private sealed partial class BuyContext : JsonSerializerContext;

    /// <summary>A service that replies with the number of commands that it has run.</summary>
    private sealed class Till<TCommand> : ReplicatedService<int>
        where TCommand : ICommand<int>
    {
        public Till(JsonSerializerOptions? json = null)
            : base(0, json: json) => AddCommand<TCommand, int>((count, _, _) => (count + 1, count + 1));
    }
}
