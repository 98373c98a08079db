using System.Collections.Immutable;
using static DEngine.Simulation.Machines.Catalog.Exhibit;

namespace DEngine.Simulation.Machines.Catalog;

#pragma warning disable RS0030 // The dates are values of the application, and no clock is read.

/// <summary>A reason why a value would not survive a snapshot. A command that adds such a value to its state or reply must fail, and change nothing.</summary>
internal enum ExhibitFlaw
{
    None,
    LocalTime,
    UnnamedEnumValue,
    UnsetArray,
    UnlistedType,
    OwnComparer,
    InfiniteKey,
    RejectedByConstructor,
    ChangedByConstructor,
    TooDeep,
}

/// <summary>Computes an <see cref="Exhibit"/> from a number, so that the model knows a command's values without reading their JSON.</summary>
internal sealed class ExhibitGenerator(int seed)
{
    /// <summary>More items than a snapshot writes in one batch with their owner.</summary>
    private const int ManyItems = 18;

    private static readonly string[] Texts =
        ["", "a", "B", "b", "größer \"als\"", "\U0001F600", "\uD83D", "\uDC00\\\"\n", "\uDC00ordinal", "\U0001F600\uD800x", "$type", "<&>\u007F\0"];

    private readonly Dice _dice = new((ulong)seed);

    public static string KeyOf(int place) => place < Texts.Length ? Texts[place] : $"k{place}";

    /// <summary>Returns an exhibit that has the given flaw, possibly inside a crate.</summary>
    public Exhibit? Next(ExhibitFlaw flaw)
    {
        if (flaw == ExhibitFlaw.None) return Next(depth: 0);
        Exhibit flawed = flaw switch
        {
            ExhibitFlaw.LocalTime => NextDates() with { Made = new DateTime(2030, 1, 31, 0, 0, 0, DateTimeKind.Local) },
            ExhibitFlaw.UnnamedEnumValue => NextLabel() with { Grade = (Quality)99 },
            ExhibitFlaw.UnsetArray => Pack() with { Sizes = default },
            ExhibitFlaw.UnlistedType => new Unlisted(),
            ExhibitFlaw.OwnComparer => PriceList.Empty with { Tags = ImmutableSortedSet.Create(StringComparer.OrdinalIgnoreCase, "a", "B") },
            ExhibitFlaw.InfiniteKey => PriceList.Empty with { ByWeight = ImmutableSortedDictionary<double, int>.Empty.Add(double.PositiveInfinity, 1) },
            ExhibitFlaw.RejectedByConstructor => Pack() with { Capacity = -1 },
            ExhibitFlaw.ChangedByConstructor => Pack() with { Name = " padded " },
            _ => Enumerable.Range(0, 130).Aggregate(Pack(), (inner, _) => Pack(inner)),
        };
        return _dice.Next(3) == 0 ? Pack(Next(depth: 1), flawed) : flawed;
    }

    public Label NextLabel() =>
        new(NextText(), _dice.Pick('a', '"', '\uD800', 'ß'), NextGrade(), _dice.Pick("none\n", null, "")) { Year = _dice.Pick<int?>(null, 0, 1999) };

    public Measures NextMeasures() => new(
        _dice.Pick(0, Int128.MinValue), NextDecimal(), NextDouble(), _dice.Pick(0f, -0f, 0.1f), _dice.Pick(Half.Zero, Half.NegativeZero, Half.MaxValue),
        _dice.Pick(default, NextSize()));

    public Dates NextDates() => new(
        _dice.Pick<TimeSpan?>(null, TimeSpan.Zero, TimeSpan.MinValue),
        _dice.Pick(Guid.Empty, Guid.AllBitsSet),
        _dice.Next(4) == 0 ? new Uri("shelf/7", UriKind.Relative) : null,
        new DateTime(_dice.Pick(0, 638_000_000_000_000_001), _dice.Pick(DateTimeKind.Unspecified, DateTimeKind.Utc)),
        _dice.Pick(default, new DateTimeOffset(TimeSpan.TicksPerHour, TimeSpan.FromHours(1)), NextDate()));

    private static Crate Pack(params ReadOnlySpan<Exhibit?> items) => new([.. items], [], "", 0);

    private Exhibit? Next(int depth) => _dice.Next(depth < 2 ? 12 : 8) switch
    {
        0 => null,
        < 4 => NextLabel(),
        < 6 => NextMeasures(),
        < 8 => NextDates(),
        < 10 => new Crate([.. Several(3, () => Next(depth + 1))], [.. Several(NextLength(), NextSize)], NextText().Trim(), _dice.Next(3)),
        _ => NextPriceList(),
    };

    private PriceList NextPriceList() => _dice.Next(8) switch
    {
        < 2 => PriceList.Empty with { ByName = Sorted(() => KeyOf(_dice.Next(40)), NextDecimal, StringComparer.Ordinal) },
        2 => PriceList.Empty with { ByMark = Sorted(() => _dice.Pick('a', '\\', 'ß'), NextGrade), ByGrade = Sorted(NextGrade, NextLabel) },
        3 => PriceList.Empty with { ByPrice = Sorted(NextDecimal, NextText) },
        4 => PriceList.Empty with { ByWeight = Sorted(() => _dice.Pick(0.1, -0.0, 1e300), () => _dice.Next(9)) },
        5 => PriceList.Empty with { ByDate = Sorted(NextDate, () => _dice.Next(9)) },
        6 => PriceList.Empty with { Places = [.. Several(NextLength(), () => (_dice.Next(30), _dice.Pick<Quality?>(null, Quality.Mint)))] },
        _ => PriceList.Empty with { Tags = Several(NextLength(), NextText).ToImmutableSortedSet(StringComparer.Ordinal) },
    };

    private ImmutableSortedDictionary<TKey, TValue> Sorted<TKey, TValue>(Func<TKey> key, Func<TValue> value, IComparer<TKey>? order = null)
        where TKey : notnull =>
        Several(NextLength(), key).Aggregate(ImmutableSortedDictionary.Create<TKey, TValue>(order), (all, next) => all.SetItem(next, value()));

    private T[] Several<T>(int limit, Func<T> next) => [.. Enumerable.Range(0, limit > ManyItems ? limit : _dice.Next(limit)).Select(_ => next())];

    private int NextLength() => _dice.Next(10) == 0 ? ManyItems + _dice.Next(12) : 4;

    private string NextText() => _dice.Pick<string>(Texts);

    private Quality NextGrade() => (Quality)_dice.Next(3);

    private Extent NextSize() => new(NextDecimal(), NextDouble());

    private decimal NextDecimal() => _dice.Pick(0m, 0.00m, decimal.Negate(0.0m), 1.5m, 1.50m, decimal.MinValue, 1e-28m);

    private double NextDouble() => _dice.Pick(0, 0, -0.0, 0.1 + 0.2, double.Epsilon, double.NaN, double.NegativeInfinity);

    private DateTimeOffset NextDate() => new(2030, 1, 1 + _dice.Next(3), 12, 0, 0, TimeSpan.FromMinutes(_dice.Pick(0, 330, -480)));
}
