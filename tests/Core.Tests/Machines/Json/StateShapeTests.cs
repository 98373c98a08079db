using System.Collections.Immutable;
using System.Text.Json;
using System.Text.Json.Serialization;
using System.Text.Json.Serialization.Metadata;
using DEngine.Core.StateMachine.Json;

namespace DEngine.Core.Tests.StateMachine.Json;

/// <summary>Covers which types a state may have, and how the engine uses an application's options (U4).</summary>
public sealed class StateShapeTests
{
    private readonly JsonSerializerOptions _options = JsonOptions.Strict(new JsonSerializerOptions());

    [Theory]
    [InlineData(typeof(Box<int?>))]
    [InlineData(typeof(Box<Cell<int>?>))]
    [InlineData(typeof(Tree))]
    [InlineData(typeof(Shape))]
    [InlineData(typeof(Converted))]
    [InlineData(typeof(Constructed))]
    [InlineData(typeof(ImmutableSortedDictionary<string, ImmutableArray<Guid>>))]
    [InlineData(typeof(ImmutableQueue<ImmutableSortedSet<int>>))]
    public void Immutable_types_that_round_trip_through_JSON_are_accepted(Type state) =>
        Assert.Null(Record.Exception(() => StateShape.Check(_options.GetTypeInfo(state))));

    [Theory]
    [InlineData(typeof(Box<object>), "state.Value has the type object")]
    [InlineData(typeof(Box<byte[]>), "state.Value may change in place")]
    [InlineData(typeof(Box<ImmutableStack<int>>), "state.Value may change in place")]
    [InlineData(typeof(Box<Cell<List<int>>?>), "state.Value.Value may change in place")]
    [InlineData(typeof(ImmutableSortedDictionary<int, List<int>>), "state[] may change in place")]
    [InlineData(typeof(ImmutableSortedDictionary<Box<int>, int>), "state has keys that JSON cannot write")]
    [InlineData(typeof(Box<Unnamed>), "state.Value is abstract")]
    [InlineData(typeof(Open), "state.Items may change in place")]
    [InlineData(typeof(List<int>), "its type is List<Int32>")]
    [InlineData(typeof(Box<ImmutableHashSet<string>>), "state.Value has no fixed order: ImmutableHashSet<String> is ordered by hash codes")]
    [InlineData(typeof(Box<Ignored>), "Box<Ignored> cannot be replicated: state.Value.Value would be missing after a restore. Make Ignored.Value")]
    [InlineData(typeof(Ignored), "state.Value would be missing")]
    public void Any_other_type_is_rejected_with_its_path(Type state, string words) =>
        Assert.Contains(words, Assert.Throws<NotSupportedException>(() => StateShape.Check(_options.GetTypeInfo(state))).Message, StringComparison.Ordinal);

    [Fact]
    public void An_optional_parameter_is_written_only_when_it_is_used_or_required()
    {
        Assert.Equal("""{"First":0,"Must":1}""", JsonSerializer.Serialize(new Optional(0), _options));
        Assert.Equal(
            """{"First":0,"Tag":"","Tries":0,"Wait":"00:00:01","Limit":0,"Must":1}""",
            JsonSerializer.Serialize(new Optional(0, "", 0, TimeSpan.FromSeconds(1), 0), _options));
    }

    [Fact]
    public void The_applications_own_serialization_rules_are_kept()
    {
        var resolver = new DefaultJsonTypeInfoResolver();
        resolver.Modifiers.Add(type => type.Properties.ToList().ForEach(property => property.ShouldSerialize = (_, value) => value is 3));
        JsonSerializerOptions options = JsonOptions.Strict(new JsonSerializerOptions { TypeInfoResolver = resolver });
        Assert.Equal("""{"Tries":3}""", JsonSerializer.Serialize(new Optional(0), options));
    }

    [Fact]
    public void The_options_are_final_write_every_number_and_ignore_no_member()
    {
        Assert.True(_options.IsReadOnly);
        Assert.Equal("\"NaN\"", JsonSerializer.Serialize(double.NaN, _options));
        var json = _options.GetTypeInfo<Box<int>>();
        var rejected = Assert.Throws<InvalidDataException>(() => StateShape.Read("""{"Value":1,"More":2}"""u8, json, "A snapshot"));
        Assert.StartsWith("A snapshot cannot be read as Box", rejected.Message, StringComparison.Ordinal);
    }

    internal sealed record Box<T>(T Value);

    internal record struct Cell<T>(T Value);

    internal sealed record Tree(ImmutableList<Tree> Children);

    [JsonDerivedType(typeof(Circle), "circle")]
    internal abstract record Shape(int Size);

    internal sealed record Circle(int Size) : Shape(Size);

    internal abstract record Unnamed;

    [JsonDerivedType(typeof(Growing), "growing")]
    internal record Open;

    internal sealed record Growing(List<int> Items) : Open;

    internal sealed record Converted([property: JsonConverter(typeof(AsNull))] List<int> Items);

    internal sealed class Constructed(int value)
    {
        public int Value { get; } = value;
    }

    internal sealed record Ignored
    {
        [JsonIgnore]
        public int Value { get; init; }
    }

    internal sealed class AsNull : JsonConverter<List<int>>
    {
        public override List<int> Read(ref Utf8JsonReader reader, Type typeToConvert, JsonSerializerOptions options) => [];

        public override void Write(Utf8JsonWriter writer, List<int> value, JsonSerializerOptions options) => writer.WriteNullValue();
    }

    private sealed record Optional(
        int First, string? Tag = null, int Tries = 3, TimeSpan Wait = default, int? Limit = null, [property: JsonRequired] int Must = 1);
}
