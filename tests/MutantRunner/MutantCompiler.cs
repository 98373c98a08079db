namespace DEngine.Mutants;

/// <summary>
/// Compiles only what a mutant changes: the project with the changed file and, if its reference assembly differs, the projects that refer to it.
/// It bypasses MSBuild, and calls the compiler with the arguments that the build of the unchanged tree used.
/// </summary>
internal sealed class MutantCompiler
{
    private static readonly TimeSpan Limit = TimeSpan.FromMinutes(10);

    private readonly string _root;
    private readonly string _compiler;
    private readonly CompiledProject[] _projects;

    /// <param name="root">A copy of the tree in which everything needed has been built.</param>
    /// <param name="projectDirectories">The projects' directories, relative to the root.</param>
    public MutantCompiler(string root, IEnumerable<string> projectDirectories)
    {
        _root = root;
        _projects = InOrder([.. projectDirectories.Select(directory => CompiledProject.Load(Path.Combine(root, directory))).OfType<CompiledProject>()]);
        (int? code, string version) = Tool.Run("dotnet", ["--version"], root, Limit);
        (_, string sdks) = Tool.Run("dotnet", ["--list-sdks"], root, Limit);
        string? line = sdks.Split('\n').FirstOrDefault(sdk => sdk.StartsWith(version.Trim() + " ", StringComparison.Ordinal));
        if (code != 0 || line is null) throw new MutantException($"no SDK: {version}");
        _compiler = Path.Combine(line[(line.IndexOf('[', StringComparison.Ordinal) + 1)..line.LastIndexOf(']')], version.Trim(), "Roslyn/bincore/csc.dll");
    }

    /// <param name="files">The new contents of files, by their paths from the root.</param>
    /// <param name="directory">An empty directory that receives the mutated files and the assemblies.</param>
    /// <param name="more">More arguments for the compiler.</param>
    /// <returns>The paths of the assemblies or, if there are none, the reason, such as the compiler's first error.</returns>
    public (IReadOnlyList<string> Assemblies, string Error) Compile(Dictionary<string, string> files, string directory, params string[] more)
    {
        Dictionary<string, string> sources = WriteSources(files, directory);
        Directory.CreateDirectory(Path.Combine(directory, "ref"));
        var references = new Dictionary<string, string>();
        var assemblies = new List<string>();
        var compiled = new HashSet<string>();
        foreach (CompiledProject project in _projects)
        {
            string[] own = [.. sources.Keys.Where(project.Compiles)];
            compiled.UnionWith(own);
            if (own.Length == 0 && !_projects.Any(other => references.ContainsKey(other.ReferenceAssembly) && project.RefersTo(other))) continue;

            string arguments = Path.Combine(directory, project.FileName + ".rsp");
            File.WriteAllLines(arguments, project.ArgumentsFor(directory, sources, references).Concat(more));
            (int? code, string output) = Tool.Run("dotnet", ["exec", _compiler, "/shared", "/nologo", "/noconfig", $"@{arguments}"], project.Directory, Limit);
            if (code != 0) return ([], output.Split('\n').FirstOrDefault(line => line.Contains("error ", StringComparison.Ordinal)) ?? output);
            assemblies.Add(Path.Combine(directory, project.FileName));
            string reference = Path.Combine(directory, "ref", project.FileName);
            bool isSame = File.ReadAllBytes(reference).AsSpan().SequenceEqual(File.ReadAllBytes(project.ReferenceAssembly));
            if (!isSame) references.Add(project.ReferenceAssembly, reference);
        }

        string? foreign = sources.Keys.FirstOrDefault(path => !compiled.Contains(path));
        return foreign is null ? (assemblies, "") : ([], $"{Path.GetRelativePath(_root, foreign)} is in no project that was built: it needs a line \"test:\"");
    }

    private Dictionary<string, string> WriteSources(Dictionary<string, string> files, string directory)
    {
        var sources = new Dictionary<string, string>();
        foreach ((string path, string content) in files)
        {
            string mutated = Path.Combine(directory, path);
            Directory.CreateDirectory(Path.GetDirectoryName(mutated)!);
            File.WriteAllText(mutated, content);
            sources.Add(Path.GetFullPath(Path.Combine(_root, path)), mutated);
        }

        return sources;
    }

    /// <summary>Sorts each project after those that it refers to.</summary>
    private static CompiledProject[] InOrder(List<CompiledProject> projects)
    {
        var ordered = new List<CompiledProject>();
        while (projects.Count > 0)
        {
            CompiledProject next = projects.First(project => !projects.Any(project.RefersTo));
            projects.Remove(next);
            ordered.Add(next);
        }

        return [.. ordered];
    }
}
