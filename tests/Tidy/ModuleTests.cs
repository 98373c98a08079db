using System.Text.RegularExpressions;
using DEngine.Tidy.Source;

namespace DEngine.Tidy;

/// <summary>
/// Checks the modules of docs/internals/architecture.md. <see cref="AssemblyReferenceTests"/> checks the dependencies between projects. The modules of
/// core share one assembly, so these tests read the source files.
/// </summary>
public sealed partial class ModuleTests
{
    private static readonly Dictionary<string, string[]> Modules = new()
    {
        ["core"] = ["Analyzers", "Protocol", "Consensus", "Node", "Store", "Machines", "Durability"],
        ["storage"] = ["Disk", "Log", "Pages", "Snapshots", "Backup", "Migration", "Raw", "Faster", "Testing"],
        ["transport"] = ["Client", "Node", "Apis", "Sql", "Integrations", "Server"],
    };

    /// <summary>The modules of the Core assembly, from the bottom up. Each may use only those before it, so there is no cycle.</summary>
    private static readonly string[] Layers = ["Durability", "Consensus", "Store", "Machines", "Node"];

    [Fact]
    public void Every_product_source_file_is_in_a_module()
    {
        Findings.MustBeExcepted(
            from file in Repository.Sources
            let folders = file.Path.Split('/')
            where Modules.TryGetValue(folders[0], out string[]? modules) && !modules.Contains(folders[1])
            select new Finding(file.Path, $"is in none of: {string.Join(", ", Modules[folders[0]])}"),
            "The folder structure must match the architecture.");
    }

    [Fact]
    public void The_modules_of_core_use_only_the_modules_below_them()
    {
        CoreFile[] files =
        [
            .. Repository.Sources.Where(file => file.Path.Split('/') is ["core", var module, ..] && Layers.Contains(module))
                .Select(file => new CoreFile(file)),
        ];
        ILookup<string, CoreFile> homes = files.SelectMany(file => file.Types, (file, type) => (file, type)).ToLookup(pair => pair.type, pair => pair.file);
        Findings.MustBeExcepted(
            from file in files
            from word in file.Words
            from home in homes[word]
            where Layers.IndexOf(home.Module) > Layers.IndexOf(file.Module) && file.Sees(home.Namespace, word)
            select new Finding(file.Path, $"uses {word} from {home.Module}, which is above {file.Module}"),
            "Consensus must not depend on the replicated state, nor the store on state machines. Only Node combines the modules.");
    }

    [Fact]
    public void A_project_references_only_its_own_module_and_those_below_it()
    {
        string[] order = [.. Modules.SelectMany(top => top.Key == "transport" ? top.Value.Select(module => $"transport/{module}/") : [$"{top.Key}/"])];
        int LayerOf(string path) => Array.FindIndex(order, folder => path.StartsWith(folder, StringComparison.Ordinal));
        Findings.MustBeExcepted(
            from project in Repository.Files("*.csproj").Concat(Repository.Files("*.props"))
            where LayerOf(project) >= 0
            from match in Included().Matches(Repository.Read(project))
            let target = new Uri(new Uri($"file:///{project}"), match.Groups[1].Value).AbsolutePath[1..]
            where LayerOf(target) > LayerOf(project)
            select new Finding(project, $"references {target}"),
            $"The folders depend on each other in one direction: {string.Join(" <- ", order)}",
            new Excepted("transport/Integrations/Aspire/Hosting/DEngine.Aspire.Hosting.csproj", "packs the server's files, and uses none of its code"));
    }

    [Fact]
    public void No_API_front_end_or_node_component_depends_on_EmbeddedEngine()
    {
        Findings.MustBeExcepted(
            from file in Repository.Sources
            where file.Path.StartsWith("transport/Apis/", StringComparison.Ordinal) || PartOfNode().IsMatch(file.Path)
            where !file.Path.EndsWith("Extensions.cs", StringComparison.Ordinal) && WholeEngine().IsMatch(file.Only(Part.Code))
            select new Finding(file.Path, "depends on EmbeddedEngine; pass it the member of NodeParts that it needs"),
            "EmbeddedEngine is the application's facade.");
    }

    [GeneratedRegex(@"<(?:ProjectReference|Compile) Include=""([^""]+)""")]
    private static partial Regex Included();

    [GeneratedRegex(@"^transport/Node/(?!DependencyInjection/)\w+/")]
    private static partial Regex PartOfNode();

    [GeneratedRegex(@"(?<!nameof\()\bEmbeddedEngine\b")]
    private static partial Regex WholeEngine();

    [GeneratedRegex(@"^(?:public|internal)[\w ]*? (?:class|struct|interface|enum|record|delegate \S+) (?:struct )?(\w+)", RegexOptions.Multiline)]
    private static partial Regex DeclaredType();

    [GeneratedRegex(@"^namespace ([\w.]+);", RegexOptions.Multiline)]
    private static partial Regex DeclaredNamespace();

    [GeneratedRegex(@"\w+")]
    private static partial Regex Word();

    private sealed class CoreFile(SourceFile source)
    {
        private readonly string _code = source.Only(Part.Code);

        public string Path => source.Path;

        public string Module => Path.Split('/')[1];

        public string Namespace => DeclaredNamespace().Match(_code).Groups[1].Value;

        public IEnumerable<string> Types => DeclaredType().Matches(_code).Select(match => match.Groups[1].Value);

        public IEnumerable<string> Words => Word().Matches(_code).Select(match => match.Value).Distinct();

        /// <summary>Whether an identifier in this file can refer to the type in the given namespace, and not only to a member with the same name.</summary>
        public bool Sees(string space, string type) => $"{Namespace}.".StartsWith($"{space}.", StringComparison.Ordinal)
            || _code.Contains($"using {space};", StringComparison.Ordinal) || _code.Contains($"{space.Split('.')[^1]}.{type}", StringComparison.Ordinal);
    }
}
