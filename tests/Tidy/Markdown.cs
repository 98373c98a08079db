using System.Text.RegularExpressions;

namespace DEngine.Tidy;

/// <summary>A link from a page to a file in the repository.</summary>
/// <param name="Path">The file's path, relative to the repository root.</param>
/// <param name="Anchor">The part after <c>#</c>; empty if the link has none.</param>
internal readonly record struct PageLink(string Path, string Anchor);

/// <summary>Reads the links and headings of a page.</summary>
internal static partial class Markdown
{
    public static IEnumerable<PageLink> LinksOf(string page) =>
        from match in Link().Matches(ProseOf(page))
        let target = match.Groups["target"].Value
        where !target.Contains("://", StringComparison.Ordinal)
        select new PageLink(target.Length == 0 ? page : Resolve(page, target), match.Groups["anchor"].Value);

    /// <summary>The anchors that GitHub gives the headings: "If root's password is lost" gets <c>if-roots-password-is-lost</c>.</summary>
    public static IEnumerable<string> AnchorsOf(string page) =>
        from match in Heading().Matches(ProseOf(page))
        select string.Concat(
            from letter in match.Groups["text"].Value
            where char.IsLetterOrDigit(letter) || letter is ' ' or '-' or '_'
            select letter == ' ' ? '-' : char.ToLowerInvariant(letter));

    /// <summary>Returns the page without fenced code, in which a shell comment looks like a heading.</summary>
    private static string ProseOf(string page) => FencedCode().Replace(Repository.Read(page), "");

    private static string Resolve(string page, string target) =>
        Path.GetRelativePath(Repository.Root, Path.GetFullPath(Path.Combine(Repository.Root, Path.GetDirectoryName(page)!, target))).Replace('\\', '/');

    [GeneratedRegex(@"\]\((?<target>[^)#\s]*)(?:#(?<anchor>[^)]*))?\)")]
    private static partial Regex Link();

    [GeneratedRegex(@"^#+ (?<text>.+)$", RegexOptions.Multiline)]
    private static partial Regex Heading();

    [GeneratedRegex(@"^ *```.*?^ *```", RegexOptions.Multiline | RegexOptions.Singleline)]
    private static partial Regex FencedCode();
}
