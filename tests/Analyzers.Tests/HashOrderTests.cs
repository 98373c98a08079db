using static DEngine.Analyzers.Tests.Compiler;

namespace DEngine.Analyzers.Tests;

public sealed class HashOrderTests
{
    private const string Collections = """
        ImmutableHashSet<string> set = [.. order.Tags];
        ImmutableDictionary<string, int> counts = order.Tags.ToImmutableDictionary(tag => tag, tag => tag.Length);

        """;

    [Fact]
    public Task Hash_codes_warn_unless_every_process_computes_the_same() => AssertMarkedAsync(Machine("""
        Use(order.Name.GetHashCode() % 4); // DENGINE006
        Use(order.GetHashCode()); // DENGINE006
        Use(new object().GetHashCode()); // DENGINE006
        Use((1, 2).GetHashCode()); // DENGINE006
        Use(HashCode.Combine(order.Count)); // DENGINE006
        Use(StringComparer.Ordinal.GetHashCode(order.Name)); // DENGINE006
        Use(order.Count.GetHashCode() + order.Date.GetHashCode() + DayOfWeek.Monday.GetHashCode() + new Fixed().GetHashCode());
        Use(new HashSet<Key> { new() }.Count);
        """, """
        class Fixed { public override int GetHashCode() => 7; }
        class Key { public override int GetHashCode() => HashCode.Combine("key"); }
        """));

    [Fact]
    public Task Hash_order_that_affects_a_result_warns() => AssertMarkedAsync(Machine(Collections + """
        Use(ImmutableHashSet.Create("north", "south").First()); // DENGINE006
        Use(set?.First()); // DENGINE006
        Use(set.Where(tag => tag != "").Select(tag => tag.Length).ToList()); // DENGINE006
        Use(string.Join(',', counts.Keys)); // DENGINE006
        Use(set.Take(2).Order(StringComparer.Ordinal)); // DENGINE006
        Use(set.ToHashSet().First()); // DENGINE006
        Use(set.ToArray()[0]); // DENGINE006
        Use(counts.Sum(pair => pair.Value * 0.1)); // DENGINE006
        Use(order.Tags.AddRange(set)); // DENGINE006
        Use(System.Text.Json.JsonSerializer.Serialize(counts)); // DENGINE006
        Use(Head(set)); // DENGINE006
        Use(order.Tags.SelectMany(tag => set).ToList()); // DENGINE006
        ImmutableList<string> listed = [.. set]; // DENGINE006
        Use(listed);
        foreach (string tag in set) context.Emit(tag); // DENGINE006
        foreach (var (tag, _) in counts) reply.Add(tag); // DENGINE006
        string text = "";
        foreach (string tag in set) text += tag; // DENGINE006
        foreach (string tag in set) return (state, tag); // DENGINE006
        """, "static T Head<T>(IEnumerable<T> items) => items.First();"));

    [Fact]
    public Task Uses_that_ignore_the_order_do_not_warn() => AssertMarkedAsync(Machine(Collections + """
        Use(set.Count + set.Count(tag => tag != "") + counts.Values.Sum() + counts.Sum(pair => pair.Value) + counts.Values.Max() + counts["a"]);
        Use(counts.Values.Average() + (double)counts.Sum(pair => pair.Value * order.Price));
        Use(set.Contains("a") && set.Any() && set.All(tag => tag != "") && counts.Keys.Contains("a") && set.SetEquals(counts.Keys));
        Use(set.Order(StringComparer.Ordinal).First());
        Use(counts.OrderBy(pair => pair.Key, StringComparer.Ordinal).ToList());
        Use(counts.OrderBy(pair => pair.Value).ThenBy(pair => pair.Key, StringComparer.Ordinal).First());
        Use(set.ToImmutableSortedSet(StringComparer.Ordinal).First());
        Use(new SortedSet<string>(set, StringComparer.Ordinal).Min);
        Use(new HashSet<string>(counts.Keys).Count + set.Union(counts.Keys).Count);
        Use(order.Tags.Where(set.Contains).Except(set).ToList());
        Use(order.Tags.RemoveRange(set));
        Use(set.Single(tag => tag == "a"));
        Use(Size(set) + Long(set).Count());
        List<string> sorted = [.. set];
        sorted.Sort(StringComparer.Ordinal);
        Use(sorted);
        var names = counts.Keys.ToList();
        log.LogInformation("{Names}", string.Join(',', names));
        Use(names.Count);
        int total = 0, longest = 0;
        bool hasEmpty = false;
        var copy = ImmutableSortedSet.Create<string>(StringComparer.Ordinal);
        List<string> collected = [];
        foreach (string tag in set)
        {
            if (tag == "-") continue;
            if (tag == "!") return (state, "refused");
            total += tag.Length;
            longest = Math.Max(longest, tag.Length);
            if (tag == "") hasEmpty = true;
            copy = copy.Add(tag);
            collected.Add(tag);
            Console.WriteLine(tag);
        }
        Use(collected.Order(StringComparer.Ordinal));
        """, """
        static int Size<T>(IEnumerable<T> items) => items.Count();
        static IEnumerable<string> Long(ImmutableHashSet<string> tags) => tags.Where(tag => tag.Length > 9);
        """));

    [Fact]
    public Task Collections_with_the_same_order_everywhere_do_not_warn() => AssertMarkedAsync(Machine("""
        Use(ImmutableHashSet.Create(3, 1, 2).First());
        Use(order.Tags.ToHashSet().First());
        Use(order.Tags.ToDictionary(tag => tag).Keys.ToList());
        Use(order.Tags.GroupBy(tag => tag).Distinct().First());
        """));

    [Fact]
    public Task Hash_order_that_matters_only_for_some_data_is_a_suggestion() => AssertMarkedAsync(Machine(Collections + """
        Use(counts.First(pair => pair.Value == 3)); // DENGINE010
        Use(counts.OrderBy(pair => pair.Value).First()); // DENGINE010
        foreach (string tag in set) if (tag.Length == 3) return (state, tag); // DENGINE010
        """));

    [Fact]
    public Task A_tie_warns_if_items_can_share_the_key_and_more_than_the_key_is_used() => AssertMarkedAsync(Machine("""
        var bids = ImmutableDictionary<string, Bid>.Empty.Add("a", new Bid("a", 1, 1, DayOfWeek.Monday, context.UtcNow.AddDays(1), default));
        Use(bids.Values.MaxBy(bid => bid.Price).Buyer); // DENGINE006
        Use(bids.OrderBy(pair => pair.Value.Day).First()); // DENGINE006
        Use(bids.Values.OrderBy(bid => bid.Due).Select(bid => bid.Buyer).ToList()); // DENGINE006
        Bid winner = bids.Values.MinBy(bid => bid.Buyer.Length); // DENGINE006
        Use(winner?.Buyer);
        Use(bids.Values.OrderBy(bid => bid.Serial).ToList()); // DENGINE010
        Use(bids.Values.OrderBy(bid => bid.Slot).ToList()); // DENGINE010
        Use(bids.MaxBy(pair => pair.Value.Price).Value.Price); // DENGINE010
        Use(bids.Values.OrderBy(bid => bid.Price).Take(3).Sum(bid => bid.Price)); // DENGINE010
        Use(bids.Values.OrderBy(bid => bid.Price).Count()); // DENGINE010
        Bid best = bids.Values.MaxBy(bid => bid.Price); // DENGINE010
        if (best is not null && best != null) Use(best?.Price);
        Use(bids.Values.OrderBy(bid => bid.Price).ThenBy(bid => bid.Serial).First());
        """, "record Bid(string Buyer, int Price, long Serial, DayOfWeek Day, DateTimeOffset Due, DateTime Slot);"));

    [Fact]
    public Task A_parallel_query_warns_if_its_order_reaches_a_result() => AssertMarkedAsync(Machine("""
        Use(order.Tags.AsParallel().Select(tag => tag.Length).ToList()); // DENGINE006
        Use(order.Tags.AsParallel().Sum(tag => tag.Length * 0.1)); // DENGINE006
        System.Threading.Tasks.Parallel.ForEach(order.Tags, Use); // DENGINE010
        Use(order.Tags.AsParallel().AsOrdered().Select(tag => tag.Length).ToList());
        Use(order.Tags.AsParallel().WithDegreeOfParallelism(2).Where(tag => tag != "").Sum(tag => tag.Length));
        Use(order.Tags.AsParallel().Select(tag => tag.Length).OrderBy(length => length).ToList());
        """));

    [Fact]
    public Task Enumerating_a_dictionary_in_the_state_warns_if_items_are_removed_from_it() => AssertMarkedAsync($$"""
        class Queue : IStateMachine
        {
            readonly Dictionary<int, byte> _open = [], _all = [];

            public void Apply(in ApplyContext context, ReadOnlySpan<byte> command, IBufferWriter<byte> reply)
            {
                _open[command[0]] = _all[command[0]] = command[1];
                _open.Remove(command[2]);
                reply.Write([_open.First().Value]); // DENGINE006
                reply.Write([_all.First().Value, (byte)_open.Count]);
            }

            {{OtherMembers}}
        }
        """);
}
