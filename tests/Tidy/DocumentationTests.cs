using System.Text.RegularExpressions;
using DEngine.Tidy.Source;

namespace DEngine.Tidy;

/// <summary>Checks that the documentation and the code refer to each other correctly: citations, links, file names and make targets.</summary>
public sealed partial class DocumentationTests
{
    private const string IndexPage = "docs/README.md";
    private const string InvariantsPage = "docs/internals/invariants.md";
    private const string BugsPage = "docs/internals/consensus-pitfalls.md";

    /// <summary>The file names on these pages are those of the reader's own project, so they are not looked up in the repository.</summary>
    private const string TutorialPage = "docs/start/tutorial.md", SqlitePage = "docs/guides/sqlite.md", EntityFrameworkPage = "docs/guides/ef-core.md";

    private static readonly string[] SimulatorPages = ["simulation/scenarios.md", "simulation/checkers.md"];

    private static readonly string[] FilesThatNamePages =
        ["*.cs", "*.js", "*.sh", "*.toml", "*.yml", "*.yaml", "*.props", "*.targets", "*.scenario", "Makefile"];

    [Fact]
    public void Every_invariant_cited_in_code_is_on_the_page()
    {
        HashSet<string> known = [.. Invariants().Select(invariant => invariant.Number)];
        Findings.MustBeExcepted(
            from file in Repository.Sources
            where !file.IsTest
            from match in CitedInvariant().Matches(file.Without(Part.Code))
            let number = match.Groups["number"].Value
            where !known.Contains(number)
            select new Finding($"{file.Path}:{file.LineOf(match.Index)}", $"cites {number}, which {InvariantsPage} does not have"),
            "A number leads to its statement.");
    }

    [Fact]
    public void Every_invariant_names_files_that_check_it_and_they_cite_it()
    {
        var findings = new List<Finding>();
        foreach ((string number, string section) in Invariants())
        {
            Match where = EnforcedIn().Match(section);
            string[] files = [.. BacktickedPath().Matches(where.Value).Select(match => match.Groups["path"].Value)];
            if (files.Length == 0) findings.Add(new Finding(number, "names no file under \"Enforced in\""));
            foreach (string file in files)
            {
                if (!Repository.Exists(file)) findings.Add(new Finding(number, $"names {file}, which does not exist"));
                else if (!Cites(file, number)) findings.Add(new Finding(number, $"names {file}, which does not cite it as ({number})"));
            }
        }

        Findings.MustBeExcepted(findings, $"{InvariantsPage} and the code lead to each other.");
    }

    [Fact]
    public void Every_known_bug_cited_in_code_is_on_the_page()
    {
        HashSet<string> known = [.. BugRow().Matches(Repository.Read(BugsPage)).Select(match => match.Groups["number"].Value)];
        Findings.MustBeExcepted(
            from file in Repository.Sources
            from match in CitedBug().Matches(file.Content)
            let number = match.Groups["number"].Value
            where !known.Contains(number)
            select new Finding($"{file.Path}:{file.LineOf(match.Index)}", $"cites BUGS {number}, which {BugsPage} does not have"),
            "A number leads to its story.");
    }

    [Fact]
    public void Every_make_target_in_the_texts_exists()
    {
        string makefile = Repository.Read("Makefile");
        Findings.MustBeExcepted(
            from page in Repository.Files("*.md").Where(page => !page.StartsWith("examples/", StringComparison.Ordinal))
            from match in MakeCommand().Matches(Repository.Read(page))
            from target in match.Groups["target"].Captures.Select(capture => capture.Value).Distinct()
            where !Regex.IsMatch(makefile, $@"^(?:[\w.-]+ )*{Regex.Escape(target)}(?: [\w.-]+)*:", RegexOptions.Multiline)
            select new Finding(page, $"says make {target}, which the Makefile does not have"),
            "What the texts say can be typed.");
    }

    [Fact]
    public void Every_link_between_pages_leads_somewhere()
    {
        Findings.MustBeExcepted(
            from page in Repository.Files("*.md")
            from link in Markdown.LinksOf(page)
            where !Repository.Exists(link.Path)
            select new Finding(page, $"leads to {link.Path}, which does not exist"),
            "No link is dead.");
    }

    [Fact]
    public void Every_link_to_a_section_finds_its_heading()
    {
        Findings.MustBeExcepted(
            from page in Repository.Files("*.md")
            from link in Markdown.LinksOf(page)
            where link.Anchor.Length > 0 && link.Path.EndsWith(".md", StringComparison.Ordinal) && Repository.Exists(link.Path)
            where !Markdown.AnchorsOf(link.Path).Contains(link.Anchor)
            select new Finding(page, $"leads to #{link.Anchor} in {link.Path}, which has no such heading"),
            "A link to a section opens at that section.");
    }

    [Fact]
    public void Every_page_of_the_manual_is_listed()
    {
        HashSet<string> listed = [.. Markdown.LinksOf(IndexPage).Select(link => link.Path)];
        Findings.MustBeExcepted(
            from page in Repository.Files("*.md")
            where page.StartsWith("docs/", StringComparison.Ordinal) && page != IndexPage && !listed.Contains(page)
            select new Finding(page, $"has no link in {IndexPage}"),
            "A reader can find every page.");
    }

    [Fact]
    public void Every_page_named_by_code_or_configuration_exists()
    {
        Findings.MustBeExcepted(
            from file in FilesThatNamePages.SelectMany(Repository.Files)
            from match in NamedPage().Matches(Repository.Read(file))
            where !Repository.Exists(match.Value)
            select new Finding(file, $"names {match.Value}, which does not exist"),
            "A message or a comment that names a page leads to it.");
    }

    [Fact]
    public void Every_source_file_named_by_the_pages_exists()
    {
        Findings.MustBeExcepted(
            from page in Repository.Files("*.md").Where(page => !page.StartsWith("examples/", StringComparison.Ordinal))
            from match in BacktickedPath().Matches(Repository.Read(page))
            let path = match.Groups["path"].Value
            where path.EndsWith(".cs", StringComparison.Ordinal) && !Repository.Exists(path)
            select new Finding(page, $"names {path}, which does not exist"),
            "What the texts point at is there.");
    }

    [Fact]
    public void Every_source_file_named_by_a_path_relative_to_its_project_exists()
    {
        Findings.MustBeExcepted(
            from page in Repository.Files("*.md").Where(page => page.StartsWith("docs/", StringComparison.Ordinal)
                && page is not (TutorialPage or SqlitePage or EntityFrameworkPage)).Concat(SimulatorPages)
            from match in ShortPath().Matches(Repository.Read(page))
            let path = match.Groups["path"].Value
            where !Repository.Sources.Any(source => source.Path.EndsWith($"/{path}", StringComparison.Ordinal))
            select new Finding(page, $"names {path}, which does not exist"),
            "What the texts point at is there.");
    }

    private static IEnumerable<(string Number, string Section)> Invariants() =>
        InvariantSection().Matches(Repository.Read(InvariantsPage)).Select(match => (match.Groups["number"].Value, match.Value));

    private static bool Cites(string file, string number) =>
        Repository.Sources.Any(source => source.Path == file
            && CitedInvariant().Matches(source.Without(Part.Code)).Any(match => match.Groups["number"].Value == number));

    [GeneratedRegex(@"^### (?<number>[A-Z]\d+)\b.*?(?=^##|\z)", RegexOptions.Multiline | RegexOptions.Singleline)]
    private static partial Regex InvariantSection();

    [GeneratedRegex(@"(?<=\(|[Ii]nvariant )(?<number>[A-Z]\d+)(?=\)|, |[.;]|\s)")]
    private static partial Regex CitedInvariant();

    [GeneratedRegex(@"\*\*Enforced in\*\*.*?(?=^- \*\*|\z)", RegexOptions.Multiline | RegexOptions.Singleline)]
    private static partial Regex EnforcedIn();

    [GeneratedRegex(@"`(?<path>(?:core|storage|transport|simulation|bench|tests|docs)/[\w./-]+)`")]
    private static partial Regex BacktickedPath();

    [GeneratedRegex(@"`(?<path>[A-Z]\w*/[\w./]+\.cs)`")]
    private static partial Regex ShortPath();

    [GeneratedRegex(@"BUGS (?<number>[A-Z]+\d+)")]
    private static partial Regex CitedBug();

    [GeneratedRegex(@"^\| (?<number>[A-Z]+\d+) \|", RegexOptions.Multiline)]
    private static partial Regex BugRow();

    [GeneratedRegex(@"(?<=^\s*|[`$;&]\s*|\w=\w+ )make(?: (?<target>[a-z][a-z0-9-]*))+", RegexOptions.Multiline)]
    private static partial Regex MakeCommand();

    [GeneratedRegex(@"\bdocs/[\w/-]+\.md\b")]
    private static partial Regex NamedPage();
}
