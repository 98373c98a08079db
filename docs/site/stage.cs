// Copies the pages that the README leads to into a directory for DocFX, and generates the site's navigation from docs/README.md.
// Usage, from the repository's root: dotnet run docs/site/stage.cs -- DIRECTORY [URL]
// DIRECTORY/api must already hold the output of `docfx metadata`, because the manual and the API reference are linked to each other here.
// Links to other files of the repository, including the pages for contributors, get the prefix URL. Without it they become plain text.
#:property PublishAot=false
using System.Net;
using System.Text.Json;
using System.Text.RegularExpressions;

const string Home = "README.md", Index = "docs/README.md", MainTypes = "docs/reference/api.md", Settings = "docs/reference/configuration.md";
string staged = args[0];
string? sources = args.ElementAtOrDefault(1);
Regex link = new(@"(?ms)^ *```.*?^ *```|\[(?<text>[^\[\]]*)\]\((?<path>[^)#\s:]+)(?<anchor>#[^)]*)?\)");
HashSet<string> found = [Home];
Queue<string> waiting = new(found);
List<string> broken = [];
string[] apiPages = Directory.GetFiles(Path.Combine(staged, "api"), "*.yml");
ILookup<string, ApiType> types = apiPages.Select(ReadType).OfType<ApiType>().ToLookup(type => type.Name.Split('<')[0]);

while (waiting.TryDequeue(out string? file))
{
    string target = Path.Combine(staged, StagedPath(file));
    Directory.CreateDirectory(Path.GetDirectoryName(target)!);
    if (Path.GetExtension(file) == ".md") File.WriteAllText(target, Stage(file));
    else File.Copy(file, target);
}

foreach (string page in apiPages) File.WriteAllText(page, LinkManual(File.ReadAllText(page)));

// "API reference" opens the first entry of this file.
string apiNavigation = Path.Combine(staged, "api/toc.yml");
File.WriteAllText(apiNavigation, Regex.Replace(File.ReadAllText(apiNavigation), "(?m)^items:", "items:\n- name: Main types\n  href: index.md"));
WriteNavigation("toc.yml", [new("Manual", "docs/"), new("API reference", "api/"), new("Changelog", "CHANGELOG.md")]);
WriteNavigation("docs/toc.yml", [new("Overview", "README.md"), .. Sections()]);
foreach (string message in broken) Console.Error.WriteLine(message);
return broken.Count == 0 ? 0 : 1;

// DocFX and GitHub Pages skip directories whose name starts with a dot.
static string StagedPath(string file) => file switch { Home => "index.md", MainTypes => "api/index.md", _ => file.TrimStart('.') };

static string Href(string page, string stagedFile) => Relative(Path.GetDirectoryName(Path.GetFullPath(StagedPath(page)))!, stagedFile);

static bool BelongsOnSite(string file) =>
    Path.GetExtension(file) is ".md" or ".png" or ".svg"
    && !file.StartsWith("docs/internals/", StringComparison.Ordinal)
    && !file.StartsWith("tests/", StringComparison.Ordinal)
    && file is not ("simulation/scenarios.md" or "simulation/checkers.md");

static string Relative(string directory, string path) => Path.GetRelativePath(directory, path).Replace('\\', '/');

string Stage(string page)
{
    string text = link.Replace(File.ReadAllText(page).ReplaceLineEndings("\n"), match => Rewrite(page, match));
    return LinkTypes(page, page == Settings ? MergeNameColumns(text) : text);
}

// Puts each setting's property under its field name, because five columns do not fit the page.
static string MergeNameColumns(string text) =>
    Regex.Replace(text, @"(?m)^\| field \| property \|.*\n(\|.*\n)+", table =>
        Regex.Replace(table.Value, @"(?m)^\|([^|]+)\|([^|]+)\|", row => row.Groups[1].Value == "---" ? "|---|" : row.Result("|$1<br>$2|")));

// The first item of a generated page is the type or namespace that the page describes.
static ApiType? ReadType(string page)
{
    Match item = Regex.Match(File.ReadAllText(page).ReplaceLineEndings("\n"), @"(?ms)^  name: (?<name>[^\n]+).*?^  type: (?<kind>\w+)");
    return item.Groups["kind"].Value is "" or "Namespace" ? null : new(item.Groups["name"].Value, $"api/{Path.GetFileName(page)}");
}

// Links the first mention of each public type in inline code, and every mention on the page of main types.
string LinkTypes(string page, string text)
{
    // Code blocks, headings, comparison tables and links. A comparison table has an empty first heading, and may name other libraries' types.
    const string Skipped = @"^ *```(?s:.*?)^ *```|^(#|    ).*|(?<=\n\n)\| *\|.*(\n\|.*)+|\[(`[^`]*`|[^\[\]`])*\]\([^)]*\)";
    HashSet<ApiType> linked = [];
    return Regex.Replace(text, $@"(?m){Skipped}|`(?<name>\w+)(?<parameters><[^`]+>)?`|`[^`]*`", match =>
    {
        string name = match.Groups["name"].Value;
        ApiType[] candidates = [.. types[name]];
        if (candidates.Length > 1) candidates = [.. candidates.Where(type => Arity(type.Name) == Arity(match.Value))];

        // An example on the page may declare its own type with the same name.
        if (candidates is not [ApiType only] || Regex.IsMatch(text, $@"(?m)^    .*\b(class|record|struct|enum) {name}\b")) return match.Value;
        return linked.Add(only) || page == MainTypes ? $"[{match.Value}]({Href(page, only.Page)})" : match.Value;
    });
}

static int Arity(string type) => type.Count(character => character is '<' or ',');

// Links the paths of manual pages in XML comments. The HTML has no quotes or colons, so it is valid in every kind of YAML string.
string LinkManual(string yaml) => Regex.Replace(yaml, @"(?<![\w/])(?<path>docs/[\w/-]+\.md)(?<anchor>#[\w-]+)?", match =>
{
    string file = match.Groups["path"].Value;
    if (!found.Contains(file)) return match.Value;
    string title = WebUtility.HtmlEncode(File.ReadLines(file).First().TrimStart('#', ' ')).Replace(":", "&#58;");
    return $"<a href={Href(MainTypes, StagedPath(file))}{match.Groups["anchor"]}>{title}</a>";
});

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
    return $"[{text}]({Href(page, StagedPath(file))}{match.Groups["anchor"]})";
}

// Each page is listed in the first section that links to it.
IEnumerable<Entry> Sections()
{
    HashSet<string> listed = [];
    foreach (string section in File.ReadAllText(Index).ReplaceLineEndings("\n").Split("\n## ").Skip(1))
    {
        IEnumerable<Entry> pages =
            from match in link.Matches(section)
            let file = Relative(".", Path.Combine("docs", match.Groups["path"].Value))
            where Path.GetExtension(file) == ".md" && BelongsOnSite(file)
            select new Entry(match.Groups["text"].Value, Href(Index, StagedPath(file)));
        Entry[] items = [.. pages.Where(page => listed.Add(page.Href!))];
        if (items.Length > 0) yield return new(section.Split('\n')[0], null, items);
    }
}

// DocFX reads toc.yml, and JSON is valid YAML.
void WriteNavigation(string file, Entry[] entries) =>
    File.WriteAllText(Path.Combine(staged, file), JsonSerializer.Serialize(entries, JsonSerializerOptions.Web));

internal sealed record Entry(string Name, string? Href, Entry[]? Items = null);

internal sealed record ApiType(string Name, string Page);
