using System.Collections.Immutable;
using System.Globalization;
using System.Text.Json;
using System.Text.Json.Serialization;
using DEngine.Core.StateMachine.Named;

namespace DEngine.Core.Tests.StateMachine.Named;

/// <summary>Covers which changes to an application count as a changed default.</summary>
public sealed partial class MemberDefaultsTests
{
    [JsonConverter(typeof(JsonStringEnumConverter<Size>))]
    internal enum Size
    {
        Small,
        Large,
    }

    [JsonConverter(typeof(JsonStringEnumConverter<Renumbered>))]
    internal enum Renumbered
    {
        Tiny,
        Small,
        Large,
    }

    [Fact]
    public void An_application_has_the_same_defaults_in_any_culture_and_with_a_generated_context()
    {
        ImmutableSortedDictionary<string, string> usual = DefaultsOf(new Everything()).Declared;
        CultureInfo before = CultureInfo.CurrentCulture;
        CultureInfo.CurrentCulture = new CultureInfo("") { NumberFormat = { NumberDecimalSeparator = ",", NegativeSign = "~", NaNSymbol = "?" } };
        try
        {
            Assert.Equal(usual, DefaultsOf(new Everything()).Declared);
            Assert.Equal(usual, DefaultsOf(new Everything(), DefaultsContext.Default.Options).Declared);
        }
        finally
        {
            CultureInfo.CurrentCulture = before;
        }

        Assert.Equal("-1.50", usual["state.Price"]);
    }

    [Fact]
    public void New_members_renamed_types_wider_numbers_and_renumbered_names_change_no_default() =>
        Assert.Null(DefaultsOf(new Grown()).DifferenceFrom(DefaultsOf(new Ten()).Declared));

    [Fact]
    public void A_default_that_is_removed_or_becomes_null_is_a_change()
    {
        Assert.Contains("state.Count has no default", DefaultsOf(new Required(1)).DifferenceFrom(DefaultsOf(new Ten()).Declared), StringComparison.Ordinal);
        Assert.Contains("the default null", DefaultsOf(new Nothing()).DifferenceFrom(DefaultsOf(new Zero()).Declared), StringComparison.Ordinal);
    }

    [Fact]
    public void Defaults_are_found_in_collections_derived_types_and_recursive_types()
    {
        string? difference = DefaultsOf(ImmutableList<Tree<Zero>>.Empty).DifferenceFrom(DefaultsOf(ImmutableList<Tree<Ten>>.Empty).Declared);
        Assert.Contains("state[].Leaves[].Count", difference, StringComparison.Ordinal);
        Assert.Contains("state[](square).Side", DefaultsOf(ImmutableList<Figure>.Empty).Declared.Keys);
    }

    [Fact]
    public void The_commands_timers_and_events_of_a_service_count_and_its_queries_do_not() =>
        Assert.Equal(["Buy.Seats", "Expire.Grace", "Sold.Seats"], ((IDescribedStateMachine)new Shop()).FindDefaults().Declared.Keys);

    private static MemberDefaults DefaultsOf<TState>(TState initial, JsonSerializerOptions? json = null) =>
        ((IDescribedStateMachine)new Holder<TState>(initial, json)).FindDefaults();

    internal sealed record Everything(
        decimal Price = -1.50m, double Ratio = 0.1, float Odd = float.NaN, long Debt = -5,
        string Text = "I\n", string? None = null, char Sign = 'x', bool IsOpen = true,
        Size Size = Size.Large, Size? Maybe = Size.Large, DayOfWeek Day = default,
        Guid Id = default, TimeSpan Wait = default, DateTime At = default, decimal Free = default);

    private sealed record Ten(int Count = 10, Size Size = Size.Large);

    private sealed record Grown(string Note = "new", long Count = 10, Renumbered Size = Renumbered.Large);

    private sealed record Required(int Count);

    private sealed record Zero(int Count = 0);

    private sealed record Nothing(int? Count = null);

    private sealed record Tree<TLeaf>(ImmutableList<Tree<TLeaf>> Children, ImmutableSortedDictionary<int, TLeaf> Leaves);

    [JsonDerivedType(typeof(Square), "square")]
    private abstract record Figure;

    private sealed record Square(int Side = 1) : Figure;

    private sealed record Buy(int Seats = 1) : ICommand<int>;

    private sealed record Expire(int Grace = 5);

    private sealed record Sold(int Seats = 1) : IEvent;

    private sealed record Page(int Limit = 100) : IQuery<int>;

    private sealed class Holder<TState>(TState initial, JsonSerializerOptions? json) : ReplicatedService<TState>(initial, json: json);

    private sealed class Shop : ReplicatedService<int>
    {
        public Shop()
            : base(0)
        {
            AddCommand<Buy, int>((sold, buy, _) => (sold + buy.Seats, 0));
            AddTimer<Expire>((sold, _, _) => sold);
            AddQuery<Page, int>((sold, _) => sold);
            AddEvent<Sold>();
        }
    }

    [JsonSourceGenerationOptions(UseStringEnumConverter = true)]
    [JsonSerializable(typeof(Everything))]
    private sealed partial class DefaultsContext : JsonSerializerContext;
}
