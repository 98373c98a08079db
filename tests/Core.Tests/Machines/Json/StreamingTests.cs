using System.Buffers;
using System.Collections.Immutable;
using System.IO.Hashing;
using System.Text;
using System.Text.Json;
using System.Text.Json.Serialization;
using DEngine.Core.StateMachine;
using DEngine.Core.StateMachine.Json;
using DEngine.Protocol.Identity;
using DEngine.Tests.Shared;
using static DEngine.Core.Tests.StateMachine.Json.Documents;

namespace DEngine.Core.Tests.StateMachine.Json;

/// <summary>A snapshot is one ordinary JSON document, though it is written, checked and read a little at a time (U4).</summary>
public sealed partial class StreamingTests
{
    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void Any_state_is_written_as_the_serializer_writes_it_and_read_from_pieces_of_any_size(bool isGenerated)
    {
        JsonFormat<Node> format = Format<Node>(new Leaf(""), options: isGenerated ? Generated.Default.Options : null, isInvariant: true);
        Seeds.Check(5, random =>
        {
            var dice = new TestDice(random);
            Node state = Generate(dice, size: 2000);
            string expected = JsonSerializer.Serialize(state, format.First);
            Assert.Equal(expected, format.Text(state));
            Assert.Equal(XxHash3.HashToUInt64(Encoding.UTF8.GetBytes(expected)), format.ComputeDigest(state));
            Assert.Equal(expected, JsonSerializer.Serialize(format.Restore(format.Pieces(state, dice.OneOf(1, 7, 300, 20_000))), format.First));
        });
    }

    [Fact]
    public void Each_piece_takes_only_its_share_of_the_items_in_writing_and_in_reading()
    {
        const int Items = 40_000;
        var counter = new Counter();
        var state = ImmutableList.Create<Holder>(new Shelf([.. Enumerable.Range(0, Items).Select(id => new Counted(id))]));
        var format = Format(state.Clear(), options: new JsonSerializerOptions { Converters = { counter } });
        using JsonCapture capture = format.Capture(state, pieceBytes: 4096, FeatureLevel.Second);
        using var restore = new JsonRestore<ImmutableList<Holder>>([], format);
        for (var piece = new ArrayBufferWriter<byte>(); capture.WriteNext(piece); piece.Clear())
        {
            Assert.InRange(counter.Take(), 0, Items / 4);
            restore.Read(piece.WrittenSpan);
            Assert.InRange(counter.Take(), 0, Items / 4);
        }

        Assert.Equal(((Shelf)state[0]).Items, ((Shelf)restore.State[0]).Items);
    }

    [Fact]
    public void A_loss_deep_in_a_large_state_is_named_and_the_last_piece_never_comes()
    {
        ImmutableList<Plain> items = [.. Enumerable.Repeat(new Plain(1), 10_000), new Richer(1, 2)];
        var state = ImmutableSortedDictionary<int, ImmutableList<Plain>>.Empty.Add(1, items);
        using JsonCapture capture = Format(state.Clear()).Capture(state, pieceBytes: 1000, FeatureLevel.Second);
        var piece = new ArrayBufferWriter<byte>();
        var rejection = Assert.Throws<CaptureFailedException>(() =>
        {
            for (; capture.WriteNext(piece); piece.Clear()) Assert.Equal(0, piece.WrittenSpan[0]);
        });
        Assert.Contains("state[].value[] is a Richer and comes back as a Plain", rejection.Message, StringComparison.Ordinal);
        Assert.Throws<CaptureFailedException>(() => capture.WriteNext(piece));
    }

    [Fact]
    public void A_large_collection_with_a_comparer_of_its_own_gives_no_snapshot()
    {
        ImmutableSortedSet<int> state = Enumerable.Range(0, 100).ToImmutableSortedSet(Comparer<int>.Create((a, b) => b - a));
        var rejection = Assert.Throws<CaptureFailedException>(() => Format(ImmutableSortedSet<int>.Empty).Pieces(state));
        Assert.Contains("state loses its comparer", rejection.Message, StringComparison.Ordinal);
    }

    [Fact]
    public void A_state_of_any_depth_is_either_rejected_or_restored()
    {
        JsonFormat<Node> format = Format<Node>(new Leaf(""));
        Node state = new Leaf("");
        for (int depth = 1; depth <= 130; depth++)
        {
            state = new Branch([.. Enumerable.Repeat(new Leaf(""), depth % 4 == 0 ? 17 : 0), state]);
            if (depth is 120 or 127) Assert.IsType<Branch>(format.Restore(format.Pieces(state)));
            if (depth > 127) Assert.Throws<CaptureFailedException>(() => format.Pieces(state));
        }
    }

    [Fact]
    public void Options_and_converters_of_the_application_keep_their_meaning()
    {
        ImmutableList<int> numbers = [.. Enumerable.Range(0, 50)];
        var state = new Special(numbers, new Wrapped(numbers), 1.5m);
        JsonFormat<Special> format = Format(state);
        Assert.StartsWith("""{"Quoted":["0","1",""", format.Text(state), StringComparison.Ordinal);
        Assert.Equal(numbers, format.Copy(state).Wrapped.Numbers);
        Assert.Equal(1.5m, format.Restore(JsonSerializer.Serialize(state, format.First)).Price);

        var shared = new Settable { Number = 1 };
        ImmutableList<Settable> twice = [shared, shared];
        var back = Format(twice, options: new JsonSerializerOptions { ReferenceHandler = ReferenceHandler.Preserve }).Copy(twice);
        Assert.Same(back[0], back[1]);
    }

    [Theory]
    [InlineData("""[{"Number":1}""")]
    [InlineData("""[{"Number":1}]]""")]
    [InlineData("""{"Number":1}""")]
    [InlineData("""[{"Number":1,"More":[1,2,3]}]""")]
    [InlineData("")]
    public void A_document_that_is_truncated_or_of_another_type_is_rejected(string text)
    {
        IEnumerable<byte[]> pieces = [.. Encoding.UTF8.GetBytes(text).Select(unit => new byte[] { 0, unit }), [1]];
        var rejection = Assert.Throws<InvalidDataException>(() => Format(ImmutableList<Plain>.Empty).Restore(pieces));
        Assert.Contains("ImmutableList<Plain>", rejection.Message, StringComparison.Ordinal);
    }

    private static Node Generate(TestDice dice, int size)
    {
        if (size <= 1) return new Leaf(new string(dice.OneOf('a', '"', '\u00e9'), dice.OneIn(500) ? 20_000 : dice.Below(20)));
        int count = Math.Min(size, dice.OneOf(1, 2, 16, 17, 600));
        Node[] nodes = [.. Enumerable.Range(0, count).Select(_ => Generate(dice, (size - 1) / count))];
        return dice.Below(4) switch
        {
            0 => new Branch([.. nodes]),
            1 => new Table(nodes.Index().ToImmutableSortedDictionary(item => $"<{item.Index}>", item => item.Item),
                [.. nodes.Select((_, i) => (DayOfWeek)(i % 7))]),
            2 => new Row([.. nodes], ImmutableQueue.CreateRange(nodes.Select((_, i) => i / 4m))),
            _ => new Row(null, []),
        };
    }

    [JsonDerivedType(typeof(Leaf), "leaf")]
    [JsonDerivedType(typeof(Branch), "branch")]
    [JsonDerivedType(typeof(Table), 3)]
    [JsonDerivedType(typeof(Row), "row")]
    internal abstract record Node;

    internal sealed record Leaf(string Text) : Node;

    internal sealed record Branch(ImmutableList<Node> Nodes) : Node;

    internal sealed record Table(ImmutableSortedDictionary<string, Node> Nodes, ImmutableSortedSet<DayOfWeek> Days) : Node
    {
        public ImmutableList<string> Keys => [.. Nodes.Keys];
    }

    internal sealed record Row(ImmutableArray<Node>? Nodes, ImmutableQueue<decimal> Amounts) : Node;

    [JsonSerializable(typeof(Node))]
    internal sealed partial class Generated : JsonSerializerContext;

    [JsonDerivedType(typeof(Shelf), "shelf")]
    private abstract record Holder;

    private sealed record Shelf(ImmutableList<Counted> Items) : Holder;

    private sealed record Counted(int Id);

    private record Plain(int Number);

    private sealed record Richer(int Number, int More) : Plain(Number);

    private sealed record Settable
    {
        public int Number { get; init; }
    }

    private sealed record Special(
        [property: JsonNumberHandling(JsonNumberHandling.WriteAsString | JsonNumberHandling.AllowReadingFromString)] ImmutableList<int> Quoted,
        Wrapped Wrapped,
        [property: JsonNumberHandling(JsonNumberHandling.WriteAsString | JsonNumberHandling.AllowReadingFromString)] decimal Price)
    {
        public ImmutableArray<int> Others { get; init; } = [];
    }

    [JsonConverter(typeof(Unwrapping))]
    private sealed record Wrapped(ImmutableList<int> Numbers);

    /// <summary>Writes through the serializer, and reads by itself.</summary>
    private sealed class Unwrapping : JsonConverter<Wrapped>
    {
        public override Wrapped Read(ref Utf8JsonReader reader, Type typeToConvert, JsonSerializerOptions options) =>
            new([.. JsonElement.ParseValue(ref reader).EnumerateArray().Select(number => number.GetInt32())]);

        public override void Write(Utf8JsonWriter writer, Wrapped value, JsonSerializerOptions options) =>
            JsonSerializer.Serialize(writer, value.Numbers.ToImmutableArray(), options);
    }

    private sealed class Counter : JsonConverter<Counted>
    {
        private int _calls;

        public int Take() => Interlocked.Exchange(ref _calls, 0);

        public override Counted Read(ref Utf8JsonReader reader, Type typeToConvert, JsonSerializerOptions options)
        {
            _calls++;
            return new(reader.GetInt32());
        }

        public override void Write(Utf8JsonWriter writer, Counted value, JsonSerializerOptions options)
        {
            _calls++;
            writer.WriteNumberValue(value.Id);
        }
    }
}
