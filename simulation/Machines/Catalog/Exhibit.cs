using System.Collections.Immutable;
using System.Text.Json.Serialization;

namespace DEngine.Simulation.Machines.Catalog;

#pragma warning disable RS0030 // The dates are values of the application, and no clock is read.

/// <summary>An item of the <see cref="CatalogService"/>. The derived types use the kinds of value that a state may contain.</summary>
[JsonDerivedType(typeof(Label), "label")]
[JsonDerivedType(typeof(Measures), 2)]
[JsonDerivedType(typeof(Dates), "dates")]
[JsonDerivedType(typeof(Crate), 4)]
[JsonDerivedType(typeof(PriceList), "prices")]
internal abstract record Exhibit
{
    internal enum Quality
    {
        Poor,
        Fair,
        Mint,
    }

    internal readonly record struct Extent(decimal Width, double Height);

    internal sealed record Label(string Text, char Mark, Quality Grade = Quality.Fair, string? Note = "none\n") : Exhibit
    {
        public int? Year { get; init; }
    }

    /// <summary>An optional member that equals its default without being identical to it, such as 0.00, must still be stored.</summary>
    internal sealed record Measures(Int128 Serial, decimal Price = 0, double Weight = 0, float Ratio = 0, Half Tint = default, Extent Size = default)
        : Exhibit;

    internal sealed record Dates(TimeSpan? Age, Guid Id, Uri? Source, DateTime Made = default, DateTimeOffset Bought = default) : Exhibit;

    /// <summary>Its constructor validates and normalizes its arguments, which a <c>with</c> expression bypasses.</summary>
    internal sealed record Crate(ImmutableList<Exhibit?> Items, ImmutableArray<Extent> Sizes, string Name, int Capacity) : Exhibit
    {
        public string Name { get; init; } = Name.Trim();

        public int Capacity { get; init; } = Capacity >= 0 ? Capacity : throw new ArgumentOutOfRangeException(nameof(Capacity));
    }

    internal sealed record PriceList(
        ImmutableSortedDictionary<string, decimal>? ByName,
        ImmutableSortedDictionary<char, Quality>? ByMark,
        ImmutableSortedDictionary<decimal, string>? ByPrice,
        ImmutableSortedDictionary<double, int>? ByWeight,
        ImmutableSortedDictionary<DateTimeOffset, int>? ByDate,
        ImmutableSortedDictionary<Quality, Label>? ByGrade,
        ImmutableSortedSet<(int Row, Quality? Grade)>? Places,
        ImmutableSortedSet<string>? Tags) : Exhibit
    {
        public static PriceList Empty { get; } = new(null, null, null, null, null, null, null, null);
    }

    /// <summary>A derived type that <see cref="Exhibit"/> does not list, so it cannot be saved.</summary>
    internal sealed record Unlisted : Exhibit;
}
