namespace DEngine.Mutants;

/// <summary>A project of the working copy, with the arguments that its build passed to the compiler (see Compiler.targets).</summary>
internal sealed class CompiledProject
{
    private const string OutPrefix = "/out:";
    private const string ReferenceAssemblyPrefix = "/refout:";
    private const string ReferencePrefix = "/reference:";
    private const string AnalyzerPrefix = "/analyzer:";

    private CompiledProject(string directory, string[] arguments)
    {
        Directory = directory;
        Arguments = arguments;
        string assembly = arguments.First(argument => argument.StartsWith(OutPrefix, StringComparison.Ordinal))[OutPrefix.Length..];
        FileName = Path.GetFileName(assembly);
        string reference = arguments.First(argument => argument.StartsWith(ReferenceAssemblyPrefix, StringComparison.Ordinal));
        reference = reference[ReferenceAssemblyPrefix.Length..];
        ReferenceAssembly = Path.GetFullPath(Path.Combine(directory, reference.Replace("/refint/", "/ref/", StringComparison.Ordinal)));
    }

    /// <summary>The compiler's working directory, against which relative paths in the arguments are resolved.</summary>
    public string Directory { get; }

    /// <summary>The assembly's file name, such as <c>DEngine.Core.dll</c>.</summary>
    public string FileName { get; }

    /// <summary>
    /// The path of the unchanged tree's reference assembly, which other projects are compiled against. A reference assembly changes when anything
    /// visible to those projects changes, including internals that are visible to friend assemblies.
    /// </summary>
    public string ReferenceAssembly { get; }

    public string[] Arguments { get; }

    /// <returns>Null if the project has not been built.</returns>
    public static CompiledProject? Load(string projectDirectory)
    {
        string file = Path.Combine(projectDirectory, "obj/Release/net11.0/compiler-arguments.rsp");
        return File.Exists(file) ? new CompiledProject(projectDirectory, File.ReadAllLines(file)) : null;
    }

    /// <param name="path">A full path.</param>
    public bool Compiles(string path) => Arguments.Any(argument => IsSource(argument) && FullPath(argument) == path);

    public bool RefersTo(CompiledProject other) => Arguments.Any(argument => IsReferenceTo(argument, other.ReferenceAssembly));

    /// <summary>Returns the compiler arguments for a mutant.</summary>
    /// <param name="output">The directory for the assembly. Its reference assembly goes to the subdirectory <c>ref</c>.</param>
    /// <param name="sources">Maps the full path of each replaced source file to that of its replacement.</param>
    /// <param name="references">Maps the full path of each replaced reference assembly to that of its replacement.</param>
    public IEnumerable<string> ArgumentsFor(string output, Dictionary<string, string> sources, Dictionary<string, string> references)
    {
        foreach (string argument in Arguments)
        {
            if (IsLeftOut(argument)) continue;
            if (argument.StartsWith(OutPrefix, StringComparison.Ordinal)) yield return $"{OutPrefix}\"{Path.Combine(output, FileName)}\"";
            else if (argument.StartsWith(ReferenceAssemblyPrefix, StringComparison.Ordinal))
                yield return $"{ReferenceAssemblyPrefix}\"{Path.Combine(output, "ref", FileName)}\"";
            else if (IsSource(argument) && sources.TryGetValue(FullPath(argument), out string? source)) yield return $"\"{source}\"";
            else yield return references.Where(pair => IsReferenceTo(argument, pair.Key))
                .Select(pair => $"{ReferencePrefix}\"{pair.Value}\"").FirstOrDefault(argument);
        }
    }

    /// <summary>Analyzers that only warn are omitted because they cost a second. Source generators are kept.</summary>
    private static bool IsLeftOut(string argument) =>
        argument == "/noconfig"
        || (argument.StartsWith(AnalyzerPrefix, StringComparison.Ordinal)
            && (argument.Contains("NetAnalyzers", StringComparison.Ordinal) || argument.Contains("CodeStyle", StringComparison.Ordinal)));

    private static bool IsSource(string argument) =>
        argument.Trim('"').EndsWith(".cs", StringComparison.Ordinal) && !argument.StartsWith("/reference", StringComparison.Ordinal);

    private static bool IsReferenceTo(string argument, string assembly) =>
        argument.StartsWith(ReferencePrefix, StringComparison.Ordinal) && argument[ReferencePrefix.Length..].Trim('"') == assembly;

    private string FullPath(string source) => Path.GetFullPath(Path.Combine(Directory, source.Trim('"')));
}
