using System.Text.RegularExpressions;

namespace DEngine.Tidy;

/// <summary>Checks that the pages for users stay short, describe only the current release, and leave older releases to the upgrade page.</summary>
public sealed partial class ManualTests
{
    /// <summary>The benchmarks page is checked less strictly, because its ratios, such as 0.5, look like the numbers of feature levels.</summary>
    private const string BenchmarksPage = "docs/reference/benchmarks.md";

    private static readonly string[] PagesForUsers = ["README.md", "docs/", "examples/", "storage/Testing/", "transport/"];

    private static readonly string[] PagesWithHistory = ["docs/operating/upgrading.md", "docs/reference/glossary.md", "docs/internals/"];

    [Fact]
    public void The_manual_has_at_most_75000_words()
    {
        int words = Repository.Files("*.md")
            .Where(page => page.StartsWith("docs/", StringComparison.Ordinal) && !IsAmong(page, ["docs/internals/", "docs/site/"]))
            .Sum(page => Repository.Read(page).Split((char[]?)null, StringSplitOptions.RemoveEmptyEntries).Length);
        Assert.True(words <= 75_000, $"The manual has {words} words. Merge duplicates, or move detail to where its reader is, and do not compress sentences.");
    }

    [Fact]
    public void A_page_for_users_names_no_older_release_and_no_number_of_a_feature_level()
    {
        string today = VersionProperty().Match(Repository.Read("Directory.Build.props")).Groups["version"].Value;
        Findings.MustBeExcepted(
            from page in Repository.Files("*.md")
            where IsAmong(page, PagesForUsers) && !IsAmong(page, PagesWithHistory)
            from line in Repository.Read(page).Split('\n').Index()
            from number in HistoryIn(line.Item, today, hasRatios: page == BenchmarksPage)
            select new Finding($"{page}:{line.Index + 1}", $"names {number}"),
            "What concerns an older release or a feature level stands in docs/operating/upgrading.md or CHANGELOG.md.");
    }

    [Theory]
    [InlineData("This needs [feature level](upgrading.md) 0.6.", "0.6")]
    [InlineData("Below level 0.5, a node keeps no owners.", "0.5")]
    [InlineData("Clients before 0.4 show less.", "0.4")]
    [InlineData("A client of 0.4.0 is told so.", "0.4.0")]
    [InlineData("    image: REGISTRY/dengine:0.5.0", "0.5.0")]
    [InlineData("    image: REGISTRY/dengine:0.6.0", "")]
    [InlineData("The pause doubles from 0.1 s to 30 s at 10.0.0.4 and 127.0.0.1.", "")]
    [InlineData("It is a number from 0.1 to 9,000,000, as in `random.Chance(0.5)`.", "")]
    [InlineData("    make bench-check RELEASE=0.5.0", "")]
    public void Releases_and_levels_are_told_from_other_numbers(string line, string expected) =>
        Assert.Equal(expected, string.Join(' ', HistoryIn(line, "0.6.0", hasRatios: false)));

    private static bool IsAmong(string page, string[] prefixes) => prefixes.Any(prefix => page.StartsWith(prefix, StringComparison.Ordinal));

    private static IEnumerable<string> HistoryIn(string line, string today, bool hasRatios) =>
        Release().Matches(line).Concat((hasRatios ? NamedLevel() : NumberWithoutUnit()).Matches(line))
            .Select(match => match.Value)
            .Where(number => number != today);

    [GeneratedRegex("<Version>(?<version>[^<]+)</Version>")]
    private static partial Regex VersionProperty();

    /// <summary>A benchmark's command may name its release.</summary>
    [GeneratedRegex(@"(?<![\w.]|RELEASE=)0\.\d+\.\d+(?!\.?\d)")]
    private static partial Regex Release();

    /// <summary>Matches a number such as "0.5" in a sentence, unless it has a unit, starts a range or is an argument in code.</summary>
    [GeneratedRegex(@"(?<![\w.(=]|= )0\.[1-9](?!\.?\d|\w|%| +(?:s|ms|µs|seconds?|[KMG]i?B|times|to [1-9]\d*)\b)")]
    private static partial Regex NumberWithoutUnit();

    [GeneratedRegex(@"(?<=\b(?:[Ll]evel|[Rr]elease)s?(?:\]\([^)]*\))? )0\.[1-9](?!\.?\d)")]
    private static partial Regex NamedLevel();
}
