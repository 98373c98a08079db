using System.Text.RegularExpressions;
using DEngine.Tidy.Source;

namespace DEngine.Tidy;

/// <summary>Pages, comments and type names use the terms that readers search for. See "Writing" in docs/internals/contributing.md.</summary>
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

    /// <summary>These words have an ordinary meaning on the pages, or are scenario keywords, so they are rejected only in comments and type names.</summary>
    private static readonly (Regex Pattern, string Replacement)[] NonstandardInSource =
    [
        .. Nonstandard,
        (Words("(?<!connection (is )?)refus(e|es|ed|ing|als?)(?! connection)"), "reject"),
        (Words("answer(s|ed|ing)?"), "response, or respond"),
        (Words("damage[sd]?"), "corruption"),
        (Words("greetings?|farewell"), "handshake, or drain"),
        (Words("strangers?"), "unauthenticated client"),
        (Words("keepers?"), "manager, or the name of the job"),
        (Words("judge[sd]?"), "check"),
        (Words("excuse[sd]?"), "exempt"),
        (Words("hardships?|regimes?"), "lasting fault, or fault profile"),
        (Words("beside"), "next to, or compared with"),
    ];

    [Fact]
    public void The_pages_use_standard_terms() =>
        Findings.MustBeExcepted(
            Repository.Files("*.md").SelectMany(page => FindingsIn(page, CodeOrLinkTarget().Replace(Repository.Read(page), ""), Nonstandard)), Rule);

    [Fact]
    public void Comments_use_standard_terms() =>
        Findings.MustBeExcepted(
            from file in Repository.EditableSources
            from finding in FindingsIn(file.Path, Quotation().Replace(CommentsOf(file), "_"), NonstandardInSource)
            select finding,
            Rule);

    [Fact]
    public void Comments_use_no_shorthand() =>
        Findings.MustBeExcepted(
            from file in Repository.EditableSources
            from match in Shorthand().Matches(CommentsOf(file))
            select new Finding(file.Path, $"says \"{match.Value}\""),
            "A comment names its subject, and makes sense on its own.");

    [Fact]
    public void Internal_type_names_use_standard_terms() =>
        Findings.MustBeExcepted(
            from file in Repository.EditableSources
            from type in TypeDeclaration().Matches(file.Only(Part.Code))
            let name = type.Groups["name"].Value
            where file.IsTest || !type.Groups["public"].Success
            from finding in FindingsIn(name, WordStart().Replace(name, " "), NonstandardInSource)
            select finding,
            Rule,
            new Excepted("ClientAnswer", "named after its released MessageKind"),
            new Excepted("FillAnswer", "named after its released MessageKind"),
            new Excepted("ValueAnswer", "named after its released MessageKind"),
            new Excepted("FillAnswerTests", "named after the released type that it tests"),
            new Excepted("DamageStep", "named after the scenario verb"),
            new Excepted("NamedDamageStep", "named after the scenario verb"));

    /// <summary>Returns the file's comments as one line, so that a phrase is found even if it is wrapped.</summary>
    private static string CommentsOf(SourceFile file) => CommentMark().Replace(file.Only(Part.Comment), " ");

    private static Regex Words(string pattern) => new($@"\b(?:{pattern.Replace(" ", @"\s+", StringComparison.Ordinal)})\b", RegexOptions.IgnoreCase);

    private static IEnumerable<Finding> FindingsIn(string place, string text, (Regex Pattern, string Replacement)[] terms) =>
        from term in terms
        from match in term.Pattern.Matches(text)
        select new Finding(place, $"says \"{match.Value}\"; write {term.Replacement}");

    /// <summary>Identifiers and paths keep their words.</summary>
    [GeneratedRegex(@"`[^`\n]+`|\]\([^)]*\)")]
    private static partial Regex CodeOrLinkTarget();

    /// <summary>Code, XML tags, quoted text and file names in a comment keep their words.</summary>
    [GeneratedRegex(@"<c>.*?</c>|<code>.*?</code>|<[^<>]*>|""[^""]{0,200}""|`[^`]*`|'\w[^']{0,60}'(?!\w)|[\w-]+[./]\w[\w./-]*")]
    private static partial Regex Quotation();

    [GeneratedRegex(@"\s+(?:///?\s*)*")]
    private static partial Regex CommentMark();

    [GeneratedRegex(@"<(?:summary|returns)> ?(?:Of the|Those|True:)|[;>.] ?(?:[Nn]ull|[Ff]alse): ")]
    private static partial Regex Shorthand();

    [GeneratedRegex(
        @"^ *(?:(?<public>public)|internal|private|file) (?:[a-z]+ )*?(?:class|struct|enum|interface|record) (?<name>[A-Z]\w*)", RegexOptions.Multiline)]
    private static partial Regex TypeDeclaration();

    [GeneratedRegex("(?<=[a-z])(?=[A-Z])")]
    private static partial Regex WordStart();
}
