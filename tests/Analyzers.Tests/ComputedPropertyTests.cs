using System.Globalization;
using Microsoft.CodeAnalysis;
using static DEngine.Analyzers.Tests.Compiler;

namespace DEngine.Analyzers.Tests;

/// <summary>The JSON serializer also writes computed properties, and nodes compare the serialized state, so such properties must be deterministic.</summary>
public sealed class ComputedPropertyTests
{
    [Fact]
    public Task A_computed_property_of_the_state_that_differs_between_nodes_warns_although_no_command_reads_it() => AssertMarkedAsync(Shop("""
        public bool IsExpired => ValidUntil < DateTimeOffset.UtcNow; // DENGINE013
        public Guid Trace { get { return Guid.NewGuid(); } } // DENGINE013
        public string Label => $"{Value} off"; // DENGINE013
        public int Bucket => Code.GetHashCode(); // DENGINE013
        public bool IsNew => Age() < TimeSpan.FromDays(1);
        TimeSpan Age() => DateTimeOffset.Now - ValidUntil; // DENGINE013
        """));

    [Fact]
    public Task A_property_that_is_not_saved_or_depends_on_its_record_alone_gives_no_warning() => AssertMarkedAsync(Shop("""
        [JsonIgnore] public bool IsExpired => ValidUntil < DateTimeOffset.UtcNow;
        [JsonIgnore] public View Shown => new();
        internal bool IsOld => ValidUntil < DateTimeOffset.UtcNow;
        public static DateTime Today => DateTime.Today;
        public bool HasEnded() => ValidUntil < DateTimeOffset.UtcNow;
        public decimal Twice => 2 * Value;
        public record View { public DateTime At => DateTime.UtcNow; }
        record Peek : IQuery<View>;
        """));

    [Fact]
    public Task Every_part_of_a_state_is_checked() => AssertMarkedAsync("""
        using System.Text.Json.Serialization;
        [JsonDerivedType(typeof(Gift), "gift")]
        abstract record Offer
        {
            public long Seen => Environment.TickCount64; // DENGINE013
        }
        record Gift : Offer
        {
            [JsonInclude] internal int Year => DateTime.UtcNow.Year; // DENGINE013
            [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)] public int Day => DateTime.UtcNow.Day; // DENGINE013
        }
        record struct Stamp<T>(T Value)
        {
            public int Hour => DateTime.UtcNow.Hour; // DENGINE013
        }
        record Nest<T>(Nest<Stamp<T>> Inner);
        record Offers(ImmutableList<(int, Stamp<Offer>?)> All, Offers Before, Nest<int> Nest);
        class Shop() : JsonStateMachine<Offers, int, int>(null)
        {
            protected override (Offers, int) Apply(Offers offers, int command, ApplyContext context) => (offers, 0);
        }
        """);

    [Fact]
    public Task Replies_events_calls_and_timers_are_compared_like_the_state() => AssertMarkedAsync("""
        record Buy : ICommand<Receipt>;
        record Receipt(decimal Price)
        {
            public DateTime Printed => DateTime.UtcNow; // DENGINE013
            public string Text => $"{Price}";
        }
        record Sold : IEvent { public DateTime At => DateTime.UtcNow; } // DENGINE013
        record Charge : ICall<int> { public Guid Key => Guid.NewGuid(); } // DENGINE013
        record Expire { public DateTime At => DateTime.UtcNow; } // DENGINE013
        class Shop : ReplicatedService<int>
        {
            public Shop() : base(0) => AddTimer<Expire>((sold, expire, context) => sold);
        }
        """);

    [Fact]
    public async Task The_warning_names_the_property_and_the_fix()
    {
        Diagnostic warning = Assert.Single(await Compile(Shop("public bool IsExpired => ValidUntil < DateTimeOffset.UtcNow;")).AnalyzeAsync());
        string message = warning.GetMessage(CultureInfo.InvariantCulture);

        Assert.Equal(DiagnosticSeverity.Warning, warning.Severity);
        Assert.Contains("Coupon.IsExpired", message, StringComparison.Ordinal);
        Assert.Contains("[JsonIgnore]", message, StringComparison.Ordinal);
    }

    private static string Shop(string members) => $$"""
        using System.Text.Json.Serialization;
        sealed record Coupon(string Code, decimal Value, DateTimeOffset ValidUntil)
        {
            {{members}}
        }
        class Shop() : ReplicatedService<ImmutableSortedDictionary<int, Coupon>>(ImmutableSortedDictionary<int, Coupon>.Empty);
        """;
}
