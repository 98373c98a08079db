using System.Globalization;
using Microsoft.CodeAnalysis;
using static DEngine.Analyzers.Tests.Compiler;

namespace DEngine.Analyzers.Tests;

/// <summary>A restore creates new objects, so a comparison by reference can have a different result on a restored node.</summary>
public sealed class EqualityTests
{
    private const string Types = """
        public sealed record Order(int Id, ImmutableArray<string> Dishes);
        public sealed record Table(int Number, Order Order);
        public readonly record struct Round(ImmutableList<int> Seats);
        public sealed record Price(string Name, decimal Cents, DateTimeOffset? At, Uri Link, (int, Guid) Key);
        public sealed class Guest { public string Name { get; init; } }
        [System.Text.Json.Serialization.JsonDerivedType(typeof(Cash), "cash"), System.Text.Json.Serialization.JsonDerivedType(typeof(Split), "split")]
        public abstract record Payment;
        public sealed record Cash : Payment;
        public sealed record Split(ImmutableList<int> Shares) : Payment;
        public sealed record Menu(ImmutableArray<string> Dishes)
        {
            public bool Equals(Menu other) => ReferenceEquals(this, other) || (other != null && Dishes.SequenceEqual(other.Dishes));
            public override int GetHashCode() => HashCode.Combine(Dishes.Length);
        }
        public sealed record Hall(
            ImmutableSortedDictionary<int, Order> ById, ImmutableList<Order> Waiting, ImmutableArray<Order> Served, ImmutableList<Table> Tables,
            ImmutableList<Round> Rounds, ImmutableList<Price> Prices, ImmutableList<Guest> Guests, ImmutableList<Payment> Payments, ImmutableList<Menu> Menus,
            Guest Host, Payment Last, Menu Today, Price Tip, System.Text.Json.JsonElement Note);
        """;

    [Fact]
    public Task Comparing_records_that_hold_collections_warns() => AssertMarkedAsync(Types + Kitchen("""
        Use(order == other); // DENGINE012
        Use(order != hall.ById[2]); // DENGINE012
        Use(order.Equals(other)); // DENGINE012
        Use(Equals(order, other)); // DENGINE012
        Use(EqualityComparer<Order>.Default.Equals(order, other)); // DENGINE012
        Use((1, order) == (1, other)); // DENGINE012
        Use(new { order }.Equals(new { order = other })); // DENGINE012
        Use(hall.Tables[0] == new Table(1, order)); // DENGINE012
        Use(hall.Rounds[0] == hall.Rounds[1]); // DENGINE012
        Use(hall.Last == hall.Payments[0]); // DENGINE012
        Use(hall.Waiting.Any(waiting => waiting == order)); // DENGINE012
        Use(order.GetHashCode()); // DENGINE006
        Use(hall.Rounds[0].GetHashCode()); // DENGINE006
        """));

    [Fact]
    public Task Searching_and_grouping_records_that_hold_collections_warns() => AssertMarkedAsync(Types + Kitchen("""
        Use(hall.Waiting.Contains(order)); // DENGINE012
        Use(hall.Waiting.Remove(order)); // DENGINE012
        Use(hall.Waiting.Remove(order, EqualityComparer<Order>.Default)); // DENGINE012
        Use(hall.Waiting.RemoveRange(hall.Served)); // DENGINE012
        Use(hall.Waiting.Replace(order, other)); // DENGINE012
        Use(hall.Served.IndexOf(order)); // DENGINE012
        Use(hall.Served.ToBuilder().LastIndexOf(order)); // DENGINE012
        Use(hall.Served.ToArray().Contains(order)); // DENGINE012
        Use(Array.IndexOf(hall.Served.ToArray(), order)); // DENGINE012
        Use(hall.Served.Where(hall.Waiting.Contains)); // DENGINE012
        Use(hall.ById.ContainsValue(other)); // DENGINE012
        Use(hall.ById.Contains(new KeyValuePair<int, Order>(1, other))); // DENGINE012
        Use(hall.Waiting.Distinct()); // DENGINE012
        Use(hall.Waiting.Except(hall.Served)); // DENGINE012
        Use(hall.Waiting.SequenceEqual(hall.Served)); // DENGINE012
        Use(hall.Served.SequenceEqual(hall.Waiting)); // DENGINE012
        Use(hall.Tables.DistinctBy(table => table.Order)); // DENGINE012
        Use(hall.Waiting.GroupBy(waiting => (waiting.Id, waiting.Dishes))); // DENGINE012
        Use(from table in hall.Tables join served in hall.Served on table.Order equals served select table); // DENGINE012
        Use(hall.Waiting.ToHashSet().Count); // DENGINE012
        Use(hall.Waiting.ToDictionary(waiting => waiting, waiting => 1).Count); // DENGINE012
        Use(ImmutableHashSet<Order>.Empty.Add(order).Count); // DENGINE012
        Dictionary<Order, int> counts = []; // DENGINE012
        var seen = new HashSet<Table>(); // DENGINE012
        Use(Has(hall.Waiting, order)); // DENGINE012
        Use(Has(hall.Prices, hall.Tip));
        """, "static bool Has<T>(ImmutableList<T> items, T item) => items.Contains(item);"));

    [Fact]
    public Task Comparing_collections_or_the_identity_of_objects_warns() => AssertMarkedAsync(Types + Kitchen("""
        Use(order.Dishes == other.Dishes); // DENGINE012
        Use(order.Dishes.Equals(other.Dishes)); // DENGINE012
        Use(hall.Rounds[0].Seats != hall.Rounds[1].Seats); // DENGINE012
        Use(hall.Waiting == ImmutableList<Order>.Empty); // DENGINE012
        Use(hall.Note.Equals(Other)); // DENGINE012
        Use(ReferenceEquals(hall.Tip, hall.Prices[0])); // DENGINE012
        Use((object)order.Dishes[0] == (object)other.Dishes[0]); // DENGINE012
        Use(hall.Host == hall.Guests[0]); // DENGINE012
        Use(hall.Guests.Contains(hall.Host)); // DENGINE012
        Use(hall.Prices.Distinct<Price>(ReferenceEqualityComparer.Instance)); // DENGINE012
        """, "static readonly System.Text.Json.JsonElement Other;"));

    [Fact]
    public Task Comparing_by_value_gives_no_warning() => AssertMarkedAsync(Types + Kitchen("""
        Use(order == null || null != other || order is null || order.Equals(null) || ReferenceEquals(order, null) || (object)hall.Host == null);
        Use(order.Dishes == default || hall.Waiting != null || (order, other) == (null, null));
        Use(order.Id == other.Id && order.Dishes[0] == other.Dishes[0] && order.Dishes.SequenceEqual(other.Dishes) && order.Dishes.Contains("tea"));
        Use(hall.Tip == hall.Prices[0] && hall.Prices.Contains(hall.Tip) && hall.Prices.Distinct().Any() && hall.Prices.ToHashSet().Count > 0);
        Use(hall.Today == hall.Menus[0] && hall.Menus.Contains(hall.Today) && hall.Menus.Distinct().Any());
        Use(hall.Last == new Cash() || hall.Last.GetType() == typeof(Split) || hall.ById.KeyComparer == Comparer<int>.Default);
        Use(hall.Waiting.Remove(order, new ById()).Distinct(new ById()).ToHashSet(new ById()).Contains(other));
        Use(hall.Waiting.IndexOf(order, EqualityComparer<Order>.Create((one, two) => one.Id == two.Id)));
        Use(ImmutableHashSet<Order>.Empty.WithComparer(new ById()).Count);
        Use(hall.Waiting.RemoveAll(waiting => waiting.Id == order.Id).RemoveAt(0).RemoveRange(0, 1).Add(order));
        Use(hall.ById.Remove(1).SetItem(2, order).Add(3, order).RemoveRange([4]).ContainsKey(5));
        Use(hall.Waiting.GroupBy(waiting => waiting.Id).ToDictionary(group => group.Key, group => group.First()).Count);
        Use(hall.Waiting.ToImmutableSortedSet(Comparer<Order>.Create((one, two) => one.Id - two.Id)).Contains(order));
        Step first = new(), second = new();
        Use(first == second || new HashSet<Step> { first }.Contains(second));
        List<int> left = [], right = [];
        Use((id > 0 ? left : right) == left);
        Debug.Assert(hall.Waiting.Contains(order));
        """, """
        sealed class Step;
        sealed class ById : IEqualityComparer<Order>
        {
            public bool Equals(Order one, Order other) => one == other || one.Id == other.Id;
            public int GetHashCode(Order order) => HashCode.Combine(order.Id);
        }
        """));

    [Fact]
    public Task Searching_for_an_item_in_the_collection_that_it_came_from_gives_no_warning() => AssertMarkedAsync(Types + Kitchen("""
        Use(hall.Waiting.Remove(hall.Waiting.First(waiting => waiting.Id == 1)));
        if (hall.Waiting.Find(waiting => waiting.Id == 1) is not { } found) return (hall, null);
        Use(hall.Waiting.Replace(found, found with { Id = 2 }));
        Use(hall.Waiting.Select(waiting => waiting == found ? other : waiting));
        ImmutableList<Order> rest = hall.Waiting.RemoveAll(waiting => waiting.Id == 1);
        Use(rest != hall.Waiting || !ReferenceEquals(Tidy(hall), hall));

        // These are right unless the collection holds an order twice.
        foreach (Order waiting in hall.Waiting) rest = rest.Remove(waiting); // DENGINE010
        List<Order> late = [.. hall.Waiting.Where(waiting => waiting.Id < 5)];
        Use(hall.Waiting.RemoveRange(late)); // DENGINE010
        Use(hall.Served.Remove(found)); // DENGINE012
        """, "static Hall Tidy(Hall hall) => hall.Tables.IsEmpty ? hall : hall with { Tables = [] };"));

    [Fact]
    public Task Custom_equality_that_compares_or_hashes_a_reference_warns() => AssertMarkedAsync(Types + Kitchen("""
        Use(new Tray(order.Dishes) == new Tray(other.Dishes));
        Use(hall.Waiting.Contains(order, new ByDishes()));
        Use(new Plate(order.Dishes) == new Plate(other.Dishes));
        Use(hall.Waiting.Select(waiting => new Plate(waiting.Dishes)).Distinct()); // DENGINE012
        """, """
        sealed record Tray(ImmutableArray<string> Dishes)
        {
            public bool Equals(Tray other) => Dishes == other.Dishes; // DENGINE012
            public override int GetHashCode() => 0;
        }
        sealed record Plate(ImmutableArray<string> Dishes)
        {
            public bool Equals(Plate other) => Dishes == other.Dishes || Dishes.SequenceEqual(other.Dishes);
            public override int GetHashCode() => HashCode.Combine(Dishes);
        }
        sealed class ByDishes : IEqualityComparer<Order>
        {
            public bool Equals(Order one, Order other) => one.Dishes.Equals(other.Dishes); // DENGINE012
            public int GetHashCode(Order order) => 0;
        }
        """));

    [Fact]
    public Task Records_from_another_project_are_checked_the_same_way() => AssertMarkedAsync(Kitchen("""
        Use(hall.Waiting.Contains(order)); // DENGINE012
        Use(order == other); // DENGINE012
        Use(hall.Rounds[0] == hall.Rounds[1]); // DENGINE012
        Use(hall.Payments.Contains(hall.Last)); // DENGINE012
        Use(hall.Guests.Contains(hall.Host)); // DENGINE012
        Use(hall.Prices.Contains(hall.Tip) && hall.Menus.Contains(hall.Today) && hall.Today == hall.Menus[0]);
        """), Library(Types));

    [Fact]
    public Task A_query_that_compares_by_reference_warns_too() => AssertMarkedAsync(Types + """
        record IsWaiting(int Id) : IQuery<bool>;
        class Kitchen : ReplicatedService<Hall>
        {
            public Kitchen() : base(null) => AddQuery<IsWaiting, bool>((hall, query) =>
                DateTime.UtcNow.Year > 2000
                && hall.Waiting.Contains(hall.ById[query.Id])); // DENGINE012
        }
        """);

    [Fact]
    public Task Reference_equality_of_a_class_is_only_a_suggestion_in_a_state_machine_with_custom_encoding() => AssertMarkedAsync(Types + $$"""
        class Door : IStateMachine
        {
            readonly List<Guest> _inside = [], _waiting = [];
            readonly List<Order> _open = [], _paid = [];
            public void Apply(in ApplyContext context, ReadOnlySpan<byte> command, IBufferWriter<byte> reply)
            {
                _inside.Remove(_waiting[0]); // DENGINE010
                _open.Remove(_paid[0]); // DENGINE012
            }
            {{OtherMembers}}
        }
        """);

    [Fact]
    public Task A_search_that_follows_the_shape_of_a_tree_gets_a_suggestion() => AssertMarkedAsync(Types + Kitchen("""
        Use(hall.Waiting.BinarySearch(order, Comparer<Order>.Create((one, two) => one.Id - two.Id))); // DENGINE010
        Use(hall.Served.BinarySearch(order, Comparer<Order>.Create((one, two) => one.Id - two.Id)));
        """));

    [Fact]
    public async Task The_warning_names_the_member_that_is_compared_by_reference()
    {
        Diagnostic warning = Assert.Single(await Compile(Types + Kitchen("Use(hall.Tables.Contains(new Table(1, order)));")).AnalyzeAsync());

        Assert.Equal(DiagnosticSeverity.Warning, warning.Severity);
        Assert.StartsWith("ImmutableList.Contains compares Order.Dishes by reference",
            warning.GetMessage(CultureInfo.InvariantCulture), StringComparison.Ordinal);
    }

    private static string Kitchen(string statements, string members = "") => $$"""

        class Kitchen() : JsonStateMachine<Hall, int, object>(null, version: 1)
        {
            protected override (Hall, object) Apply(Hall hall, int id, ApplyContext context)
            {
                Order order = hall.ById[id], other = hall.Tables[id].Order;
                List<object> reply = [];
                void Use(object value) => reply.Add(value);
                {{statements}}
                return (hall, reply);
            }

            {{members}}
        }
        """;
}
