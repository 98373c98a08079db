using System.Text.RegularExpressions;
using DEngine.Tidy.Assemblies;

namespace DEngine.Tidy;

/// <summary>Text for users is written in the terms that they search for. See "Writing" in docs/internals/contributing.md.</summary>
public sealed partial class WordingTests
{
    private const string Rule = "Use the term that the .NET, etcd or Kubernetes documentation uses.";

    private static readonly (Regex Pattern, string Replacement)[] Nonstandard =
    [
        (Words("mend(s|ed|ing)?"), "fix or repair"),
        (Words("anew"), "again, or from scratch"),
        (Words("an own"), "a custom"),
        (Words("in silence"), "silently"),
        (Words("logins (are|is) (on|off)|(turns?|with|without|requires?) logins"), "authentication"),
        (Words("the authority"), "the certificate authority, or the CA"),
        (Words("the way back"), "rollback or downgrade"),
        (Words("live page"), "web UI"),
        (Words("native file"), "Native AOT binary"),
        (Words("fencing numbers?"), "fencing token"),
        (Words("changes? of members"), "membership change"),
    ];

    [Fact]
    public void The_pages_use_standard_terms() =>
        Findings.MustBeExcepted(Repository.Files("*.md").SelectMany(page => FindingsIn(page, CodeOrLinkTarget().Replace(Repository.Read(page), ""))), Rule);

    [Fact]
    public void The_XML_comments_of_visible_members_use_standard_terms() =>
        Findings.MustBeExcepted(VisibleApi.Symbols.SelectMany(visible => FindingsIn(visible.Id, visible.Comment?.Value ?? "")), Rule);

    private static Regex Words(string pattern) => new($@"\b(?:{pattern.Replace(" ", @"\s+", StringComparison.Ordinal)})\b", RegexOptions.IgnoreCase);

    private static IEnumerable<Finding> FindingsIn(string place, string text) =>
        from term in Nonstandard
        from match in term.Pattern.Matches(text)
        select new Finding(place, $"says \"{match.Value}\"; write {term.Replacement}");

    /// <summary>Identifiers and paths keep their words.</summary>
    [GeneratedRegex(@"`[^`\n]+`|\]\([^)]*\)")]
    private static partial Regex CodeOrLinkTarget();
}
