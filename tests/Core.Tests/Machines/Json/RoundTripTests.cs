using System.Collections.Immutable;
using System.Text.Json;
using System.Text.Json.Serialization;
using System.Text.Json.Serialization.Metadata;
using DEngine.Core.StateMachine.Json;

namespace DEngine.Core.Tests.StateMachine.Json;

/// <summary>
/// Covers which values count as unchanged by a JSON round trip (U4). A converter lets each test choose the value that is read back.
/// </summary>
public sealed class RoundTripTests
{
    private const string Changed = " comes back with another value";

    [Fact]
    public void Values_with_the_same_content_are_the_same_regardless_of_their_own_equality()
    {
        Same(null, null);
        Same(1, 1);
        Same(new byte[] { 1 }, new byte[] { 1 });
        Same(new byte[] { 1 }, new List<byte> { 1 });
        Same(new List<byte> { 1 }, new byte[] { 1 });
        Same(new HashSet<int> { 1 }, new List<int> { 1 });
        Same(new Link(1), new Link(1));
        Same((1, new Link(1)), (1, new Link(1)));
        Same(new Uri("http://a/b"), new Uri("HTTP://A/b"));
        Same(JsonSerializer.SerializeToElement(1), JsonSerializer.SerializeToElement(1));
        Same(new ReadOnlyMemory<byte>([1]), new ReadOnlyMemory<byte>([1]));
        Same(new Memory<byte>([1]), new Memory<byte>([1]));
    }

    [Fact]
    public void A_difference_is_named_by_its_path()
    {
        Differ(null, new Link(1), Changed);
        Differ(new Link(1), null, Changed);
        Differ("a", "b", Changed);
        Differ(1, 1L, Changed);
        Differ(Guid.Empty, Guid.AllBitsSet, Changed);
        Differ(new byte[] { 1 }, new byte[] { 2 }, Changed);
        Differ((1, 2), (1, 3), ".Item2" + Changed);
        Differ(new Link(new Link(1)), new Link(new Link(2)), ".Next.Next" + Changed);
        Differ(new LastLink(1), new LastLink(2), ".Next" + Changed);
        Differ(new LastLink(1), new Link(1), " is a LastLink and comes back as a Link");
        Differ(new List<int>(), new Link(1), " is a List<Int32> and comes back as a Link");
        Differ(new Link(1), new List<int>(), " is a Link and comes back as a List<Int32>");
    }

    [Fact]
    public void A_collection_keeps_its_items_and_its_comparers()
    {
        Differ(new[] { 1, 2 }, new[] { 1, 3 }, "[]" + Changed);
        Differ(new[] { 1, 2 }, new[] { 1 }, " loses items");
        Differ(new[] { 1 }, new[] { 1, 2 }, " gains items");
        ImmutableSortedDictionary<string, string> plain = ImmutableSortedDictionary<string, string>.Empty;
        Differ(plain.WithComparers(StringComparer.OrdinalIgnoreCase), plain, " loses its comparer");
        Differ(plain.WithComparers(null, StringComparer.OrdinalIgnoreCase), plain, " loses its comparer");
        Differ(new HashSet<string>(StringComparer.OrdinalIgnoreCase), new HashSet<string>(), " loses its comparer");
        Same(new HashSet<string>(), new HashSet<string>());
    }

    /// <summary>Fields that JSON does not see may form a cycle, and a stack overflow would end every node.</summary>
    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void The_comparison_gives_up_at_twice_the_depth_of_a_document(bool isOfArrays)
    {
        Same(Chain(2 * RoundTrip.DepthMax), Chain(2 * RoundTrip.DepthMax));
        Assert.Throws<NotSupportedException>(() => Write(Chain((2 * RoundTrip.DepthMax) + 1), Chain((2 * RoundTrip.DepthMax) + 1)));

        object? Chain(int length) => Enumerable.Range(0, length).Aggregate((object?)null, (next, _) => isOfArrays ? new[] { next } : new Link(next));
    }

    [Fact]
    public void A_database_detects_a_lost_get_only_property_where_Native_AOT_hides_fields()
    {
        JsonTypeInfo contract = JsonSerializerOptions.Default.GetTypeInfo<Order>();
        JsonRules rules = MessageTolerance.RulesFor(contract, actsNative: true);
        RoundTrip.Verify(new Order(), """{"Lines":[]}"""u8, contract, "command", rules);
        NotSupportedException error = Assert.Throws<NotSupportedException>(
            () => RoundTrip.Verify(new Order { Lines = { 1 } }, """{"Lines":[1]}"""u8, contract, "command", rules));
        Assert.Contains("command.Lines loses items", error.Message, StringComparison.Ordinal);
    }

    private static void Same(object? written, object? read) => Assert.Equal("0"u8.ToArray(), Write(written, read));

    private static void Differ(object? written, object? read, string words) =>
        Assert.Contains($": state.Next{words}", Assert.Throws<NotSupportedException>(() => Write(written, read)).Message, StringComparison.Ordinal);

    private static byte[] Write(object? written, object? read)
    {
        JsonSerializerOptions options = JsonOptions.Strict(new JsonSerializerOptions { Converters = { new ComesBackAs(new Link(read)) } });
        return RoundTrip.Write(new Link(written), options.GetTypeInfo<Link>(), "state");
    }

    private sealed class Order
    {
        public List<int> Lines { get; } = [];
    }

    private class Link(object? next)
    {
        public object? Next { get; } = next;
    }

    private sealed class LastLink(object? next) : Link(next);

    private sealed class ComesBackAs(Link link) : JsonConverter<Link>
    {
        public override Link Read(ref Utf8JsonReader reader, Type typeToConvert, JsonSerializerOptions options) => link;

        public override void Write(Utf8JsonWriter writer, Link value, JsonSerializerOptions options) => writer.WriteNumberValue(0);
    }
}
