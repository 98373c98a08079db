using System.Buffers;
using System.Collections.Immutable;
using System.Globalization;
using System.Text;
using System.Text.Json;
using System.Text.Json.Serialization;
using DEngine.Core.StateMachine;
using DEngine.Core.StateMachine.Json;
using DEngine.Protocol.Identity;
using static DEngine.Core.Tests.StateMachine.Json.Documents;
using Names = System.Collections.Immutable.ImmutableSortedSet<string>;

namespace DEngine.Core.Tests.StateMachine.Json;

/// <summary>A state, a command and a reply are the same on every node, whatever its culture and zone, and whether or not it has restored a snapshot.</summary>
public sealed class JsonDeterminismTests
{
    private static readonly Names Ordinal = Names.Empty.WithComparer(StringComparer.Ordinal);
    private static readonly Box<DateTime> Local = new(new DateTime(2030, 1, 2, 3, 4, 5, DateTimeKind.Local));

    [Fact]
    public void A_value_that_only_equals_its_default_is_kept()
    {
        var odd = new Amounts(0.00m, -0.0, -0.0f, new DateTime(0, DateTimeKind.Utc), new(TimeSpan.TicksPerHour, TimeSpan.FromHours(1)), new(0.0m), 1.00m)
        {
            Ignored = 0.000m,
        };
        JsonFormat<Amounts> format = Format(new Amounts(), version: 1);
        Assert.Equal("{}", format.Text(new Amounts()));
        foreach (Amounts back in new[] { format.Copy(odd), format.Read(format.WriteCommand(odd, FeatureLevel.First), "") })
        {
            Assert.Equal((2, 1, 2, 3), (back.Sum.Scale, back.Price.Amount.Scale, back.Rate!.Value.Scale, back.Ignored.Scale));
            Assert.True(double.IsNegative(back.Wide) && float.IsNegative(back.Narrow));
            Assert.Equal((DateTimeKind.Utc, TimeSpan.FromHours(1)), (back.At.Kind, back.Since.Offset));
        }
    }

    [Fact]
    public void A_decimal_zero_keeps_its_sign()
    {
        decimal zero = new(0, 0, 0, isNegative: true, scale: 2);
        ImmutableSortedDictionary<decimal, decimal> state = ImmutableSortedDictionary<decimal, decimal>.Empty.Add(zero, zero);
        (decimal key, decimal value) = Format(state, version: 1).Copy(state).Single();
        Assert.Equal([.. decimal.GetBits(zero), .. decimal.GetBits(zero)], decimal.GetBits(key).Concat(decimal.GetBits(value)));
    }

    [Fact]
    public void A_reply_keeps_the_bytes_of_level_0_1_until_the_level_rises()
    {
        JsonFormat<Amounts> amounts = Format(new Amounts());
        Assert.Equal("{}", Encoding.UTF8.GetString(amounts.WriteReply(new(0.00m), FeatureLevel.First, isStrict: false)));
        Assert.Equal("""{"Sum":0.00}""", Encoding.UTF8.GetString(amounts.WriteReply(new(0.00m), FeatureLevel.Second, isStrict: false)));
        JsonFormat<string> text = Format("");
        Assert.Throws<NotSupportedException>(() => text.WriteReply("\ud83d", FeatureLevel.First, isStrict: false));
        Assert.Throws<NotSupportedException>(() => text.WriteCommand("\ud83d", FeatureLevel.First));
        Assert.Equal("\ud83d", text.ReadReply(text.WriteReply("\ud83d", FeatureLevel.Second, isStrict: false)));
    }

    [Fact]
    public void A_reply_with_keys_of_the_state_is_the_same_before_and_after_a_restore()
    {
        Names built = ["b", "a"];
        JsonFormat<Names> format = Format(built, version: 1, isInvariant: true);
        foreach (FeatureLevel level in new[] { FeatureLevel.First, FeatureLevel.Second })
            Assert.Equal(format.WriteReply(built, level, isStrict: false), format.WriteReply(format.Copy(built), level, isStrict: false));
        Assert.Equal(format.Text(built), format.Text(format.Copy(built)));
    }

    [Fact]
    public void Any_string_is_kept_as_a_value_and_as_a_key()
    {
        string[] texts = ["\ud83d", "\ude00\ud83d", "a\"\\\n\b/\u00e9\ud83d\ude00\udc00", "\ud83d\ude00\t", @"\uD800", "\udc00ordinal", "\ufffd", ""];
        var state = (texts.ToImmutableSortedDictionary(text => text, text => text, StringComparer.Ordinal), Ordinal.Add("\udc00culture"), '\ud800');
        var back = Format(state).Copy(state);
        Assert.True(state.Item1.SequenceEqual(back.Item1) && state.Item2.SequenceEqual(back.Item2));
        Assert.Equal('\ud800', back.Item3);
    }

    [Theory]
    [InlineData(0)]
    [InlineData(1)]
    public void Ordinal_keys_are_restored_as_ordinal_even_if_the_initial_state_has_none(int version)
    {
        var prices = ImmutableSortedDictionary.Create<string, Names>(StringComparer.Ordinal);
        var state = ImmutableList.Create(prices, prices.Add("empty", Ordinal).Add("many", Ordinal.Union(Enumerable.Range(0, 5000).Select(i => $"k{i}"))));
        var format = Format(state.Clear(), version);
        var back = format.Copy(state);
        Assert.All([back[0].KeyComparer, back[1].KeyComparer, back[1]["empty"].KeyComparer, back[1]["many"].KeyComparer],
            order => Assert.Same(StringComparer.Ordinal, order));
        Assert.Equal(state[1]["many"], back[1]["many"]);
        Assert.Empty(format.Warnings());
    }

    [Fact]
    public void Without_a_version_each_collection_keeps_its_own_order()
    {
        (Names, Names) mixed = (["a"], Ordinal.Add("a"));
        foreach ((Names, Names) initial in new[] { mixed, (Ordinal, Ordinal), (Names.Empty, Names.Empty) })
        {
            (Names first, Names second) = Format(initial).Copy(mixed);
            Assert.Same(Comparer<string>.Default, first.KeyComparer);
            Assert.Same(StringComparer.Ordinal, second.KeyComparer);
        }
    }

    [Theory]
    [InlineData(0)]
    [InlineData(1)]
    public void An_application_that_changes_to_ordinal_keys_reads_its_old_snapshot(int version)
    {
        JsonFormat<Names> format = Format(Ordinal, version);
        Names back = format.Restore("""["a","B"]""");
        Assert.Same(StringComparer.Ordinal, back.KeyComparer);
        Assert.Equal("""["B","a"]""", format.Text(back));
    }

    [Fact]
    public void A_value_that_differs_between_machines_causes_one_warning_without_a_version_and_a_rejection_with_one()
    {
        Check(new Box<Names>(["a"]), "state.Value is sorted by the culture", "StringComparer.Ordinal");
        Check(new Box<Names>([]), "state.Value is sorted by the culture", "StringComparer.Ordinal");
        Check(new Box<ImmutableSortedSet<(int, string)>>([]), "state.Value is sorted by the culture", "CompareOrdinal");
        Check(ImmutableList.Create(Local, Local), "state[].Value is a DateTime of kind Local", "DateTimeOffset");
        Check(new Rounded(1.50m), "state.Value comes back equal but not the same", "JsonConverter");

        static void Check<T>(T state, string cause, string cure)
        {
            JsonFormat<T> format = Format(state);
            format.Pieces(state);
            foreach (string message in new[]
            {
                Assert.Single(format.Warnings()),
                Assert.Throws<NotSupportedException>(() => Format(state, version: 1)).Message,
            })
            {
                Assert.Contains(cause, message, StringComparison.Ordinal);
                Assert.Contains(cure, message, StringComparison.Ordinal);
            }
        }
    }

    [Fact]
    public void A_versioned_machine_rejects_machine_dependent_values_in_a_later_state_and_in_a_command()
    {
        ImmutableList<Box<DateTime>> later = [Local];
        Assert.Contains("state[].Value is a DateTime",
            Assert.Throws<CaptureFailedException>(() => Format(later.Clear(), 1).Pieces(later)).Message, StringComparison.Ordinal);
        Assert.Contains("command.Value is a DateTime", RejectionReason(Local), StringComparison.Ordinal);
        Assert.Contains("command has another order in each process", RejectionReason(ImmutableHashSet.Create("a")), StringComparison.Ordinal);
    }

    [Fact]
    public void The_error_for_a_command_of_an_unnamed_derived_type_names_the_attribute_to_add()
    {
        Assert.Contains("[JsonDerivedType(typeof(TheDerivedType), \"a-name\")] on Unnamed",
            RejectionReason<Unnamed>(new Unnamed.Kind()), StringComparison.Ordinal);
        Assert.Contains(")] on HalfNamed", RejectionReason(new Box<HalfNamed>(new HalfNamed.Second())), StringComparison.Ordinal);
    }

    [Theory]
    [InlineData(0, "1,5")]
    [InlineData(1, "1.5")]
    public void Apply_runs_under_the_invariant_culture_once_a_version_is_declared(int version, string expected)
    {
        var commas = (CultureInfo)CultureInfo.InvariantCulture.Clone();
        commas.NumberFormat.NumberDecimalSeparator = ",";
        CultureInfo before = CultureInfo.CurrentCulture;
        CultureInfo.CurrentCulture = commas;
        try
        {
            var machine = new Printer<decimal>(version);
            var reply = new ArrayBufferWriter<byte>();
            machine.Apply(new(1) { Version = version }, machine.Encode(1.5m), reply);
            Assert.Equal(expected, machine.DecodeReply(reply.WrittenSpan, out _));
            Assert.Same(commas, CultureInfo.CurrentCulture);
        }
        finally
        {
            CultureInfo.CurrentCulture = before;
        }
    }

    private static string RejectionReason<T>(T command) => Assert.Throws<NotSupportedException>(() => new Printer<T>(version: 1).Encode(command)).Message;

    private sealed record Box<T>(T Value);

    private readonly record struct Money(decimal Amount);

    private sealed record Amounts(
        decimal Sum = 0, double Wide = 0, float Narrow = 0, DateTime At = default, DateTimeOffset Since = default, Money Price = default, decimal? Rate = 1)
    {
        [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)]
        public decimal Ignored { get; init; }
    }

    private sealed record Rounded([property: JsonConverter(typeof(AsDouble))] decimal Value);

    private sealed class AsDouble : JsonConverter<decimal>
    {
        public override decimal Read(ref Utf8JsonReader reader, Type typeToConvert, JsonSerializerOptions options) => reader.GetDecimal();

        public override void Write(Utf8JsonWriter writer, decimal value, JsonSerializerOptions options) => writer.WriteNumberValue((double)value);
    }

    private abstract record Unnamed
    {
        public sealed record Kind : Unnamed;
    }

    [JsonDerivedType(typeof(First), "first")]
    private abstract record HalfNamed
    {
        public sealed record First : HalfNamed;

        public sealed record Second : HalfNamed;
    }

    private sealed class Printer<T>(int version) : JsonStateMachine<int, T, string>(0, version)
    {
        protected override (int, string) Apply(int state, T command, ApplyContext context) => (state, $"{command}");
    }
}
