using System.Collections.Immutable;
using System.Text;
using System.Text.Json;
using System.Text.Json.Serialization;
using DEngine.Core.StateMachine;
using DEngine.Core.StateMachine.Json;
using DEngine.Core.StateMachine.Services;
using DEngine.Protocol.Identity;
using Counts = System.Collections.Immutable.ImmutableSortedDictionary<string, int>;

namespace DEngine.Core.Tests.StateMachine.Json;

/// <summary>An application that cannot see fields, as under Native AOT, keeps the runtime's rules. A real one runs in .ci/test-packages.sh.</summary>
public sealed class NativeRulesTests
{
    private static readonly Counts Ordinal = Counts.Empty.WithComparers(StringComparer.Ordinal);
    private static readonly Box<DateTime> Local = new(new DateTime(2030, 1, 2, 3, 4, 5, DateTimeKind.Local));

    [Theory]
    [InlineData(2)]
    [InlineData(5000)]
    public void A_dictionary_with_string_keys_is_saved_as_on_the_runtime_and_restored_in_its_order(int count)
    {
        var state = new Box<Counts>(Ordinal.AddRange(Enumerable.Range(0, count).Select(i => KeyValuePair.Create(i % 2 == 0 ? $"apple{i}" : $"Pear{i}", i)))
            .Add("\ud800", 0));
        JsonFormat<Box<Counts>> native = Native(new Box<Counts>(Ordinal));
        Assert.Equal(Documents.Format(new Box<Counts>(Ordinal), version: 1).Text(state), native.Text(state));
        Counts back = native.Copy(state).Value;
        Assert.Same(StringComparer.Ordinal, back.KeyComparer);
        Assert.Equal(state.Value.ToArray(), back.ToArray());
        Assert.Same(StringComparer.Ordinal, Native(Ordinal).Copy(state.Value).KeyComparer);
    }

    [Fact]
    public void Startup_rejects_the_same_states_as_the_runtime_with_the_same_messages()
    {
        AssertRejectedAlike(new Box<List<string>>([]));
        AssertRejectedAlike(new Box<Box<ImmutableHashSet<int>>>(new([])));
        AssertRejectedAlike(new Box<Settable?>(null));
        AssertRejectedAlike(new Box<Unrestored?>(null));
        AssertRejectedAlike(new Box<Counts>(Counts.Empty));
        AssertRejectedAlike(Local);

        static void AssertRejectedAlike<T>(T state) => Assert.Equal(
            Assert.Throws<NotSupportedException>(() => Documents.Format(state, version: 1)).Message,
            Assert.Throws<NotSupportedException>(() => Native(state)).Message);
    }

    [Fact]
    public void Startup_warns_of_fields_that_it_cannot_see_and_names_the_attribute_to_add()
    {
        string warning = Assert.Single(Native(new Box<Money>(default)).Warnings());
        Assert.Contains("hides the fields of Box<Money>, Money,", warning, StringComparison.Ordinal);
        Assert.Contains("[DynamicDependency(DynamicallyAccessedMemberTypes.AllFields, typeof(Box<Money>))]", warning, StringComparison.Ordinal);
        Assert.Empty(Native(Ordinal).Warnings());
    }

    [Fact]
    public void A_loss_inside_a_record_in_a_dictionary_is_never_saved()
    {
        var state = ImmutableSortedDictionary<int, Box<Payment>>.Empty;
        CaptureFailedException rejection = Assert.Throws<CaptureFailedException>(() => Native(state).Pieces(state.Add(1, new(new Cash()))));
        Assert.Contains("state[].value.Value is a Cash", rejection.Message, StringComparison.Ordinal);
    }

    [Fact]
    public void A_local_time_that_release_0_4_has_stored_is_saved_with_a_warning()
    {
        JsonFormat<Box<DateTime>> native = Native(new Box<DateTime>(default));
        Assert.Equal(Local, native.Copy(native.Restore(JsonSerializer.Serialize(Local))));
        Assert.Contains(native.Warnings(), warning => warning.Contains("state.Value is a DateTime of kind Local", StringComparison.Ordinal));
    }

    [Theory]
    [InlineData(0)]
    [InlineData(1)]
    public void A_dictionary_with_string_keys_is_saved_as_the_serializer_writes_it_which_release_0_4_can_read(int version)
    {
        JsonFormat<Box<Counts>> native = Native(new Box<Counts>(Ordinal), version);
        foreach (Box<Counts> state in
            new Box<Counts>[] { new(Ordinal.Add("apple", 1).Add("Pear", 2)), new(Counts.Empty.Add("apple", 1).Add("Pear", 2)), new(Counts.Empty) })
        {
            Assert.Equal(JsonSerializer.Serialize(state), native.Text(state));
            Assert.Equal(native.Text(state), native.Text(native.Restore(JsonSerializer.Serialize(state))));
        }
    }

    [Fact]
    public void Without_a_version_startup_warns_that_a_sort_order_may_be_lost() =>
        Assert.Contains(Native(new Box<Counts>(Ordinal), version: 0).Warnings(), warning => warning.Contains("Declare a version", StringComparison.Ordinal));

    [Fact]
    public void A_command_has_the_comparer_of_release_0_4_until_level_0_5()
    {
        JsonFormat<Box<Counts>> ofService = Native(new Box<Counts>(Ordinal));
        byte[] json = """{"Value":{"Pear":2,"apple":1}}"""u8.ToArray();
        Assert.Same(Comparer<string>.Default, ofService.Read(json, "A command", FeatureLevel.Fourth).Value.KeyComparer);
        Assert.Same(StringComparer.Ordinal, ofService.Read(json, "A command", FeatureLevel.Fifth).Value.KeyComparer);

        var ofMachine = new JsonFormat<Box<Counts>>(null, Rules(version: 1));
        var command = new Box<Counts>(Ordinal.Add("apple", 1).Add("Pear", 2));
        Assert.Equal(json, ofMachine.WriteCommand(command, FeatureLevel.Fourth));
        Assert.Same(StringComparer.Ordinal,
            ofMachine.Read(ofMachine.WriteCommand(command, FeatureLevel.Fifth), "A command", FeatureLevel.Fifth).Value.KeyComparer);
    }

    [Fact]
    public void A_reply_does_not_depend_on_which_comparer_a_restore_has_chosen()
    {
        JsonFormat<Box<Counts>> native = Native(new Box<Counts>(Ordinal));
        var stored = new Box<Counts>(Counts.Empty.Add("a", 1));
        foreach (FeatureLevel level in new[] { FeatureLevel.Fourth, FeatureLevel.Fifth })
            Assert.Equal(native.WriteReply(stored, level, isStrict: true), native.WriteReply(native.Copy(stored), level, isStrict: true));
    }

    [Fact]
    public void A_state_is_compared_with_that_of_release_0_4_unless_the_two_may_be_saved_as_other_bytes()
    {
        Assert.True(HasReleasedShape(new Box<ImmutableList<int>>([])));
        Assert.False(HasReleasedShape(new Box<Counts>(Ordinal)));
        Assert.False(HasReleasedShape(new Priced()));

        static bool HasReleasedShape<T>(T state) =>
            new ServiceState<T>(state, null, Rules(version: 1)).Shape == new ServiceState<T>(
                state, null, Rules(version: 1) with { SimulatesNativeAot = false }).Shape;
    }

    [Theory]
    [InlineData(false, false)]
    [InlineData(false, true)]
    [InlineData(true, false)]
    [InlineData(true, true)]
    public void Every_kind_of_process_rejects_the_same_commands(bool isNative, bool isInvariant)
    {
        var service = new ServiceState<Stock>(new(Ordinal, []), null, Rules(version: 1) with { SimulatesNativeAot = isNative, IsInvariant = isInvariant });
        Assert.True(Accepts(stock => stock with { Counts = Counts.Empty.Add("a", 1) }));
        Assert.False(Accepts(stock => stock with { Counts = stock.Counts.WithComparers(StringComparer.OrdinalIgnoreCase) }));
        Assert.False(Accepts(stock => stock with { Times = [Local] }));
        Assert.True(Accepts(stock => stock with { Price = new Money(0.00m) }));

        bool Accepts(Func<Stock, Stock> change) =>
            service.Run(new ApplyContext(1) { Level = FeatureLevel.Fifth, Version = 1 },
                change, static (stock, change, _) => (change(stock), [])).Failure is null;
    }

    [Fact]
    public void A_struct_that_only_equals_its_default_is_kept() =>
        Assert.Equal(2, Native(new Priced()).Copy(new Priced(new Money(0.00m))).Price.Amount.Scale);

    [Fact]
    public void An_entry_below_level_0_5_keeps_its_original_reply()
    {
        JsonFormat<Box<DateTime>> times = Native(new Box<DateTime>(default));
        Assert.NotEmpty(times.WriteReply(Local, FeatureLevel.Fourth, isStrict: true));
        Assert.Throws<NotSupportedException>(() => times.WriteReply(Local, FeatureLevel.Fifth, isStrict: true));
        byte[] reply = Native(new Box<Counts>(Ordinal)).WriteStored(new(Counts.Empty.Add("a", 1)), "reply", FeatureLevel.Fourth, isStrict: true);
        Assert.Equal("""{"Value":{"a":1}}""", Encoding.UTF8.GetString(reply));
        Assert.Equal("{}"u8, Native(new Priced()).WriteReply(new Priced(new Money(0.00m)), FeatureLevel.Fourth, isStrict: true));

        // Release 0.4 fails on this reply, and so does its replay.
        Assert.Throws<NotSupportedException>(() => Native(Ordinal).WriteReply(Ordinal, FeatureLevel.Fourth, isStrict: true));
    }

    private static JsonRules Rules(int version) => new(new JsonWarnings(), IsStrict: version > 0) { IsInvariant = false, SimulatesNativeAot = true };

    private static JsonFormat<T> Native<T>(T initial, int version = 1) => JsonFormat.OfState(initial, null, Rules(version));

    private sealed record Stock(Counts Counts, ImmutableList<Box<DateTime>> Times, Money Price = default);

    private record Payment;

    private sealed record Cash : Payment;

    private sealed record Box<T>(T Value);

    private readonly record struct Money(decimal Amount);

    private sealed record Priced(Money Price = default);

    private sealed class Settable
    {
        [JsonPropertyName("n")]
        public int Number { get; set; }
    }

    private sealed class Unrestored
    {
        public int Number { get; private init; }
    }
}
