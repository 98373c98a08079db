using System.Collections.Immutable;
using System.Text.Json.Serialization;
using DEngine.Core.StateMachine.Json;
using DEngine.Core.StateMachine.Named;
using static DEngine.Core.Tests.StateMachine.Json.Documents;

namespace DEngine.Core.Tests.StateMachine.Json;

/// <summary>A computed property is saved and compared with the rest of the state.</summary>
public sealed class ComputedPropertyTests
{
    [Theory]
    [InlineData(0)]
    [InlineData(1)]
    public void Startup_warns_of_a_computed_property_that_is_still_saved(int version)
    {
        JsonFormat<ImmutableList<Coupon>> format = Format(ImmutableList<Coupon>.Empty, version);
        string warning = Assert.Single(format.Warnings());

        Assert.Contains("Coupon.IsExpired", warning, StringComparison.Ordinal);
        Assert.Contains("[JsonIgnore]", warning, StringComparison.Ordinal);
        Assert.Equal("""[{"Year":2000,"IsExpired":true}]""", format.Text([new Coupon(2000)]));
    }

    [Fact]
    public void Adding_JsonIgnore_ends_the_warning_still_reads_old_snapshots_and_prevents_comparison_with_old_hashes()
    {
        JsonFormat<ImmutableList<Coupon>> old = Format(ImmutableList<Coupon>.Empty, version: 1);
        JsonFormat<ImmutableList<FixedCoupon>> repaired = Format(ImmutableList<FixedCoupon>.Empty, version: 1);

        Assert.Empty(repaired.Warnings());
        Assert.Equal(new FixedCoupon(2000), Assert.Single(repaired.Restore(old.Pieces([new Coupon(2000)]))));
        Assert.NotEqual(new Vocabulary(old.First).ShapeWith(""), new Vocabulary(repaired.First).ShapeWith(""));
    }

    private sealed record Coupon(int Year)
    {
        public bool IsExpired => Year < DateTime.UtcNow.Year;
    }

    private sealed record FixedCoupon(int Year)
    {
        [JsonIgnore]
        public bool IsExpired => Year < DateTime.UtcNow.Year;
    }
}
