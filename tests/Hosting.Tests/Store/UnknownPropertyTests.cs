using System.Text.Json;
using System.Text.Json.Serialization;

namespace DEngine.Hosting.Tests.Store;

/// <summary>An instance whose types lack some stored properties, which are named x and y here, does not erase them.</summary>
public sealed partial class UnknownPropertyTests(CoordinationNode node) : IClassFixture<CoordinationNode>
{
    private static readonly JsonSerializerOptions Sparse = new() { DefaultIgnoreCondition = JsonIgnoreCondition.WhenWritingDefault };
    private static readonly JsonSerializerOptions Preserving = new(Sparse) { ReferenceHandler = ReferenceHandler.Preserve };

    private static readonly Dictionary<string, Func<Node, Node>> Changes = new()
    {
        ["increment"] = value => value with { N = value.N + 1 },
        ["change child"] = value => value with { Child = value.Child! with { N = 9 } },
        ["remove child"] = value => value with { Child = null },
        ["append"] = value => value with { List = [new Node { N = 9 }, .. value.List!.AsEnumerable().Reverse()] },
        ["remove item"] = value => value with { List = value.List![1..] },
        ["change item"] = value => value with { List = [value.List![0] with { N = 9 }, .. value.List[1..]] },
        ["move item"] = value => value with { Child = value.List![0], List = [] },
        ["change entry"] = value => value with { Map = new() { ["a"] = value.Map!["a"] with { N = 9 } } },
        ["rename entry"] = value => value with { Map = new() { ["b"] = value.Map!["a"] } },
        ["change pet"] = value => value with { Pet = new Cat(9) },
        ["replace pet"] = value => value with { Pet = new Pet() },
        ["change point"] = value => value with { Point = new Point(9) },
        ["change custom"] = value => value with { Custom = new Point(9) },
        ["clear extra"] = value => value with { Open = new Open() },
    };

    private readonly IKeyValueClient _store = node.Store;
    private readonly string _key = $"{Guid.NewGuid():N}";

    [Theory]
    [InlineData("increment", "{'x':12345678901234567890.10,'n':'1','Child':{'y':null}}", "{'N':2,'Child':{'y':null},'x':12345678901234567890.10}")]
    [InlineData("increment", "{/* note */'x':[1,],'Ignored':1}", "{'N':1,'x':[1],'Ignored':1}")]
    [InlineData("increment", "{'OldN':4}", "{'N':5}")]
    [InlineData("increment", "{'Set':[{'A':2,'x':2},{'A':1,'x':1}]}", "{'N':1,'Set':[{'A':1,'x':1},{'A':2,'x':2}]}")]
    [InlineData("increment", "{'List':[{'x':1},{'x':2}]}", "{'N':1,'List':[{'x':1},{'x':2}]}")]
    [InlineData("increment", "{'Custom':{'A':1,'x':1}}", "{'N':1,'Custom':{'A':1,'x':1}}")]
    [InlineData("change child", "{'child':{'N':1,'x':{'y':1}}}", "{'Child':{'N':9,'x':{'y':1}}}")]
    [InlineData("remove child", "{'Child':{'x':1},'y':1}", "{'y':1}")]
    [InlineData("append", "{'List':[{'N':1,'x':1},{'N':2,'Child':{'y':2}}]}", "{'List':[{'N':9},{'N':2,'Child':{'y':2}},{'N':1,'x':1}]}")]
    [InlineData("remove item", "{'List':[{'N':1,'x':1},{'N':2,'x':2}]}", "{'List':[{'N':2,'x':2}]}")]
    [InlineData("change item", "{'List':[{'N':1},{'N':2,'x':2}]}", "{'List':[{'N':9},{'N':2,'x':2}]}")]
    [InlineData("change entry", "{'Map':{'a':{'x':1},'A':{'x':2}}}", "{'Map':{'a':{'N':9,'x':1}}}")]
    [InlineData("change pet", "{'Pet':{'$type':'cat','Lives':1,'x':1}}", "{'Pet':{'$type':'cat','Lives':9,'x':1}}")]
    [InlineData("replace pet", "{'Pet':{'$type':'cat','Lives':1},'x':1}", "{'Pet':{},'x':1}")]
    [InlineData("change point", "{'Point':{'A':1,'x':1}}", "{'Point':{'A':9,'x':1}}")]
    [InlineData("change custom", "{'Custom':{'A':1},'x':1}", "{'Custom':{'A':9},'x':1}")]
    [InlineData("clear extra", "{'Open':{'x':1},'y':1}", "{'Open':{},'y':1}")]
    public async Task An_update_keeps_unknown_properties_at_every_depth(string change, string stored, string expected)
    {
        foreach (Func<Task> write in Writes(Changes[change]))
        {
            await _store.PutAsync(_key, Json(stored));
            await write();
            Assert.Equal(Json(expected), (await _store.GetAsync(_key))?.ValueText);
        }
    }

    [Theory]
    [InlineData("change item", "{'List':[{'N':1,'Child':{'x':1}}]}", "$.List[*]")]
    [InlineData("remove item", "{'List':[{'x':1},{'x':2}]}", "$.List[*]")]
    [InlineData("move item", "{'List':[{'x':1}]}", "$.List[*]")]
    [InlineData("rename entry", "{'Map':{'a':{'x':1}}}", "$.Map.a")]
    [InlineData("replace pet", "{'Pet':{'$type':'cat','x':1}}", "$.Pet")]
    [InlineData("increment", "{'Pet':{'$type':'bird'}}", "$.Pet")]
    [InlineData("change custom", "{'Custom':{'A':1,'x':1}}", "$.Custom")]
    public async Task An_update_writes_nothing_if_unknown_properties_cannot_be_matched(string change, string stored, string path)
    {
        await _store.PutAsync(_key, Json(stored));
        foreach (Func<Task> write in Writes(Changes[change]))
        {
            JsonException error = await Assert.ThrowsAsync<JsonException>(write);
            Assert.Equal(path, error.Path);
            Assert.Contains(_key, error.Message, StringComparison.Ordinal);
            Assert.Equal(Json(stored), (await _store.GetAsync(_key))?.ValueText);
        }

        // The remedy that the error names.
        await _store.UpdateAsync(_key, entry => StoreBytes.Json(Changes[change](entry!.Value.Json<Node>())));
        Assert.DoesNotContain("\"x\"", (await _store.GetAsync(_key))?.ValueText, StringComparison.Ordinal);
    }

    [Fact]
    public async Task The_metadata_of_preserved_references_is_not_taken_for_unknown_properties()
    {
        await _store.PutAsync(_key, Json("{'$id':'1','Child':{'$id':'2','N':1},'List':{'$id':'3','$values':[{'$ref':'2'}]}}"));
        await _store.UpdateJsonAsync<Node>(_key, value => value! with { Child = null }, Preserving);
        Assert.Equal(Json("{'$id':'1','List':{'$id':'2','$values':[{'$id':'3','N':1}]}}"), (await _store.GetAsync(_key))?.ValueText);
    }

    private static string Json(string text) => text.Replace('\'', '"');

    private Func<Task>[] Writes(Func<Node, Node> change)
    {
        return
        [
            async () => await _store.UpdateJsonAsync<Node>(_key, value => change(value!), Sparse),
            async () => await _store.UpdateJsonAsync(_key, value => change(value!), Generated.Default.Node),
            () => SwapAsync(read => _store.CompareAndSwapJsonAsync(_key, read, change(read.Value), Sparse)),
            () => SwapAsync(read => _store.CompareAndSwapJsonAsync(_key, read, change(read.Value), Generated.Default.Node)),
            () => SwapAsync(read => _store.CompareAndSwapJsonAsync(_key, read, change(read.Value), Generated.Default.Node, PutOptions.Default)),
        ];

        async Task SwapAsync(Func<JsonEntry<Node>, ValueTask<ConditionalResult>> swap) => await swap((await _store.GetJsonAsync<Node>(_key))!);
    }

    internal sealed record Node
    {
        public int N { get; set; }

        /// <summary>An earlier name, which is read but no longer written.</summary>
        public int OldN { set => N = value; }

        [JsonIgnore]
        public int Ignored { get; set; }

        public Node? Child { get; set; }

        public List<Node>? List { get; set; }

        public SortedSet<Point>? Set { get; set; }

        public Dictionary<string, Node>? Map { get; set; }

        public Pet? Pet { get; set; }

        public Point? Point { get; set; }

        [JsonConverter(typeof(PointConverter))]
        public Point Custom { get; set; }

        public Open? Open { get; set; }
    }

    internal record struct Point(int A) : IComparable<Point>
    {
        public readonly int CompareTo(Point other) => A.CompareTo(other.A);
    }

    [JsonPolymorphic(IgnoreUnrecognizedTypeDiscriminators = true), JsonDerivedType(typeof(Cat), "cat")]
    internal record Pet;

    internal sealed record Cat(int Lives) : Pet;

    internal sealed class Open
    {
        [JsonExtensionData]
        public Dictionary<string, JsonElement>? Extra { get; set; }
    }

    internal sealed class PointConverter : JsonConverter<Point>
    {
        public override Point Read(ref Utf8JsonReader reader, Type typeToConvert, JsonSerializerOptions options) =>
            new(JsonElement.ParseValue(ref reader).GetProperty("A").GetInt32());

        public override void Write(Utf8JsonWriter writer, Point value, JsonSerializerOptions options) => writer.WriteRawValue($"{{\"A\":{value.A}}}");
    }

    [JsonSerializable(typeof(Node)), JsonSourceGenerationOptions(DefaultIgnoreCondition = JsonIgnoreCondition.WhenWritingDefault)]
    private sealed partial class Generated : JsonSerializerContext;
}
