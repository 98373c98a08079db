using System.Collections.Immutable;
using System.Globalization;
using System.Net;
using System.Text.Json;
using System.Text.Json.Nodes;
using System.Text.Json.Serialization;

namespace DEngine.Sqlite.Tests;

/// <summary>What happens to a value that is sent in a command or in a reply.</summary>
internal enum Fate
{
    Intact,
    Rejected,

    /// <summary>A service delivers the value, because it has its own converters, and a database rejects it.</summary>
    IntactOnlyInService,

    /// <summary>A database delivers the value, and a service rejects it, because it could not keep the value in its state.</summary>
    IntactOnlyInDatabase,
}

/// <summary>The table of values that JSON is likely to change, for testing both services and databases.</summary>
internal static class AwkwardTypes
{
    public static IReadOnlyDictionary<string, AwkwardValue> All { get; } = new Dictionary<string, AwkwardValue>
    {
        ["get-only list"] = Row(Fate.Rejected, () => new GetOnlyList { Lines = { "tea", "milk" } }, value => Join(value.Lines), ".Lines"),
        ["get-only dictionary"] = Row(Fate.Rejected, () => new GetOnlyMap { Counts = { ["tea"] = 1 } }, value => Join(value.Counts), ".Counts"),
        ["private setter"] = Row(Fate.Rejected, () => PrivateSetter.Of(1999), value => $"{value.Cents}", ".Cents"),
        ["private field"] = Row(Fate.Rejected, () => PrivateField.Of(1999), value => value.ToString(), "._cents"),
        ["readonly struct"] = Row(Fate.Rejected, () => new Money(1999), value => $"{value.Cents}", ".Cents"),
        ["derived record"] = Row<Payment>(Fate.Rejected, () => new CardPayment(1999, "visa"), value => $"{value}", " is a CardPayment"),
        ["stack"] = Row(Fate.Rejected, () => new Stack<int>([1, 2, 3]), Join, "[]"),
        ["case-insensitive keys"] = Row(
            Fate.Rejected, () => new Dictionary<string, int>(StringComparer.OrdinalIgnoreCase) { ["a"] = 1 }, value => $"{value.ContainsKey("A")}"),
        ["lossy item of a list"] = Row(Fate.Rejected, () => new List<Money> { new(1999) }, value => $"{value[0].Cents}", "[].Cents"),
        ["lone surrogate"] = Row(Fate.IntactOnlyInService, () => "a\ud800", value => Join(value.Select(unit => (int)unit))),

        ["record"] = Row(Fate.Intact, () => new Payment(1999), value => $"{value}"),
        ["declared derived record"] = Row<Shape>(Fate.Intact, () => new Circle(3), value => $"{value}"),
        ["computed and optional members"] = Row(Fate.Intact, () => new Line(3, Note: null), value => $"{value}"),
        ["tuple with an enum"] = Row(Fate.Intact, () => (1, DayOfWeek.Friday), value => $"{value}"),
        ["decimal with a scale"] = Row(Fate.Intact, () => 19.90m, value => value.ToString(CultureInfo.InvariantCulture)),
        ["special doubles"] = Row(Fate.Intact, () => new[] { double.NaN, -0.0, 0.1 }, value => Join(value.Select(BitConverter.DoubleToInt64Bits))),
        ["date with an offset"] = Row(Fate.Intact, () => new DateTimeOffset(2031, 2, 3, 4, 5, 6, TimeSpan.FromHours(2)), value => $"{value:O}"),
        ["bytes"] = Row(Fate.Intact, () => new byte[] { 0, 255 }, Convert.ToHexString),
        ["array as an interface"] = Row<IReadOnlyList<int>>(Fate.Intact, () => [1, 2], Join),
        ["lazy sequence"] = Row(Fate.Intact, () => Enumerable.Range(1, 3).Select(number => 2 * number), Join),
        ["ordinal keys"] = Row(Fate.Intact, () => new Dictionary<string, int>(StringComparer.Ordinal) { ["b"] = 1, ["a"] = 2 }, Join),
        ["ordinal set"] = Row(
            Fate.Intact, () => ImmutableSortedSet.Create(StringComparer.Ordinal, "a", "B"), value => Join(value.Order(StringComparer.Ordinal))),
        ["JSON element"] = Row(Fate.Intact, () => JsonElement.Parse("""{"a":[1]}"""), value => value.GetRawText()),

        ["ordinal dictionary"] = Row(
            Fate.IntactOnlyInDatabase, () => new SortedDictionary<string, int>(StringComparer.Ordinal) { ["a"] = 1, ["B"] = 2 }, value => $"{value["a"]}"),
        ["ignored member"] = Row(Fate.IntactOnlyInDatabase, () => new Traced(1999) { TraceId = "local" }, value => $"{value.Cents}"),
        ["members of type object"] = Row(
            Fate.IntactOnlyInDatabase, () => new Dictionary<string, object> { ["a"] = 1999, ["b"] = new { Cents = 5 } },
            value => JsonSerializer.Serialize(value)),
        ["JSON node"] = Row(Fate.IntactOnlyInDatabase, () => new JsonObject { ["a"] = 1 }, value => value.ToJsonString()),
        ["vector"] = Row(Fate.IntactOnlyInDatabase, () => new ReadOnlyMemory<float>([1, 2]), value => Join(value.ToArray())),
        ["converted type with a cache"] = Row(Fate.IntactOnlyInDatabase, () => new Peer(new IPAddress([192, 0, 2, 1])), value => $"{value}"),
    };

    private static AwkwardValue<T> Row<T>(Fate fate, Func<T> create, Func<T, string> describe, string member = "") => new(fate, member, create, describe);

    private static string Join<T>(IEnumerable<T> items) => string.Join(',', items);

    internal sealed class GetOnlyList
    {
        public List<string> Lines { get; } = [];
    }

    internal sealed class GetOnlyMap
    {
        public Dictionary<string, int> Counts { get; } = [];
    }

    internal sealed class PrivateSetter
    {
        public int Cents { get; private set; }

        public static PrivateSetter Of(int cents) => new() { Cents = cents };
    }

    internal sealed class PrivateField
    {
        private int _cents;

        public static PrivateField Of(int cents) => new() { _cents = cents };

        public override string ToString() => $"{_cents}";
    }

    internal readonly struct Money(int cents)
    {
        public int Cents { get; } = cents;
    }

    internal sealed record Traced(int Cents)
    {
        [JsonIgnore]
        public string? TraceId { get; init; }
    }

    internal record Payment(int Cents);

    internal sealed record CardPayment(int Cents, string Card) : Payment(Cents);

    [JsonDerivedType(typeof(Circle), "circle")]
    internal abstract record Shape;

    internal sealed record Circle(int Radius) : Shape;

    internal sealed record Line(int Count, string? Note = "none", int Price = 5)
    {
        public int Total => Count * Price;
    }

    internal sealed record Peer([property: JsonConverter(typeof(AddressConverter))] IPAddress Address);

    internal sealed class AddressConverter : JsonConverter<IPAddress>
    {
        public override IPAddress Read(ref Utf8JsonReader reader, Type typeToConvert, JsonSerializerOptions options) => IPAddress.Parse(reader.GetString()!);

        public override void Write(Utf8JsonWriter writer, IPAddress value, JsonSerializerOptions options) => writer.WriteStringValue(value.ToString());
    }
}
