using System.Collections.Concurrent;
using System.Collections.Immutable;
using System.Text.Encodings.Web;
using System.Text.Json;
using System.Text.Json.Serialization;
using System.Text.Json.Serialization.Metadata;
using DEngine.Core.StateMachine.Json;
using DEngine.Protocol.Primitives;
using DEngine.Tests.Shared;
using Xunit.Sdk;

namespace DEngine.Core.Tests.PropertyTests.StateMachines;

/// <summary>
/// The engine verifies a value by writing it as JSON and reading it back, but skips this read-back check where it can prove it unnecessary.
/// This property checks that every skipped value would have passed, under any application options. Otherwise a release that skips the check
/// and one that does not would reply differently (U4).
/// </summary>
internal static class ValueCopierProperty
{
    private const int Rounds = 200;

    private static readonly JsonSerializerOptions?[] Options =
    [
        null,
        new(JsonSerializerDefaults.Web) { Encoder = JavaScriptEncoder.UnsafeRelaxedJsonEscaping, IgnoreReadOnlyProperties = true },
        new() { IncludeFields = true, RespectNullableAnnotations = true, RespectRequiredConstructorParameters = true },
        new() { DefaultIgnoreCondition = JsonIgnoreCondition.WhenWritingDefault },
        new() { NumberHandling = JsonNumberHandling.WriteAsString },
        new() { Converters = { new Rounding() } },
        new() { Converters =
        {
            JsonMetadataServices.StringConverter,
            JsonMetadataServices.DecimalConverter,
            JsonMetadataServices.GetUnsupportedTypeConverter<Guid>(),
        } },
    ];

    private static readonly string[] Texts =
    [
        "a", " ", "\\", "u", "D", "\\uD800", "\"", "\b", "\0", "/", "<", "é", "\ud800", "\udc00", "😀", "\uffff", "\u2028",
    ];

    [Flags]
    private enum Color
    {
        Red = 1,
        Blue = 2,
    }

    public static void Run(DeterministicRandom random)
    {
        var dice = new TestDice(random);
        for (int round = 0; round < Rounds; round++)
        {
            if (dice.OneIn(2)) GeneratePlain(dice);
            else GenerateRecord(dice);
        }
    }

    /// <returns>Whether the value skips the read-back check.</returns>
    public static bool Check<T>(T value, int options, JsonStrictness strictness, bool isNative)
    {
        (JsonFormat<T> format, ValueCopier copier) = Formats<T>.Of(options, strictness, isNative);
        using JsonScope.Entered entered = new JsonScope(format.Rules).Enter();
        if (!copier.TryVerify(value, "value", format.Rules)) return false;
        return Thrown.By<NotSupportedException>(() => RoundTrip.Write(value, format.Exact, "value", format.Rules)) is not { } rejection ? true
            : throw new XunitException($"{value} is spared under options {options} ({strictness}, native: {isNative}), but: {rejection.Message}");
    }

    private static void Check<T>(TestDice dice, T value) =>
        Check(value, dice.OneIn(2) ? 0 : dice.Below(Options.Length), dice.Among(Enum.GetValues<JsonStrictness>()), isNative: dice.OneIn(4));

    private static void GeneratePlain(TestDice dice)
    {
        long bits = dice.OneOf(0, -1, long.MinValue, long.MaxValue, dice.Below(1000), dice.Bits(), -dice.Bits());
        long ticks = dice.OneOf(0, DateTime.MaxValue.Ticks, dice.Bits() % DateTime.MaxValue.Ticks);
        Action[] generators =
        [
            () => Check(dice, GenerateText(dice)),
            () => Check(dice, (char)bits),
            () => Check(dice, new Pair<long, Int128>(bits, (Int128)bits << 64)),
            () => Check(
                dice, new decimal(dice.OneOf(0, 100, (int)bits), dice.OneOf(0, (int)(bits >> 32)), dice.OneOf(0, -1), dice.OneIn(2), (byte)dice.Below(29))),
            () => Check(dice, dice.OneOf(BitConverter.Int64BitsToDouble(bits), double.NegativeInfinity)),
            () => Check(dice, dice.OneOf(BitConverter.Int32BitsToSingle((int)bits), -0f, float.PositiveInfinity)),
            () => Check(dice, dice.OneOf(BitConverter.Int16BitsToHalf((short)bits), Half.NegativeZero, Half.NegativeInfinity)),
            () => Check(dice, new Pair<TimeSpan, Guid>(new(bits), new(dice.Bytes(16)))),
            () => Check(dice, new Pair<DateOnly, TimeOnly>(DateOnly.FromDateTime(new(ticks)), TimeOnly.FromDateTime(new(ticks)))),
            () => Check(dice, new DateTime(ticks, (DateTimeKind)dice.Below(3))),
            () => Check(dice, new DateTimeOffset(ticks, TimeSpan.FromMinutes(dice.Below(841) * (ticks < TimeSpan.TicksPerDay ? -1 : 1)))),
            () => Check(dice, dice.OneIn(4) ? null : (Color?)dice.Below(5)),
        ];
        dice.Among(generators)();
    }

    private static void GenerateRecord(TestDice dice)
    {
        (int number, string text) = (dice.Below(3), GenerateText(dice));
        decimal amount = dice.OneOf(0m, 0.00m, 1.5m);
        Action[] generators =
        [
            () => Check(dice, new Pair<string, ImmutableArray<Line>>(text, number == 0 ? default : [new(text, amount), null!])),
            () => Check(dice, ImmutableList.Create<Line>(number == 0 ? new Heir(text, amount) : new Line(text, amount))),
            () => Check(dice, new Optional(number, amount, dice.OneIn(2) ? null : text)),
            () => Check(dice, new Initialized { Number = number, Other = dice.Below(2) }),
            () => Check(dice, new Money(amount) { Currency = text }),
            () => Check(dice, (number, text)),
            () => Check(dice, new Trimming("") { Text = text }),
            () => Check(dice, new Positive(1) { Number = number }),
            () => Check(dice, new Hiding(1) { Hidden = number }),
            () => Check(dice, new Ignoring(number, 1)),
            () => Check(dice, new Unread(number, 1)),
            () => Check(dice, new Clamping { Number = number }),
            () => Check(dice, new Computing(number)),
            () => Check(dice, new Checking(number)),
            () => Check(dice, new Converted(number)),
            () => Check(dice, new Quoting(number)),
            () => Check(dice, new Knowing(Knowing.Usual)),
            () => Check(dice, new Owner(1, new Owned()) with { Id = number }),
            () => Check(dice, new Pair<int, ImmutableSortedSet<string>>(number, ImmutableSortedSet.Create<string>(StringComparer.OrdinalIgnoreCase, "a"))),
            () => Check(dice, Enumerable.Range(0, dice.OneOf(0, 1, 300)).Aggregate(new Link(0, null), (next, place) => new Link(place, next))),
        ];
        dice.Among(generators)();
    }

    private static string GenerateText(TestDice dice) =>
        dice.OneIn(8) ? null! : string.Concat(Enumerable.Range(0, dice.Below(5)).Select(_ => dice.Among(Texts)));

    /// <summary>Caches formats, because creating one takes milliseconds.</summary>
    private static class Formats<T>
    {
        private static readonly ConcurrentDictionary<(int, JsonStrictness, bool), (JsonFormat<T>, ValueCopier)> Known = new();

        public static (JsonFormat<T>, ValueCopier) Of(int options, JsonStrictness strictness, bool isNative) =>
            Known.GetOrAdd((options, strictness, isNative), _ =>
        {
            var format = new JsonFormat<T>(Options[options], new JsonRules(new JsonWarnings(), IsStrict: true) { SimulatesNativeAot = isNative }, strictness);
            return (format, new ValueCopier(format.Exact));
        });
    }

    internal sealed record Pair<TFirst, TSecond>(TFirst First, TSecond Second);

    internal record Line(string Article, decimal Price);

    private sealed record Heir(string Article, decimal Price) : Line(Article, Price);

    private sealed record Optional(int Number = 1, decimal Amount = 0, string? Text = "");

    private readonly record struct Money(decimal Amount)
    {
        public string Currency { get; init; } = "";
    }

    private sealed record Initialized
    {
        [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)]
        public int Number { get; init; } = 2;

        public int Other { get; init; } = 1;
    }

    private sealed record Trimming(string Text)
    {
        public string Text { get; init; } = Text.Trim();
    }

    private sealed record Positive(int Number)
    {
        public int Number { get; init; } = Number > 0 ? Number : throw new ArgumentOutOfRangeException(nameof(Number));
    }

    private sealed record Hiding(int Number)
    {
        internal int Hidden { get; init; }
    }

    private sealed record Ignoring([property: JsonIgnore] int Number, int Other);

    private sealed record Unread([property: JsonIgnore(Condition = JsonIgnoreCondition.WhenReading)] int Number, int Other);

    private sealed record Clamping
    {
        public int Number { get => Math.Min(field, 1); init; }
    }

    private sealed record Computing(int Number)
    {
        public int Share => 100 / Number;

        public override string ToString() => $"Computing {Number}";
    }

    private sealed record Checking(int Number) : IJsonOnDeserialized
    {
        public void OnDeserialized() => ArgumentOutOfRangeException.ThrowIfZero(Number);
    }

    private sealed record Converted([property: JsonConverter(typeof(Rounding))] int Number);

    private sealed record Quoting([property: JsonNumberHandling(JsonNumberHandling.WriteAsString)] int Number);

    private sealed record Knowing(Line Line)
    {
        public static readonly Line Usual = new("tea", 1);

        public Line Line { get; init; } = ReferenceEquals(Line, Usual) ? Line : throw new ArgumentException("Unknown.", nameof(Line));
    }

    private sealed record Owned
    {
        public int Owner { get; set; }
    }

    private sealed record Owner
    {
        public Owner(int id, Owned part) => (Id, Part, part.Owner) = (id, part, id);

        public int Id { get; init; }

        public Owned Part { get; init; }
    }

    private sealed record Link(int Number, Link? Next);

    private sealed class Rounding : JsonConverter<int>
    {
        public override int Read(ref Utf8JsonReader reader, Type typeToConvert, JsonSerializerOptions options) => reader.GetInt32();

        public override void Write(Utf8JsonWriter writer, int value, JsonSerializerOptions options) => writer.WriteNumberValue(value & ~1);
    }
}
