using System.Text.RegularExpressions;

namespace DEngine.Tidy;

/// <summary>The types and methods that docs/reference/api.md names are in the public API that docs/api lists.</summary>
public sealed partial class SupportedApiTests
{
    private const string Page = "docs/reference/api.md";

    [Fact]
    public void Every_name_on_the_page_is_public()
    {
        string listings = string.Concat(PublicApiTests.Names.Select(assembly => Repository.Read($"docs/api/{assembly}.txt")));
        Findings.MustBeExcepted(
            from match in QuotedName().Matches(Repository.Read(Page))
            let name = match.Groups["name"].Value
            where !Regex.IsMatch(listings, $@"\b{name}\b")
            select new Finding(Page, $"names {name}, which is not public"),
            "Every type and method that the page lists must be public.");
    }

    [GeneratedRegex(@"`(?<name>[A-Z]\w+)(?:<[^`]+>)?`")]
    private static partial Regex QuotedName();
}
