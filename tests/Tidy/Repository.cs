using DEngine.Tidy.Source;

namespace DEngine.Tidy;

/// <summary>The source tree that Tidy checks: the nearest directory above the test's assembly with a global.json.</summary>
internal static class Repository
{
    private static readonly string[] NotOurs = ["bin", "obj", "dist", "artifacts", "TestResults", "BenchmarkDotNet.Artifacts"];

    public static string Root { get; } = FindRoot();

    /// <summary>Every C# file in the repository, sorted by path in ordinal order.</summary>
    public static IReadOnlyList<SourceFile> Sources { get; } =
        [.. Files("*.cs").Select(path => new SourceFile(path, Read(path)))];

    /// <summary>The C# files except for the programs that were written against a release, which must stay as they are.</summary>
    public static IEnumerable<SourceFile> EditableSources => Sources.Where(file => !file.Path.StartsWith("tests/golden/", StringComparison.Ordinal));

    public static bool Exists(string path) => File.Exists(Full(path)) || Directory.Exists(Full(path));

    public static string Read(string path) => File.ReadAllText(Full(path)).ReplaceLineEndings("\n");

    public static void Write(string path, string text)
    {
        Directory.CreateDirectory(Path.GetDirectoryName(Full(path))!);
        File.WriteAllText(Full(path), text);
    }

    /// <summary>Returns the matching files as paths relative to the root, with forward slashes. Build output is skipped.</summary>
    public static IEnumerable<string> Files(string pattern) =>
        Walk(Root)
            .SelectMany(directory => Directory.EnumerateFiles(directory, pattern))
            .Select(path => Path.GetRelativePath(Root, path).Replace('\\', '/'))
            .Order(StringComparer.Ordinal);

    private static string Full(string path) => Path.Combine(Root, path);

    private static IEnumerable<string> Walk(string directory)
    {
        yield return directory;
        foreach (string inner in Directory.EnumerateDirectories(directory))
        {
            string name = Path.GetFileName(inner);
            if (name.StartsWith('.') || NotOurs.Contains(name)) continue;
            foreach (string below in Walk(inner)) yield return below;
        }
    }

    private static string FindRoot()
    {
        for (DirectoryInfo? at = new(AppContext.BaseDirectory); at is not null; at = at.Parent)
        {
            if (File.Exists(Path.Combine(at.FullName, "global.json"))) return at.FullName;
        }

        throw new InvalidOperationException($"no global.json above {AppContext.BaseDirectory}");
    }
}
