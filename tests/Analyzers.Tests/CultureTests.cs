using static DEngine.Analyzers.Tests.Compiler;

namespace DEngine.Analyzers.Tests;

public sealed class CultureTests
{
    private const string Texts = """
        Use($"{order.Price} EUR"); // DENGINE007
        Use("kg " + order.Weight); // DENGINE007
        Use(order.Date.ToString()); // DENGINE007
        Use($"{order.Count:N0}"); // DENGINE007
        Use(string.Format("{0} {1} {2} {3}", 1, 2, 3, order.Price)); // DENGINE007
        Use(new StringBuilder().Append(order.Weight)); // DENGINE007
        Use(new StringBuilder().Append($"{order.Weight} kg")); // DENGINE007
        Use(decimal.Parse(order.Name)); // DENGINE007
        Use(DateOnly.TryParse(order.Name, out _)); // DENGINE007
        Use(Convert.ToDouble(order.Name)); // DENGINE007
        Use(order.Name.ToUpper()); // DENGINE007
        Use(order.Price.ToString(CultureInfo.CurrentCulture)); // DENGINE007
        Use($"{order.Date:yyyy-MM-dd}"); // DENGINE010
        Use(order.Name.StartsWith("a")); // DENGINE010
        """;

    private const string Comparisons = """
        Use(order.Tags.Order().ToList()); // DENGINE007
        Use(order.Tags.OrderBy(tag => (tag.Length, tag)).ToList()); // DENGINE007
        Use((from tag in order.Tags orderby tag select tag).ToList()); // DENGINE007
        Use(order.Tags.Max()); // DENGINE007
        Use(order.Tags.Sort()); // DENGINE007
        Use(string.Compare(order.Name, "m")); // DENGINE007
        Use(order.Name.CompareTo("m")); // DENGINE007
        Use(order.Name.Equals("m", StringComparison.CurrentCultureIgnoreCase)); // DENGINE007
        Use(new SortedDictionary<string, int>()); // DENGINE007
        Use(order.Tags.ToImmutableSortedSet().Min); // DENGINE007
        """;

    [Fact]
    public Task Culture_sensitive_text_operations_warn_in_a_state_machine_without_a_version() => AssertMarkedAsync(Machine(Texts, version: 0));

    [Fact]
    public async Task Culture_sensitive_text_operations_do_not_warn_in_a_versioned_state_machine() =>
        Assert.Empty(await Compile(Machine(Texts)).AnalyzeAsync());

    [Fact]
    public Task Comparisons_warn_in_a_state_machine_without_a_version() => AssertMarkedAsync(Machine(Comparisons, version: 0));

    [Fact]
    public Task Comparisons_are_suggestions_in_a_versioned_state_machine() =>
        AssertMarkedAsync(Machine(Comparisons.Replace("DENGINE007", "DENGINE010", StringComparison.Ordinal)));

    [Fact]
    public async Task An_application_with_invariant_globalization_gets_no_culture_warning() =>
        Assert.Empty(await Compile(Machine(Texts + "\n" + Comparisons, version: 0)).AnalyzeAsync(invariantGlobalization: true));

    [Fact]
    public Task Culture_independent_operations_do_not_warn() => AssertMarkedAsync(Machine("""
        Use($"T{context.Index} {order.Count:D4} {order.Count:x} {order.Name} {context.Time} {order.Date:O} {Guid.Empty}" + order.Count);
        Use(int.Parse(order.Name).ToString());
        Use(order.Price.ToString("F2", CultureInfo.InvariantCulture));
        Use(string.Create(CultureInfo.InvariantCulture, $"{order.Price}" + $"{order.Weight}"));
        Use(FormattableString.Invariant($"{order.Price}"));
        Use(new StringBuilder().Append(CultureInfo.InvariantCulture, $"{order.Weight} kg"));
        Use(double.Parse(order.Name, CultureInfo.InvariantCulture));
        Use(order.Name.ToUpperInvariant() == "A" || order.Name.Contains("a") || order.Name.StartsWith('a') || string.CompareOrdinal(order.Name, "m") < 0);
        Use(order.Tags.OrderBy(tag => tag.Length).ThenBy(tag => tag, StringComparer.Ordinal).Max(tag => tag.Length));
        Use(order.Tags.Sort(string.CompareOrdinal));
        """, version: 0));

    [Fact]
    public Task A_sorted_collection_of_strings_that_the_state_could_hold_warns_even_in_a_versioned_state_machine() => AssertMarkedAsync(Machine("""
        ImmutableSortedSet<string> names = ["a", "B"]; // DENGINE007
        Use(names);
        Use(new Group([])); // DENGINE007
        Use(ImmutableSortedDictionary<string, int>.Empty.Add("a", 1)); // DENGINE007
        Use(order.Tags.ToImmutableSortedSet()); // DENGINE007
        Use(ImmutableSortedSet.Create(StringComparer.Ordinal, "a", "B").Union(["c"]).ToBuilder().ToImmutableSortedSet());
        Use(ImmutableSortedDictionary<string, int>.Empty.WithComparers(StringComparer.Ordinal));
        Use(ImmutableSortedDictionary<int, string>.Empty);
        var builder = ImmutableSortedSet.CreateBuilder<string>();
        builder.KeyComparer = StringComparer.Ordinal;
        Use(builder.ToImmutable());
        """, "record Group(ImmutableSortedSet<string> Names);"));
}
