// Copies the pages that the README leads to into a directory for DocFX, and generates the site's navigation from docs/README.md.
// Usage, from the repository's root: dotnet run docs/site/stage.cs -- DIRECTORY [URL]
// Links to other files of the repository, including the pages for contributors, get the prefix URL. Without it they become plain text.
#:property PublishAot=false
using System.Text.Json;
using System.Text.RegularExpressions;

const string Home = "README.md", Index = "docs/README.md";
string staged = args[0];
string? sources = args.ElementAtOrDefault(1);
var link = new Regex(@"(?ms)^ *```.*?^ *```|\[(?<text>[^\[\]]*)\]\((?<path>[^)#\s:]+)(?<anchor>#[^)]*)?\)");
HashSet<string> found = [Home];
Queue<string> waiting = new(found);
List<string> broken = [];

while (waiting.TryDequeue(out string? file))
{
    string target = Path.Combine(staged, StagedPath(file));
    Directory.CreateDirectory(Path.GetDirectoryName(target)!);
    if (Path.GetExtension(file) == ".md") File.WriteAllText(target, link.Replace(File.ReadAllText(file), match => Rewrite(file, match)));
    else File.Copy(file, target);
}

WriteNavigation("toc.yml", [new("Manual", "docs/"), new("API reference", "api/"), new("Changelog", "CHANGELOG.md")]);
WriteNavigation("docs/toc.yml", [new("Overview", "README.md"), .. Sections()]);
foreach (string message in broken) Console.Error.WriteLine(message);
return broken.Count == 0 ? 0 : 1;

// DocFX and GitHub Pages skip directories whose name starts with a dot.
static string StagedPath(string file) => file == Home ? "index.md" : file.TrimStart('.');

static bool BelongsOnSite(string file) =>
    Path.GetExtension(file) is ".md" or ".png" or ".svg"
    && !file.StartsWith("docs/internals/", StringComparison.Ordinal)
    && !file.StartsWith("tests/", StringComparison.Ordinal)
    && file is not ("simulation/scenarios.md" or "simulation/checkers.md");

static string Relative(string directory, string path) => Path.GetRelativePath(directory, path).Replace('\\', '/');

string Rewrite(string page, Match match)
{
    // The pattern also matches code blocks, so that their content is left alone.
    if (!match.Groups["path"].Success) return match.Value;
    string directory = Path.GetDirectoryName(Path.GetFullPath(page))!, text = match.Groups["text"].Value;
    string file = Relative(".", Path.Combine(directory, match.Groups["path"].Value));
    if (!Path.Exists(file))
    {
        broken.Add($"{page} links to {file}, which does not exist.");
        return text;
    }

    if (!BelongsOnSite(file)) return sources is null ? text : $"[{text}]({sources}/{file}{match.Groups["anchor"]})";
    if (found.Add(file)) waiting.Enqueue(file);
    return $"[{text}]({Relative(directory, StagedPath(file))}{match.Groups["anchor"]})";
}

// Each page is listed in the first section that links to it.
IEnumerable<Entry> Sections()
{
    HashSet<string> listed = [];
    foreach (string section in File.ReadAllText(Index).ReplaceLineEndings("\n").Split("\n## ").Skip(1))
    {
        IEnumerable<Entry> pages = link.Matches(section).Select(match => new Entry(match.Groups["text"].Value, match.Groups["path"].Value));
        pages = pages.Where(page => Path.GetExtension(page.Href) == ".md" && BelongsOnSite(Relative(".", Path.Combine("docs", page.Href!))));
        yield return new(section.Split('\n')[0], null, [.. pages.Where(page => listed.Add(page.Href!))]);
    }
}

// DocFX reads toc.yml, and JSON is valid YAML.
void WriteNavigation(string file, Entry[] entries) =>
    File.WriteAllText(Path.Combine(staged, file), JsonSerializer.Serialize(entries, JsonSerializerOptions.Web));

internal sealed record Entry(string Name, string? Href, Entry[]? Items = null);
