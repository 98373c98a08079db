using System.Collections.Immutable;
using System.Text.Json;
using System.Text.Json.Serialization;
using DEngine.Protocol.Identity;
using DEngine.Protocol.Primitives;

namespace DEngine.Core.Tests.Machines;

/// <summary>The state after an accepted command can be saved, unless startup has warned about its type.</summary>
[Trait("Size", "Medium")]
public sealed class SavableStateTests
{
    private static readonly DateTime Local = new(2030, 1, 2, 3, 4, 5, DateTimeKind.Local);

    private enum Colour
    {
        Red,
    }

    [Fact]
    public void A_command_that_would_make_the_state_unsavable_is_rejected_with_the_path_and_the_fix()
    {
        AssertRejected(Chain(300), "state[].Value.Before.Before", "is nested more than 256 deep. Keep a history in an ImmutableList");
        AssertRejected(Local, "state[].Value is a DateTime of kind Local");
        AssertRejected<DateTime?>(Local, "state[].Value is a DateTime of kind Local");
        AssertRejected((Colour)7, "does not survive JSON");
        AssertRejected(default(JsonElement), "does not survive JSON");
        AssertRejected(JsonElement.Parse(new string('[', 255) + new string(']', 255), new JsonDocumentOptions { MaxDepth = 300 }),
            "is nested more than 256 deep");
        AssertRejected(default(ImmutableArray<int>), "state[].Value is an ImmutableArray that was never set");
        AssertRejected<Payment>(new Cash(1), "state[].Value is a Cash");
        AssertRejected(ImmutableList.Create<Payment>(new Cash(1)), "state[].Value[] is a Cash. Put [JsonDerivedType(typeof(Cash), \"a-name\")] on Payment");
        AssertRejected(ImmutableSortedSet.Create<string>(StringComparer.OrdinalIgnoreCase), "state[].Value loses its comparer");
        AssertRejected(ImmutableSortedSet.Create<int>(Comparer<int>.Create((one, other) => other - one)), "state[].Value loses its comparer");
        AssertRejected(ImmutableSortedDictionary.Create<int, string>(null, StringComparer.OrdinalIgnoreCase), "state[].Value loses its comparer");
        AssertRejected(ImmutableSortedDictionary<double, int>.Empty.Add(double.NaN, 1), "has a key that is NaN or infinite");
        AssertRejected(ImmutableSortedDictionary<DateTime, int>.Empty.Add(Local, 1), "state[].Value[] is a DateTime of kind Local");
        AssertRejected(ImmutableSortedDictionary<Colour, int>.Empty.Add((Colour)7, 1), "does not survive JSON");
        AssertRejected(new Mean(1, 0), "divide by zero");
        AssertRejected(new Trimmed("a") with { Name = " a" }, "state[].Value.Name comes back with another value");
        AssertRejected(new Team("a", ["ada"]) with { Name = " a" }, "state[].Value.Name would be changed by the constructor of Team");
        AssertRejected(new Team("a", ["ada"]) with { Members = [] }, "is refused by the constructor of Team", "A team has members", "raise the version first");
        AssertRejected(new Ring(), "is nested more than 256 deep");
    }

    [Fact]
    public void A_state_that_can_be_saved_is_accepted()
    {
        Accepted((double.NaN, float.PositiveInfinity, Half.NegativeInfinity, -0.0, 0.00m));
        Accepted(ImmutableList.Create(double.NaN, double.NegativeInfinity));
        Accepted(ImmutableSortedDictionary.Create<string, char>(StringComparer.Ordinal).Add("\ud800", '\udc00'));
        Accepted(ImmutableList.Create<Payment?>(new Payment(1), new Card(2, ["a"]), null));
        Accepted(new Optional());
        Accepted(new Team("a", ["ada"]));
        Accepted((Local.ToUniversalTime(), Colour.Red, new Uri("http://a/b"), new Version(1, 2), JsonElement.Parse("[1]")));
    }

    [Theory]
    [InlineData(0)]
    [InlineData(3)]
    [InlineData(40)]
    public void A_history_grows_exactly_as_deep_as_a_snapshot_can_be_and_other_commands_still_succeed(int others)
    {
        var service = new ChangingService<ImmutableList<Entry>>([.. Enumerable.Repeat(Chain(1), others + 1)]);
        int notes = 1;
        while (service.Apply(Deepen) is null) notes++;
        Assert.Equal(255, notes);
        service.Reload();
        Assert.NotNull(service.Apply(Deepen));
        Assert.Null(service.Apply(tickets => tickets.Add(Chain(1))));
        Assert.True(service.CanBeSaved());

        service.Level = FeatureLevel.Fourth;
        Assert.Null(service.Apply(Deepen));
        Assert.False(service.CanBeSaved());

        static ImmutableList<Entry> Deepen(ImmutableList<Entry> tickets) => tickets.SetItem(0, new Entry("", tickets[0]));
    }

    [Fact]
    public void An_unsavable_value_in_the_stored_state_causes_no_rejection_and_does_not_allow_a_new_one()
    {
        var service = new ChangingService<ImmutableList<DateTime>>([]) { Level = FeatureLevel.Fourth };
        Assert.Null(service.Apply(times => [Local, Local]));
        service.Level = FeatureLevel.Fifth;
        Assert.Null(service.Apply(times => [default, .. times]));
        Assert.NotNull(service.Apply(times => times.Add(Local)));
        Assert.NotNull(service.Apply(times => times.AddRange(times)));
        Assert.Null(service.Apply(times => times.RemoveAt(1)));
        Assert.Null(service.Apply(times => times.Clear()));
        Assert.NotNull(service.Apply(times => times.Add(Local)));
    }

    [Fact]
    public void The_result_of_the_check_does_not_depend_on_what_two_states_share_in_memory()
    {
        Box<DateTime>[] items = [new(Local), new(Local), new(default), new(default)];
        Explore(ImmutableList<Box<DateTime>>.Empty, list => list,
            (list, at, item) => at % 7 == 0 && list.Count < 30 ? list.AddRange(list) : list.Insert(at % (list.Count + 1), item),
            (list, at) => list.Count > 40 ? list.GetRange(0, 9) : list.RemoveAt(at % list.Count));
        Explore(ImmutableArray<Box<DateTime>>.Empty, array => array, (array, at, item) => array.Insert(at % (array.Length + 1), item),
            (array, at) => array.RemoveAt(at % array.Length));
        Explore(ImmutableSortedDictionary<int, Box<DateTime>>.Empty, map => map.Values, (map, at, item) => map.SetItem(at, item), (map, at) => map.Remove(at));
        Explore(ImmutableQueue<Box<DateTime>>.Empty, queue => queue, (queue, _, item) => queue.Enqueue(item), (queue, _) => queue.Dequeue());

        void Explore<T>(T state, Func<T, IEnumerable<Box<DateTime>>> itemsOf, Func<T, int, Box<DateTime>, T> put, Func<T, int, T> remove)
        {
            var random = DeterministicRandom.For(1, 1);
            var service = new ChangingService<T>(state);
            for (int step = 0; step < 400; step++)
            {
                T next = state;
                for (long changes = 1 + random.Next(5); changes > 0; changes--)
                    next = random.Next(2) == 0 && itemsOf(next).Any() ? remove(next, (int)random.Next(50))
                        : put(next, (int)random.Next(50), items[random.Next(4)]);
                service.Level = FeatureLevel.Fifth;
                Assert.Equal(LocalTimes(next) > LocalTimes(state), service.Apply(_ => next) is not null);
                service.Level = FeatureLevel.Fourth;
                Assert.Null(service.Apply(_ => state = next));
            }

            int LocalTimes(T collection) => itemsOf(collection).Count(item => item.Value.Kind == DateTimeKind.Local);
        }
    }

    [Fact]
    public void Marking_a_command_as_shrinking_does_not_affect_the_check()
    {
        var service = new ChangingService<ImmutableArray<int>>([1]);
        Assert.Contains("state is an ImmutableArray that was never set", service.Apply(_ => default, shrinks: true), StringComparison.Ordinal);
        Assert.Null(service.Apply(_ => [], shrinks: true));
    }

    [Fact]
    public void A_version_upgrade_fails_immediately_if_its_state_could_not_be_saved()
    {
        var service = new ChangingService<ImmutableList<DateTime>>([]);
        Assert.Contains("state[] is a DateTime",
            Assert.Throws<NotSupportedException>(() => service.RaiseVersion(_ => [Local])).Message, StringComparison.Ordinal);
        service.RaiseVersion(_ => [Local.ToUniversalTime()]);
    }

    [Fact]
    public void Startup_warns_of_members_that_it_cannot_check()
    {
        string warning = Assert.Single(new ChangingService<ImmutableList<Basket>>([]).Warnings);
        Assert.Contains("Basket.Dearest is computed for each snapshot, and must never throw: mark it [JsonIgnore]", warning, StringComparison.Ordinal);
        Assert.Contains("Basket.Code has a custom JsonConverter", warning, StringComparison.Ordinal);
        Assert.Contains("Basket.Weight has a JsonNumberHandling", warning, StringComparison.Ordinal);
        Assert.Contains("Seat is sorted by its CompareTo", Assert.Single(new ChangingService<ImmutableSortedSet<Seat>>([]).Warnings), StringComparison.Ordinal);
        Assert.Empty(new ChangingService<ImmutableSortedSet<(int, Guid)>>([]).Warnings);
        var shared = new JsonSerializerOptions { ReferenceHandler = ReferenceHandler.Preserve };
        Assert.Contains("ReferenceHandler", Assert.Single(new ChangingService<int>(0, shared).Warnings), StringComparison.Ordinal);
    }

    [Fact]
    public void Null_is_rejected_where_the_options_do_not_allow_it()
    {
        var service = new ChangingService<Card>(new Card(1, []), new JsonSerializerOptions { RespectNullableAnnotations = true });
        Assert.Contains("state.Notes is null", service.Apply(card => card with { Notes = null! }), StringComparison.Ordinal);
    }

    [Fact]
    public void A_fault_is_found_wherever_it_is_put_among_other_changes()
    {
        Explore(ImmutableList<Box<DateTime>>.Empty,
            (list, at, item) => at % 3 == 0 && !list.IsEmpty ? list.SetItem(at % list.Count, item) : list.Insert(at % (list.Count + 1), item),
            (list, at) => list.IsEmpty ? list : at % 20 == 0 ? list.Reverse() : list.RemoveAt(at % list.Count));
        Explore(ImmutableArray<DateTime>.Empty, (array, at, item) => array.Insert(at % (array.Length + 1), item.Value),
            (array, at) => array.IsEmpty ? array : array.RemoveAt(at % array.Length));
        Explore(ImmutableSortedDictionary<int, Box<DateTime>>.Empty, (map, at, item) => map.Remove(at).Add(at, item), (map, at) => map.Remove(at));
        Explore(ImmutableSortedSet<DateTime>.Empty, (set, _, item) => set.Remove(item.Value).Add(item.Value),
            (set, at) => set.IsEmpty ? set : set.Remove(set[at % set.Count]));
        Explore(ImmutableQueue<Box<DateTime>>.Empty, (queue, _, item) => queue.Enqueue(item), (queue, at) => queue.IsEmpty ? queue : queue.Dequeue());

        static void Explore<T>(T empty, Func<T, int, Box<DateTime>, T> put, Func<T, int, T> remove)
        {
            var random = DeterministicRandom.For(1, 1);
            var service = new ChangingService<T>(empty);
            for (int step = 0; step < 400; step++)
            {
                T next = service.State;
                for (long changes = 1 + random.Next(5); changes > 0; changes--)
                {
                    int at = (int)random.Next(300);
                    next = random.Next(5) < 2 ? remove(next, at) : put(next, at, new(new DateTime(2030, 1, 1, 0, 0, 0, DateTimeKind.Utc).AddDays(at)));
                }

                int place = (int)random.Next(300);
                T faulty = put(next, place, new(DateTime.SpecifyKind(new DateTime(2030, 1, 1).AddDays(place), DateTimeKind.Local)));
                Assert.NotNull(service.Apply(_ => faulty));
                Assert.Null(service.Apply(_ => next));
                if (step % 100 == 99) service.Reload();
            }
        }
    }

    [Fact]
    public void The_cost_of_checking_a_command_depends_on_its_changes_and_not_on_the_size_of_the_state()
    {
        Payment[] many = [.. Enumerable.Range(0, 20_000).Select(i => new Payment(i))];
        var large = new Tenant([.. many], ImmutableQueue.CreateRange(many), many.ToImmutableSortedDictionary(payment => payment.Cents, payment => payment));
        var service = new ChangingService<ImmutableList<Tenant>>([large, large with { }, large with { }]);
        Assert.Null(service.Apply(Change));
        service.Reload();

        // An immutable queue reverses its items at its first removal.
        Assert.Null(service.Apply(Change));
        long before = GC.GetAllocatedBytesForCurrentThread();
        Assert.Null(service.Apply(Change));
        Assert.NotNull(service.Apply(tenants => tenants.SetItem(1, tenants[1] with { List = tenants[1].List.Insert(7, new Cash(1)) })));
        Assert.InRange(GC.GetAllocatedBytesForCurrentThread() - before, 0, 100_000);

        static ImmutableList<Tenant> Change(ImmutableList<Tenant> tenants) => tenants.SetItem(1, new Tenant(
            tenants[1].List.RemoveAt(5).Insert(10_000, new(1)), tenants[1].Queue.Dequeue().Enqueue(new(2)),
            tenants[1].ById.Remove(9).SetItem(12_345, new(-tenants[1].ById[12_345].Cents))));
    }

    [Fact]
    public void A_collection_that_moves_to_another_member_is_not_checked_again()
    {
        var service = new ChangingService<Days<Payment>>(new([], [], []));
        Assert.Null(service.Apply(days => days with { Today = [.. Enumerable.Range(0, 20_000).Select(i => new Payment(i))] }));
        service.Reload();
        long before = GC.GetAllocatedBytesForCurrentThread();
        Assert.Null(service.Apply(days => new([], days.Today, days.Yesterday)));
        Assert.Null(service.Apply(days => new([], days.Today, days.Yesterday)));
        Assert.Null(service.Apply(days => new(days.Earlier, days.Yesterday, days.Today)));
        Assert.InRange(GC.GetAllocatedBytesForCurrentThread() - before, 0, 100_000);

        // A record that keeps its last version pays for the difference alone.
        Assert.Null(service.Apply(KeepLast));
        before = GC.GetAllocatedBytesForCurrentThread();
        Assert.Null(service.Apply(KeepLast));
        Assert.InRange(GC.GetAllocatedBytesForCurrentThread() - before, 0, 100_000);

        static Days<Payment> KeepLast(Days<Payment> days) => days with { Today = days.Today.Add(new(1)), Yesterday = days.Today };
    }

    [Fact]
    public void Moving_or_copying_collections_is_rejected_exactly_if_the_state_gains_a_fault()
    {
        ImmutableList<DateTime> faulty = [Local];
        ImmutableList<DateTime>[] lists = [null!, [default], faulty, faulty.Add(Local)];
        Days<DateTime>[] states = [.. from today in lists from yesterday in lists from earlier in lists select new Days<DateTime>(today, yesterday, earlier)];
        var service = new ChangingService<Days<DateTime>>(states[0]);
        foreach ((Days<DateTime> state, Days<DateTime> next) in from state in states from next in states select (state, next))
        {
            service.Level = FeatureLevel.Fourth;
            Assert.Null(service.Apply(_ => state));
            service.Level = FeatureLevel.Fifth;
            Assert.Equal(LocalTimes(next) > LocalTimes(state), service.Apply(_ => next) is not null);
        }

        static int LocalTimes(Days<DateTime> days) =>
            new[] { days.Today, days.Yesterday, days.Earlier }.Sum(times => times?.Count(time => time.Kind == DateTimeKind.Local) ?? 0);
    }

    private static Entry Chain(int length) => Enumerable.Range(1, length - 1).Aggregate(new Entry("", null), (before, _) => new Entry("", before));

    private static void AssertRejected<T>(T value, params string[] words)
    {
        var service = new ChangingService<ImmutableList<Box<T>>>([]);
        string? rejection = service.Apply(state => state.Add(new(value)));
        Assert.All(words, word => Assert.Contains(word, rejection, StringComparison.Ordinal));
        Assert.Equal((0, 0, 0), (service.State.Count, service.Core.Published.Events.Events.Count, service.Warnings.Count));

        // Below level 0.5 the command is still accepted, which shows that the rejection is needed.
        service.Level = FeatureLevel.Fourth;
        Assert.Null(service.Apply(state => state.Add(new(value))));
        Assert.False(service.CanBeSaved(), rejection);
    }

    private static void Accepted<T>(T value)
    {
        var service = new ChangingService<ImmutableList<Box<T>>>([]);
        Assert.Null(service.Apply(state => state.Add(new(value))));
        Assert.True(service.CanBeSaved());
        Assert.Empty(service.Warnings);
    }

    private sealed record Box<T>(T Value);

    private sealed record Days<T>(ImmutableList<T> Today, ImmutableList<T> Yesterday, ImmutableList<T> Earlier);

    private sealed record Entry(string Text, Entry? Before);

    private sealed class Ring
    {
        public Ring() => Next = this;

        public Ring Next { get; init; }
    }

    [JsonDerivedType(typeof(Card), "card")]
    private record Payment(int Cents);

    private sealed record Card(int Cents, ImmutableList<string> Notes) : Payment(Cents);

    private sealed record Cash(int Cents) : Payment(Cents);

    private sealed record Mean(int Sum, int Count)
    {
        public int Value => Sum / Count;
    }

    private sealed record Trimmed(string Name)
    {
        public string Name { get; init; } = Name.Trim();
    }

    private sealed record Team(string Name, ImmutableList<string> Members)
    {
        public string Name { get; init; } = Name.Trim();

        public ImmutableList<string> Members { get; init; } = Members.IsEmpty ? throw new ArgumentException("A team has members.") : [.. Members];
    }

    private sealed record Seat(string Row) : IComparable<Seat>
    {
        public int CompareTo(Seat? other) => string.CompareOrdinal(Row, other?.Row);
    }

    private sealed record Optional(ImmutableArray<int> Tags = default);

    private sealed record Tenant(ImmutableList<Payment> List, ImmutableQueue<Payment> Queue, ImmutableSortedDictionary<int, Payment> ById);

    private sealed record Basket(
        ImmutableList<int> Prices, [property: JsonConverter(typeof(AsText))] int Code, [property: JsonNumberHandling(JsonNumberHandling.Strict)] double Weight)
    {
        public int Dearest => Prices.Max();
    }

    private sealed class AsText : JsonConverter<int>
    {
        public override int Read(ref Utf8JsonReader reader, Type typeToConvert, JsonSerializerOptions options) => reader.GetString()!.Length;

        public override void Write(Utf8JsonWriter writer, int value, JsonSerializerOptions options) => writer.WriteStringValue(new string('x', value));
    }
}
