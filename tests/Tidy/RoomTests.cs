using System.Text.RegularExpressions;
using DEngine.Tidy.Source;

namespace DEngine.Tidy;

/// <summary>A folder is a concern: its name is in the namespace, and what is in it can be seen at one glance.</summary>
public sealed partial class RoomTests
{
    private const int SourcesInFolderMax = 20;

    private static readonly string[] NotInProduct = ["bench/", "examples/", "tests/"];

    [Fact]
    public void A_folder_has_few_source_files()
    {
        Findings.MustBeExcepted(
            from file in Repository.Sources
            group file by FolderOf(file.Path) into folder
            where folder.Count() > SourcesInFolderMax
            select new Finding(folder.Key, $"{folder.Count()} source files, allowed are {SourcesInFolderMax}"),
            "A folder with many files is several concerns: split it by them.");
    }

    [Fact]
    public void A_namespace_follows_its_folder()
    {
        (string Folder, string Namespace)[] projects = [.. Repository.Files("*.csproj").Select(path => (FolderOf(path), RootNamespaceOf(path)))];
        Findings.MustBeExcepted(
            from file in Repository.Sources
            let declared = DeclaredNamespace().Match(file.Only(Part.Code))
            where declared.Success
            let folder = FolderOf(file.Path)
            let project = projects.Where(project => $"{folder}/".StartsWith($"{project.Folder}/", StringComparison.Ordinal)).MaxBy(project => project.Folder.Length)
            let expected = project.Namespace + folder[project.Folder.Length..].Replace('/', '.')
            where declared.Groups["name"].Value != expected
            select new Finding(file.Path, $"is in {declared.Groups["name"].Value}, not in {expected}"),
            "A using says which folder a type is in.",
            new Excepted("transport/Hosting/DependencyInjection/DEngineServiceCollectionExtensions.cs", "applications have this namespace in reach already"));
    }

    [Fact]
    public void A_type_has_a_name_of_its_own()
    {
        Findings.MustBeExcepted(
            from file in Repository.Sources
            where !NotInProduct.Any(folder => file.Path.StartsWith(folder, StringComparison.Ordinal))
            let code = file.Only(Part.Code)
            let space = DeclaredNamespace().Match(code).Groups["name"].Value
            from Match type in DeclaredType().Matches(code)
            group space by type.Groups["name"].Value into spaces
            where spaces.Distinct().Count() > 1
            select new Finding(spaces.Key, $"is declared in {string.Join(" and ", spaces.Distinct().Order())}"),
            "Who reads a name knows what it is, without its namespace.");
    }

    private static string FolderOf(string path) => path[..path.LastIndexOf('/')];

    private static string RootNamespaceOf(string project)
    {
        Match written = RootNamespace().Match(Repository.Read(project));
        return written.Success ? written.Groups["name"].Value : Path.GetFileNameWithoutExtension(project);
    }

    [GeneratedRegex(@"^namespace (?<name>[\w.]+)", RegexOptions.Multiline)]
    private static partial Regex DeclaredNamespace();

    [GeneratedRegex(@"^(?:(?:public|internal|sealed|static|abstract|partial|readonly|ref|unsafe) )*(?:class|struct|interface|enum|record(?: struct| class)?) (?<name>\w+)", RegexOptions.Multiline)]
    private static partial Regex DeclaredType();

    [GeneratedRegex("<RootNamespace>(?<name>.+?)</RootNamespace>")]
    private static partial Regex RootNamespace();
}
